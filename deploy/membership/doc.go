// Package membership tracks the nodes of a cluster: their state, their clocks and their departures.
// It moves replicas when a node is added or retired.
package membership
