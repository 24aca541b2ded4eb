// Package maintenance has the periodic services of a node. Each is a type of its own that declares what it needs.
package maintenance
