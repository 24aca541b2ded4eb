// Package outage has the tests in which nodes, disks and replicas fail, each with a cluster of its
// own. They take minutes, so "make soak" runs them.
package outage
