// Package freeze freezes and holds projects, and performs the steps of a move that change their state.
package freeze
