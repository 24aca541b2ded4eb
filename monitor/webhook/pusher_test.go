package webhook

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"dms/mapping/domain"
)

// fakeNetwork is an injected resolver and dialer. It records what is dialled, and connects only to the test's own server.
type fakeNetwork struct {
	server *hook // nil refuses all connections

	mu      sync.Mutex
	answers [][]string // for consecutive lookups; the last one repeats
	dialled []string
}

func (n *fakeNetwork) resolve(context.Context, string) (ips []netip.Addr, err error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if len(n.answers) == 0 {
		return nil, errors.New("lookup db.internal: no such host")
	}
	for _, s := range n.answers[0] {
		ips = append(ips, netip.MustParseAddr(s))
	}
	if len(n.answers) > 1 {
		n.answers = n.answers[1:]
	}
	return ips, nil
}

func (n *fakeNetwork) dial(ctx context.Context, to netip.AddrPort) (net.Conn, error) {
	n.mu.Lock()
	n.dialled = append(n.dialled, to.String())
	n.mu.Unlock()
	if n.server == nil {
		return nil, fmt.Errorf("dial %s: connection refused", to)
	}
	return new(net.Dialer).DialContext(ctx, "tcp", n.server.Listener.Addr().String())
}

func (n *fakeNetwork) wantDialled(t *testing.T, want ...string) {
	t.Helper()
	n.mu.Lock()
	defer n.mu.Unlock()
	if !slices.Equal(n.dialled, want) {
		t.Errorf("dialled %q, want %q", n.dialled, want)
	}
}

func (n *fakeNetwork) pusher(t *testing.T, allow ...string) *Pusher {
	o := PushOptions{Resolve: n.resolve, Dial: n.dial}
	for _, rule := range allow {
		o.Allowed = append(o.Allowed, loopback(t, rule)...)
	}
	if n.server != nil && n.server.TLS != nil {
		o.TLS = n.server.roots()
	}
	p := NewPusher(o)
	t.Cleanup(p.Close)
	return p
}

// publicIP is only ever passed to a fakeNetwork.
const publicIP = "93.184.216.34"

// newEndpoint returns a pusher for which https://example.com is a loopback server.
func newEndpoint(t *testing.T, response http.HandlerFunc) (*fakeNetwork, *Pusher) {
	n := &fakeNetwork{server: newHook(t, true, response), answers: [][]string{{publicIP}}}
	return n, n.pusher(t)
}

func push(t *testing.T, p *Pusher, url string) domain.PushResult {
	return p.Push(t.Context(), domain.PushRequest{URL: url, Body: []byte("{}"), Timeout: time.Minute})
}

func TestPushDialsOnlyAllowedAddresses(t *testing.T) {
	for _, c := range []struct {
		name, url            string
		allow, answer, dials []string
	}{
		{name: "public", url: "https://example.com", answer: []string{publicIP}, dials: []string{publicIP + ":443"}},
		{name: "public over plain HTTP", url: "http://example.com:443", answer: []string{publicIP}},
		{name: "public on another port", url: "https://example.com:8443", answer: []string{publicIP}},
		{name: "unknown name", url: "https://db.internal"},
		{name: "not public", url: "https://example.com", answer: []string{
			"127.0.0.1", "10.0.0.1", "172.16.0.1", "192.168.0.1", "169.254.0.1", "100.64.0.1", "0.0.0.0", "224.0.0.1",
			"::1", "::", "fd00::1", "fe80::1", "fe80::1%eth0", "::ffff:10.0.0.1", "64:ff9b::a00:1", "2002:a00:1::",
		}},
		{name: "mixed answer", url: "https://example.com", answer: []string{"10.0.0.1", "::ffff:" + publicIP, "::1"}, dials: []string{publicIP + ":443"}},
		{name: "literal", url: "https://10.0.0.1", answer: []string{publicIP}},
		{name: "mapped literal", url: "https://[::ffff:10.0.0.1]", answer: []string{publicIP}},
		{name: "localhost", url: "https://LocalHost.", answer: []string{publicIP}},
		{name: "number as a name", url: "https://2130706433", answer: []string{"127.0.0.1"}},
		{name: "allowed network", url: "https://example.com:8443", allow: []string{"10.1.0.0/16"}, answer: []string{"10.2.0.1", "10.1.0.1"}, dials: []string{"10.1.0.1:8443"}},
		{name: "allowed only with TLS", url: "http://example.com", allow: []string{"10.1.0.0/16"}, answer: []string{"10.1.0.1"}},
		{name: "allowed on another port", url: "http://10.1.0.1:81", allow: []string{"http://10.1.0.1:80"}},
		{name: "allowed plain", url: "http://localhost:3000", allow: []string{"http://127.0.0.0/8"}, dials: []string{"127.0.0.1:3000"}},
		{
			name: "many addresses", url: "https://example.com", allow: []string{"10.0.0.0/8", "[fd00::]/8"},
			answer: []string{"10.0.0.1", "10.0.0.2", "10.0.0.3", "10.0.0.4", "10.0.0.5", "fd00::1"},
			dials:  []string{"10.0.0.1:443", "10.0.0.2:443", "10.0.0.3:443", "[fd00::1]:443"},
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			n, want := &fakeNetwork{}, "the host has no allowed address (see targets.allow)"
			if c.answer != nil {
				n.answers = [][]string{c.answer}
			}
			if c.dials != nil {
				want = "the connection failed"
			}
			if got := push(t, n.pusher(t, c.allow...), c.url); got != (domain.PushResult{Reason: want}) {
				t.Errorf("got %+v, want %q", got, want)
			}
			n.wantDialled(t, c.dials...)
		})
	}
}

