// Package kv keeps small records that all nodes share. It changes them by compare-and-set, and reads them from the leader.
package kv
