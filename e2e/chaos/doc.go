// Package chaos runs "dms serve" processes, each with a disk and a network of its
// own, breaks both while clients record what they see, and has the history judged. What
// was acknowledged, and what was broken meanwhile, is written to LEDGER.md.
//
//	make chaos FOR=30m SEED=7
//	make chaos FOR=30m CHAOS=-chaos.nodes=5
//
// Disks are ext4 file systems in files, so that a power cut can take away what was not
// synced; networks are namespaces joined by a bridge. That needs root, so these tests
// have the build tags durability, soak or chaos, and fail if root or a tool is
// missing. Everything happens in namespaces of the test's own: whatever it
// mounts, connects or starts is gone when it ends, however it ends.
package chaos
