// Package backup copies the data of a running service into a directory or an object store, and restores projects from
// such a copy. DESIGN.md describes the format.
package backup
