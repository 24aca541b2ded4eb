// Command sweep times each feature through each interface on three nodes, at a usual size and at a multiple of it:
//
//	make bench-features ONLY=redrive FACTOR=100
//
// Each row is compared with a yardstick that does similar work in the simplest way, at the same size and in the same run.
// The worst ratio comes first. A row that fails, or that moves too few messages, fails the command.
package main
