// Package expression evaluates CEL filters.
//
// cel-go parses and type-checks them, and supplies the functions on scalars. This package walks the tree itself, because the library's
// interpreter charges an operation only after running it, prices nested values by their outer length, and has one kind of error.
// Here every operation pays a domain.Meter first, numbers of different types mix, and a missing field differs from a failure.
package expression
