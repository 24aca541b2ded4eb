// Package move tests "dms project move" between two clusters of three processes each.
package move
