package ratelimit

import (
	"crypto/tls"
	"net/http"
	"net/netip"
	"testing"
)

func TestConfidential(t *testing.T) {
	const remote, local, proxy, localProxy = "192.0.2.1:1", "127.0.0.1:1", "10.0.0.1:1", "127.0.0.2:1"
	const forwardedFor, proto = "X-Forwarded-For", "X-Forwarded-Proto"
	proxies := Proxies{netip.MustParsePrefix("10.0.0.0/8"), netip.MustParsePrefix("127.0.0.2/32")}
	for _, c := range []struct {
		name, peer string
		tls        bool
		header     http.Header
		want       bool
	}{
		{"TLS", remote, true, nil, true},
		{"plain", remote, false, nil, false},
		{"loopback", local, false, nil, true},
		{"IPv6 loopback", "[::1]:1", false, nil, true},
		{"a client claims TLS", remote, false, http.Header{proto: {"https"}}, false},
		{"a client claims loopback", remote, false, http.Header{forwardedFor: {"127.0.0.1"}}, false},
		{"an unknown local proxy", local, false, http.Header{forwardedFor: {"192.0.2.1"}}, false},
		{"an unknown local proxy claims TLS", local, false, http.Header{proto: {"https"}}, false},
		{"an unknown proxy over TLS", remote, true, http.Header{forwardedFor: {"192.0.2.2"}}, true},
		{"an unknown proxy admits plain HTTP", remote, true, http.Header{proto: {"http"}}, false},
		{"a proxy ends TLS", proxy, false, http.Header{forwardedFor: {"192.0.2.1"}, proto: {"HTTPS"}}, true},
		{"two proxies", proxy, false, http.Header{proto: {"https, https"}}, true},
		{"a proxy appends to a claim", proxy, false, http.Header{proto: {"https", "http"}}, false},
		{"a proxy starts TLS", proxy, true, http.Header{proto: {"http"}}, false},
		{"a proxy over TLS does not report", proxy, true, http.Header{forwardedFor: {"192.0.2.1"}}, false},
		{"a local proxy does not report", localProxy, false, http.Header{forwardedFor: {"192.0.2.1"}}, false},
		{"a proxy passes TLS through", proxy, true, nil, true},
		{"a proxy passes plain HTTP through", proxy, false, nil, false},
	} {
		r := &http.Request{RemoteAddr: c.peer, Header: c.header}
		if c.tls {
			r.TLS = &tls.ConnectionState{}
		}
		if got := proxies.Confidential(r); got != c.want {
			t.Errorf("%s: got %t, want %t", c.name, got, c.want)
		}
	}
}
