// Package repair keeps the replicas of a node usable. It connects package scrub to the embedded
// servers, rebuilds corrupt replicas, and resumes streams that a power cut has stalled.
package repair
