// Package proof deduces the outcome of one stored message from its consumer group's counts, dead letters and filter. It
// reports an outcome only if the evidence excludes every other one.
package proof
