// Package control stores the service's own cluster-wide state: records that are changed
// by compare-and-set, and append-only logs that drop their oldest entries. Through it, a node can also send a
// request to all nodes. It works in the service's own account.
package control
