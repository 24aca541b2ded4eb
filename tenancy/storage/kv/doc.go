// Package kv keeps small records that all nodes share. A record is changed by compare-and-set
// and read from the leader. Nodes can also read all changes since a revision.
package kv
