// Package cluster aggregates the nodes' reports: how many members store data, and how many can be lost. It does no I/O.
package cluster
