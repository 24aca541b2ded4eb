package facade_test

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"dms/facade"
	"dms/facade/limit"
	"dms/tenancy"
	"dms/tenancy/testkit"
)

const bodySize = 1000 // the length that upload declares

// upload sends a request without its body, and returns the connection and the first status: 100 once the server waits for the
// body.
func (s *service) upload(method, path string, headers ...string) (net.Conn, *bufio.Reader, int) {
	s.t.Helper()
	conn, err := net.Dial("tcp", s.server.Listener.Addr().String())
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() { _ = conn.Close() })
	head := fmt.Sprintf("%s %s HTTP/1.1\r\nHost: dms\r\nContent-Length: %d\r\nExpect: 100-continue\r\n", method, path, bodySize)
	for i := 0; i < len(headers); i += 2 {
		head += headers[i] + ": " + headers[i+1] + "\r\n"
	}
	if _, err := io.WriteString(conn, head+"\r\n"); err != nil {
		s.t.Fatal(err)
	}
	answers := bufio.NewReader(conn)
	return conn, answers, s.status(answers)
}

// status reads the next response, without its body.
func (s *service) status(answers *bufio.Reader) int {
	s.t.Helper()
	res, err := http.ReadResponse(answers, nil)
	if err != nil {
		s.t.Fatal(err)
	}
	return res.StatusCode
}

// withSignIn makes the service accept one access key and its signatures.
func withSignIn() *fake {
	f, known := populated(), identityService(map[tenancy.ProjectID]tenancy.Grant{project: {Name: "shop"}})
	f.secret, f.idToken, f.issue = known.secret, known.idToken, known.issue
	f.signature = func(*http.Request, []byte) (tenancy.Identity, error) { return identity(project, tenancy.Manager), nil }
	return f
}

const signIn = `{"auth":{"identity":{"methods":["password"],"password":{"user":{"name":"` + keyID + `","password":"` + secret40 + `"}}}}}`

func TestSlowUploadsDoNotBlockOthers(t *testing.T) {
	s := serve(t, withSignIn(), nil)
	const signature = "SDK-HMAC-SHA256 Access=a"
	for range 100 { // the node admits 128 requests of this class, 96 per project
		for _, c := range [][]string{
			{"POST", tokensPath}, {"POST", exchangePath}, {"GET", "/v3"},
			{"POST", base + "/queues", "Authorization", signature}, {"POST", queuePath + "/messages", "Authorization", signature},
		} {
			if _, _, status := s.upload(c[0], c[1], c[2:]...); status != 100 {
				t.Fatalf("%s %s: got %d, want the body to be waited for", c[0], c[1], status)
			}
		}
	}
	for _, c := range []struct {
		method, path, body string
		status             int
		headers            []string
	}{
		{"POST", tokensPath, signIn, 201, []string{"X-Auth-Token", ""}},
		{"POST", exchangePath, `{"auth":{"id_token":{"id":"good.id.token"}}}`, 201, []string{"X-Auth-Token", "", "X-Idp-Id", "idp"}},
		{"GET", "/v3", "", 200, []string{"X-Auth-Token", ""}},
		{"GET", "/v3/projects", "", 200, nil},
		{"GET", base + "/queues", "", 200, []string{"X-Auth-Token", "", "Authorization", signature}},
		{"POST", queuePath + "/messages", `{"messages":[{"body":1}]}`, 201, []string{"X-Auth-Token", "", "Authorization", signature}},
		{"GET", "/admin/v1/projects", "", 200, []string{"X-Auth-Token", "operator"}},
	} {
		if got := s.do(c.method, c.path, c.body, c.headers...); got.status != c.status {
			t.Errorf("%s %s: got %d %s, want %d", c.method, c.path, got.status, got.body, c.status)
		}
	}
}

