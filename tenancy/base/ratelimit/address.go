package ratelimit

import (
	"net/http"
	"net/netip"
	"slices"
	"strings"
)

// Proxies are the networks of trusted proxies. Only they may name the client of a request.
type Proxies []netip.Prefix

func (p Proxies) Trusted(a netip.Addr) bool {
	return slices.ContainsFunc(p, func(network netip.Prefix) bool { return network.Contains(a) })
}

// Client returns the connection's address, which may be zero. For a trusted proxy it is the last untrusted one in X-Forwarded-For.
func (p Proxies) Client(r *http.Request) netip.Addr {
	peer := Peer(r.RemoteAddr)
	if len(p) == 0 || !p.Trusted(peer) {
		return peer
	}
	// Each proxy appends its peer, so read from the end. Entries before the first untrusted address may be forged.
	said := r.Header.Values("X-Forwarded-For")
	for i := len(said) - 1; i >= 0; i-- {
		for rest := said[i]; ; {
			comma := strings.LastIndexByte(rest, ',')
			a, ok := parseForwarded(strings.TrimSpace(rest[comma+1:]))
			if !ok {
				return peer // not an address, so the last valid one counts
			}
			if peer = a; !p.Trusted(a) {
				return a
			}
			if comma < 0 {
				break
			}
			rest = rest[:comma]
		}
	}
	return peer
}

// Host returns the first host in a trusted proxy's X-Forwarded-Host, because later proxies append theirs, and otherwise "".
func (p Proxies) Host(r *http.Request) string {
	if len(p) == 0 || !p.Trusted(Peer(r.RemoteAddr)) {
		return ""
	}
	host, _, _ := strings.Cut(r.Header.Get("X-Forwarded-Host"), ",")
	return strings.TrimSpace(host)
}

// parseForwarded reads an address with or without a port.
func parseForwarded(s string) (netip.Addr, bool) {
	if a, err := netip.ParseAddr(s); err == nil {
		return plain(a), true
	}
	if ap, err := netip.ParseAddrPort(s); err == nil {
		return plain(ap.Addr()), true
	}
	if inner, ok := strings.CutPrefix(s, "["); ok {
		if a, err := netip.ParseAddr(strings.TrimSuffix(inner, "]")); err == nil && strings.HasSuffix(inner, "]") {
			return plain(a), true
		}
	}
	return netip.Addr{}, false
}

// Peer reads the address of a connection, as host:port.
func Peer(remote string) netip.Addr {
	ap, _ := netip.ParseAddrPort(remote) // zero after an error
	return plain(ap.Addr())
}

// plain returns the shortest form of an address.
func plain(a netip.Addr) netip.Addr { return a.Unmap().WithZone("") }

// Source returns the addresses that count together: one IPv4 address, or the /64 of IPv6, because a customer gets at least that.
func Source(a netip.Addr) netip.Prefix {
	bits := 64
	if a.Is4() {
		bits = 32
	}
	network, _ := a.Prefix(bits) // zero after an error
	return network
}

// forwardingHeaders show that a request has passed a proxy.
var forwardingHeaders = []string{"X-Forwarded-For", "X-Forwarded-Host", "X-Real-Ip", "Forwarded", "Via"}

// Confidential reports whether the client used TLS or loopback. If forwarded, only a trusted proxy's X-Forwarded-Proto can assert it.
func (p Proxies) Confidential(r *http.Request) bool {
	peer := Peer(r.RemoteAddr)
	protocols := r.Header.Values("X-Forwarded-Proto")
	for _, list := range protocols {
		for protocol := range strings.SplitSeq(list, ",") {
			if !strings.EqualFold(strings.TrimSpace(protocol), "https") {
				return false
			}
		}
	}
	switch {
	case len(protocols) > 0:
		return p.Trusted(peer) || r.TLS != nil
	case slices.ContainsFunc(forwardingHeaders, func(name string) bool { return len(r.Header.Values(name)) > 0 }):
		return r.TLS != nil && !p.Trusted(peer) // a trusted proxy must report the protocol
	}
	return r.TLS != nil || peer.IsLoopback()
}