func TestPushChecksEveryNewConnection(t *testing.T) {
	n, p := newEndpoint(t, func(w http.ResponseWriter, _ *http.Request) { w.Header().Set("Connection", "close") })
	n.answers = append(n.answers, []string{"10.0.0.1"})
	if first, second := push(t, p, "https://example.com"), push(t, p, "https://example.com"); first.Status != 200 || second.Reason != errNoAddress.Error() {
		t.Errorf("got %+v and %+v", first, second)
	}
	n.wantDialled(t, publicIP+":443")
}

func TestPushIgnoresRedirectsAndProxies(t *testing.T) {
	other := newHook(t, false, nil)
	t.Setenv("HTTPS_PROXY", other.URL)
	n, p := newEndpoint(t, func(w http.ResponseWriter, r *http.Request) {
		http.Redirect(w, r, other.URL, http.StatusTemporaryRedirect)
	})
	if got := push(t, p, "https://example.com"); got != (domain.PushResult{Status: 307, Reason: "the endpoint returned HTTP 307"}) || other.calls.Load() != 0 {
		t.Errorf("got %+v, and the other server got %d requests", got, other.calls.Load())
	}
	n.wantDialled(t, publicIP+":443")
}

func TestPushSignsAndReusesItsConnection(t *testing.T) {
	n, p := newEndpoint(t, func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "ok") })
	r := domain.PushRequest{
		URL: "https://example.com/in?token=1", Header: map[string]string{"Content-Type": "application/json"}, Body: []byte(`{"body":1}`),
		Timeout: time.Minute, ID: "id", Secret: []byte("sixteen bytes or more"),
	}
	if got := p.Push(t.Context(), r); got != (domain.PushResult{Status: 200}) {
		t.Fatalf("got %+v", got)
	}
	got := n.server.last.Load()
	for name, want := range map[string]string{
		"Content-Type": "application/json", "User-Agent": "dms", "Accept-Encoding": "", "Webhook-Id": "id",
		"Webhook-Signature": Sign(r.Secret, "id", got.Header.Get("Webhook-Timestamp"), r.Body),
	} {
		if got.Header.Get(name) != want {
			t.Errorf("%s is %q, want %q", name, got.Header.Get(name), want)
		}
	}
	if got.Host != "example.com" || got.RequestURI != "/in?token=1" || *n.server.body.Load() != `{"body":1}` {
		t.Errorf("got %s %s %s", got.Host, got.RequestURI, *n.server.body.Load())
	}
	if push(t, p, r.URL); n.server.last.Load().Header.Get("Webhook-Signature") != "" {
		t.Error("a request without a secret was signed")
	}
	n.wantDialled(t, publicIP+":443")
}

