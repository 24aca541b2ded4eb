// Package disk watches the space of one disk. It reports when nothing more should be stored, keeps a
// reserve for essential writes, and checks that the disk accepts writes at all.
package disk
