// Package cluster runs real nodes on addresses of the loopback network, for programs and tests that need one.
package cluster
