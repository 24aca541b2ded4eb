// Package control stores what the service itself needs on all its nodes: records that are changed
// by compare-and-set, and logs that drop their oldest entries. Through it, a node can also ask all
// nodes a question. It works in the service's own account.
package control
