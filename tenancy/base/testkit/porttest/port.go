// Package porttest gives tests loopback ports that stay free while nothing listens on them.
package porttest

import (
	"math/rand/v2"
	"net"
	"strconv"
	"testing"
)

// The ports lie below the system's ephemeral ones and engine.LocalCluster's. The console's tests reserve theirs in the same way.
const first, count = 10_100, 1_900

// Address returns an address for a server that starts later, or stops and starts again.
// Until the test ends no test in any process gets the same: it holds the UDP port of that number.
func Address(t testing.TB) string {
	t.Helper()
	var last error
	for _, i := range rand.Perm(count) {
		address := net.JoinHostPort("127.0.0.1", strconv.Itoa(first+i))
		var held net.PacketConn
		if held, last = net.ListenPacket("udp", address); last != nil {
			continue
		}
		t.Cleanup(func() { held.Close() })
		var l net.Listener
		if l, last = net.Listen("tcp", address); last != nil {
			continue // some other program's
		}
		if last = l.Close(); last == nil {
			return address
		}
	}
	t.Fatalf("no port is free: %v", last)
	return ""
}

// Addresses returns n of them.
func Addresses(t testing.TB, n int) []string {
	t.Helper()
	all := make([]string, n)
	for i := range all {
		all[i] = Address(t)
	}
	return all
}