// Verifying the tokens requires an identity provider that does not respond.
func TestSlowAuthenticationDoesNotBlockOthers(t *testing.T) {
	f := withSignIn()
	known := f.idToken
	var asking atomic.Int64
	f.idToken = func(ctx context.Context, provider, token string) (tenancy.Identity, time.Time, error) {
		if token != "unknown" {
			return known(ctx, provider, token)
		}
		asking.Add(1)
		<-ctx.Done()
		return tenancy.Identity{}, time.Time{}, ctx.Err()
	}
	s := serve(t, f, nil)
	const strangers = 96
	for range strangers {
		conn, _, status := s.upload("POST", exchangePath, "X-Idp-Id", "idp")
		body := `{"auth":{"id_token":{"id":"unknown"}}}`
		if _, err := io.WriteString(conn, body+strings.Repeat(" ", bodySize-len(body))); err != nil || status != 100 {
			t.Fatal(status, err)
		}
	}
	testkit.Eventually(t, func() (string, bool) { n := asking.Load(); return fmt.Sprint(n, " are looked into"), n == strangers })
	if got := s.do("POST", tokensPath, signIn, "X-Auth-Token", ""); got.status != 201 {
		t.Errorf("signing in: %d %s", got.status, got.body)
	}
	if got := s.do("GET", "/v3/projects", ""); got.status != 200 {
		t.Errorf("a known caller: %d %s", got.status, got.body)
	}
}

func TestUploadsAreLimitedByAddress(t *testing.T) {
	s := serve(t, withSignIn(), func(o *facade.Options, _ *http.Server) {
		o.Limits.UploadsPerSource = 3 * bodySize
		o.Proxies = limit.Proxies{netip.MustParsePrefix("127.0.0.1/32")}
	})
	const busy, other = "192.0.2.1", "192.0.2.2"
	var first net.Conn
	for i, want := range []int{100, 100, 100, 429} {
		conn, _, status := s.upload("POST", tokensPath, "X-Forwarded-For", busy)
		if status != want {
			t.Errorf("upload %d: got %d, want %d", i+1, status, want)
		}
		if first == nil {
			first = conn
		}
	}
	from := func(address string) response {
		t.Helper()
		return s.do("POST", exchangePath, `{"auth":{"id_token":{"id":"good.id.token"}}}`, "X-Auth-Token", "", "X-Idp-Id", "idp", "X-Forwarded-For", address)
	}
	if got := from(busy); got.status != 429 || got.header.Get("Retry-After") == "" {
		t.Errorf("signing in from there: %d %s", got.status, got.body)
	}
	if got := from(other); got.status != 201 {
		t.Errorf("signing in from another address: %d %s", got.status, got.body)
	}
	if err := first.Close(); err != nil {
		t.Fatal(err)
	}
	testkit.Eventually(t, func() (string, bool) {
		got := from(busy)
		return got.body, got.status == 201
	})
}

// The bodies of the requests never arrive.
func TestUnauthenticatedBodiesHaveAShorterTimeout(t *testing.T) {
	for _, c := range []struct {
		path, token, response string
		after                 time.Duration
	}{
		{tokensPath, "", "400", 10 * time.Second},
		{base + "/queues", "nonsense", "401", 10 * time.Second},
		{base + "/queues", "viewer", "403", 10 * time.Second},
		{base + "/queues", "manager", "400", 30 * time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			api, err := facade.New(options(withSignIn()))
			if err != nil {
				t.Fatal(err)
			}
			defer api.Close()
			server, l := facade.NewServer(api.Handler(), slog.New(slog.DiscardHandler)), make(pipes, 1)
			served := make(chan error)
			go func() { served <- server.Serve(l) }()
			near, far := net.Pipe()
			l <- far
			begin := time.Now()
			if _, err := fmt.Fprintf(near, "POST %s HTTP/1.1\r\nHost: a\r\nX-Auth-Token: %s\r\nContent-Length: 9\r\n\r\n", c.path, c.token); err != nil {
				t.Fatal(err)
			}
			response, err := io.ReadAll(near)
			if after := time.Since(begin).Round(time.Second); err != nil || !strings.HasPrefix(string(response), "HTTP/1.1 "+c.response) || after != c.after {
				t.Errorf("%s as %q: %.20q after %s, %v, want %s after %s", c.path, c.token, response, after, err, c.response, c.after)
			}
			close(l)
			_ = server.Close()
			<-served
		})
	}
}
