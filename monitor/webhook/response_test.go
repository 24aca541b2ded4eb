package webhook

import (
	"context"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"testing"
	"time"

	"dms/mapping/domain"
)

// dialledConn reports the address that a fakeNetwork was asked for.
type dialledConn struct {
	net.Conn
	to netip.AddrPort
}

func (c dialledConn) RemoteAddr() net.Addr { return net.TCPAddrFromAddrPort(c.to) }

func TestPushKeepsOnlyResponsesThatTenantsMayRead(t *testing.T) {
	const text = "gone"
	server := newHook(t, true, func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/ok":
		case "/compressed":
			w.Header().Set("Content-Encoding", "gzip")
			fallthrough
		default:
			w.WriteHeader(http.StatusGone)
		}
		if _, _ = io.WriteString(w, text); r.URL.Path == "/long" {
			_, _ = io.WriteString(w, strings.Repeat(".", 2*maxKept))
		}
	})
	for name, c := range map[string]struct {
		address, suffix string
		show, unasked   bool
		want            string
	}{
		"public":                 {address: publicIP, want: text},
		"internal":               {address: "10.1.0.1", want: "withheld"},
		"internal and permitted": {address: "10.1.0.1", show: true, want: text},
		"public on another port": {address: publicIP, suffix: ":8443", want: "withheld"},
		"not requested":          {address: publicIP, unasked: true},
		"success":                {address: publicIP, suffix: "/ok"},
		"compressed":             {address: publicIP, suffix: "/compressed"},
		"long":                   {address: publicIP, suffix: "/long", want: text + strings.Repeat(".", maxKept-len(text)) + " cut"},
	} {
		n := &fakeNetwork{server: server, answers: [][]string{{c.address}}}
		p := NewPusher(PushOptions{
			Allowed: []Allowed{{Network: netip.MustParsePrefix("0.0.0.0/0")}}, ShowResponses: c.show, TLS: server.roots(), Resolve: n.resolve,
			Dial: func(ctx context.Context, to netip.AddrPort) (net.Conn, error) {
				conn, err := n.dial(ctx, to)
				return dialledConn{conn, to}, err
			},
		})
		t.Cleanup(p.Close)
		for range 2 { // the second request reuses the connection
			var got string
			result := p.Push(t.Context(), domain.PushRequest{URL: "https://example.com" + c.suffix, Timeout: time.Minute, KeepResponse: !c.unasked})
			if r := result.Response; r != nil {
				got = string(r.Body) + map[bool]string{true: "withheld"}[r.Withheld] + map[bool]string{true: " cut"}[r.Cut]
			}
			if got != c.want || result.Status == 0 {
				t.Errorf("%s: status %d and %q, want %q", name, result.Status, got, c.want)
			}
		}
	}
}