func TestPushBoundsTheResponse(t *testing.T) {
	for name, c := range map[string]struct {
		answer  http.HandlerFunc
		timeout time.Duration
		want    domain.PushResult
	}{
		"no response":  {raw(""), 200 * time.Millisecond, domain.PushResult{Reason: "the endpoint did not respond in time"}},
		"stalled body": {raw("HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\n1"), time.Hour, domain.PushResult{Status: 200}},
		"endless body": {func(w http.ResponseWriter, _ *http.Request) {
			for err := error(nil); err == nil; {
				_, err = w.Write(make([]byte, 4096))
			}
		}, time.Hour, domain.PushResult{Status: 200}},
		"huge header": {raw("HTTP/1.1 200 OK\r\nX: " + strings.Repeat("x", 2*maxResponse)), time.Hour, domain.PushResult{Reason: "the connection failed"}},
		"not HTTP":    {raw("-ERR internal banner\r\n"), time.Hour, domain.PushResult{Reason: "the connection failed"}},
		"upgrade": {
			raw("HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: x\r\n\r\n"), time.Hour,
			domain.PushResult{Status: 101, Reason: "the endpoint returned HTTP 101"},
		},
		"Retry-After by a wrong clock": {
			raw("HTTP/1.1 500 No\r\nDate: Sat, 01 Jan 2000 00:00:00 GMT\r\nRetry-After: Sat, 01 Jan 2000 00:01:00 GMT\r\nContent-Length: 0\r\n\r\n"), time.Hour,
			domain.PushResult{Status: 500, RetryAfter: time.Minute, Reason: "the endpoint returned HTTP 500"},
		},
		"Retry-After": {
			raw("HTTP/1.1 503 No\r\nRetry-After: 7\r\nContent-Length: 0\r\n\r\n"), time.Hour,
			domain.PushResult{Status: 503, RetryAfter: 7 * time.Second, Reason: "the endpoint returned HTTP 503"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			_, p := newEndpoint(t, c.answer)
			got := p.Push(t.Context(), domain.PushRequest{URL: "https://example.com", Timeout: c.timeout})
			if got != c.want || got.Reason != "" && domain.CauseOf(got.Reason) != got.Reason {
				t.Errorf("got %+v with the cause %q, want %+v", got, domain.CauseOf(got.Reason), c.want)
			}
		})
	}
}

func TestPushVerifiesTheCertificate(t *testing.T) {
	n, p := newEndpoint(t, nil)
	if got := push(t, p, "https://other.test"); got.Reason != "the TLS handshake failed" || n.server.calls.Load() != 0 {
		t.Errorf("got %+v", got)
	}
}

func TestCheckURL(t *testing.T) {
	n := &fakeNetwork{}
	strict, open := n.pusher(t), n.pusher(t, "http://127.0.0.0/8", "10.0.0.1:8443")
	for url, want := range map[string][2]string{ // a part of each pusher's error
		"https://example.com/in?token=SECRET": {},
		"https://" + publicIP:                 {},
		"http://example.com":                  {"plain HTTP", ""},
		"https://example.com:8443":            {"port 8443", ""},
		"https://localhost/SECRET":            {"not allowed", ""},
		"https://app.localhost":               {"not allowed", ""},
		"https://10.0.0.1:8443":               {"port 8443", ""},
		"http://10.0.0.1:8443":                {"plain HTTP", "not allowed"},
		"https://10.0.0.1":                    {"not allowed", "not allowed"},
		"https://[::ffff:10.0.0.1]":           {"not allowed", "not allowed"},
		"https://[::1]":                       {"not allowed", "not allowed"},
		"https://user:SECRET@example.com":     {"password", "password"},
		"https://example.com/#SECRET":         {"fragment", "fragment"},
		"https://example.com/?a b":            {"spaces", "spaces"},
		"https://example.com:0":               {"invalid port", "invalid port"},
		"https://example.com:65536":           {"invalid port", "invalid port"},
		"https://:443":                        {"form", "form"},
		"ftp://example.com":                   {"form", "form"},
		"example.com/SECRET":                  {"form", "form"},
	} {
		for i, p := range []*Pusher{strict, open} {
			err := p.CheckURL(url)
			if (err == nil) != (want[i] == "") || err != nil && (!strings.Contains(err.Error(), want[i]) || strings.Contains(err.Error(), "SECRET")) {
				t.Errorf("%s, pusher %d: got %v, want %q", url, i, err, want[i])
			}
		}
	}
	n.wantDialled(t)
}

func TestParseRetryAfter(t *testing.T) {
	now := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	for value, want := range map[string]time.Duration{
		"": 0, "soon": 0, "-1": 0, "0": 0, "120": 2 * time.Minute, strings.Repeat("9", 30): maxRetryAfter,
		"Tue, 01 Jan 2030 00:00:30 GMT": 30 * time.Second, "Mon, 31 Dec 2029 00:00:00 GMT": 0, "Fri, 31 Dec 9999 23:59:59 GMT": maxRetryAfter,
		"Tuesday, 01-Jan-30 00:00:30 GMT": 30 * time.Second, "Tue Jan  1 00:00:30 2030": 30 * time.Second,
		"Tue, 1 Jan 2030 01:00:30 +0100": 30 * time.Second, "Tue, 01 Jan 2030 00:00:30 UTC": 30 * time.Second, "2030-01-01T00:00:30Z": 30 * time.Second,
		"1.5": 1500 * time.Millisecond, "NaN": 0, "Inf": 0, strings.Repeat("9", 400): maxRetryAfter,
	} {
		if got := parseRetryAfter(value, now); got != want {
			t.Errorf("%q: got %v, want %v", value, got, want)
		}
	}
}
