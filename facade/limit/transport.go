package limit

import (
	"net/http"
	"slices"
	"strings"
)

// forwardingHeaders show that a request has passed a proxy.
var forwardingHeaders = []string{"X-Forwarded-For", "X-Forwarded-Host", "X-Real-Ip", "Forwarded", "Via"}

// Confidential reports whether the client sent a request over TLS or a loopback connection. For a forwarded request, only a trusted
// proxy can say so, in X-Forwarded-Proto.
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
