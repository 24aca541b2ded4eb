package facade_test

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"dms/facade"
	"dms/facade/middleware"
	"dms/tenancy"
	"dms/tenancy/base/ratelimit"
	"dms/tenancy/base/testkit"
)

const bodySize = 1000 // the length that upload declares

// upload sends a request without its body, and returns the connection and the first status: 100 once the server waits for the
// body.
func (s *service) upload(method, path string, headers ...string) (net.Conn, *bufio.Reader, int) {
	s.t.Helper()
	return s.uploadOf(bodySize, method, path, headers...)
}

func (s *service) uploadOf(size int, method, path string, headers ...string) (net.Conn, *bufio.Reader, int) {
	s.t.Helper()
	conn, err := net.Dial("tcp", s.server.Listener.Addr().String())
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() { _ = conn.Close() })
	head := fmt.Sprintf("%s %s HTTP/1.1\r\nHost: dms\r\nContent-Length: %d\r\nExpect: 100-continue\r\n", method, path, size)
	for i := 0; i < len(headers); i += 2 {
		head += headers[i] + ": " + headers[i+1] + "\r\n"
	}
	if _, err := io.WriteString(conn, head+"\r\n"); err != nil {
		s.t.Fatal(err)
	}
	responses := bufio.NewReader(conn)
	return conn, responses, s.status(responses)
}

// status reads the next response, without its body.
func (s *service) status(responses *bufio.Reader) int {
	s.t.Helper()
	res, err := http.ReadResponse(responses, nil)
	if err != nil {
		s.t.Fatal(err)
	}
	return res.StatusCode
}

// withSignIn makes the service accept one access key and its signatures.
func withSignIn() *fake {
	f, known := populated(), identityService(map[tenancy.ProjectID]tenancy.Grant{project: {Name: "shop"}})
	f.idToken, f.issue = known.idToken, known.issue
	f.secret = func(id, secret, _ string) (tenancy.Identity, time.Time, error) {
		return known.secret(id, secret, "127.0.0.1:1")
	}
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

// pendingPaths are the kinds of request whose body is read before a project is charged for it.
var pendingPaths = map[string][]string{
	"SQS":             {"/", "Authorization", "AWS4-HMAC-SHA256 Credential=KEY/20260101/r/sqs/aws4_request"},
	"SNS":             {"/", "Authorization", "AWS4-HMAC-SHA256 Credential=KEY/20260101/r/sns/aws4_request"},
	"STS and links":   {"/"},
	"signed send":     {queuePath + "/messages", "Authorization", "SDK-HMAC-SHA256 Access=a"},
	"signed lines":    {linesPath, "Authorization", "SDK-HMAC-SHA256 Access=a"},
	"management":      {base + "/queues", "X-Auth-Token", "manager"},
	"sign-in":         {tokensPath},
	"exchange":        {exchangePath},
	"console sign-in": {"/console/session", "Cookie", "any=1"},
}

func TestAnAddressAtItsLimitLosesItsSlowestUpload(t *testing.T) {
	s := serve(t, withSignIn(), func(o *facade.Options, _ *http.Server) {
		o.Limits.UploadsPerSource = 2 * bodySize
		useRoles(o, webIdentities{})
		o.Proxies = ratelimit.Proxies{netip.MustParsePrefix("127.0.0.1/32")}
	})
	other, otherResponses, _ := s.upload("POST", tokensPath)
	address := netip.MustParseAddr("192.0.2.0")
	for name, c := range pendingPaths {
		address = address.Next()
		headers := append([]string{"X-Forwarded-For", address.String()}, c[1:]...)
		_, oldest, _ := s.upload("POST", c[0], headers...)
		s.upload("POST", c[0], headers...)
		if got := s.do("POST", tokensPath, signIn, headers[:2]...); got.status != 201 {
			t.Fatalf("%s: a prompt request got %d %s", name, got.status, got.body)
		}
		res, err := http.ReadResponse(oldest, nil)
		if err != nil {
			t.Fatal(name, err)
		}
		if body, _ := io.ReadAll(res.Body); res.Header.Get("Retry-After") == "" || !strings.Contains(string(body), "pending uploads") {
			t.Errorf("%s: the oldest upload got %d %s", name, res.StatusCode, body)
		}
	}
	if _, err := fmt.Fprintf(other, "%-*s", bodySize, signIn); err != nil || s.status(otherResponses) != 201 {
		t.Errorf("the upload of another address failed: %v", err)
	}
}

func TestDeclaredLengthsHoldNeitherMemoryNorSlots(t *testing.T) {
	s, ledger := serveWithLedger(t, populated())
	heap := func() int64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return int64(m.HeapAlloc)
	}
	before := heap()
	for range 200 { // above the project's share of sends
		for _, c := range [][]string{pendingPaths["SQS"], {linesPath, "X-Auth-Token", "manager"}} {
			if _, _, status := s.uploadOf(3<<20, "POST", c[0], c[1:]...); status != 100 {
				t.Fatalf("%s: got %d", c[0], status)
			}
		}
	}
	if grown := heap() - before; grown > 32<<20 || ledger.Charges() != nil {
		t.Errorf("the heap grew by %d bytes, and the charges are %v", grown, ledger.Charges())
	}
	if got := s.do("POST", queuePath+"/messages", `{"messages":[{"body":1}]}`); got.status != 201 {
		t.Errorf("a prompt send got %d %s", got.status, got.body)
	}
}

func TestANodeAtItsTotalClosesSlowUploads(t *testing.T) {
	for _, http2 := range []bool{false, true} {
		s, _ := serveWithLedger(t, populated()) // with 24 MiB for pending uploads
		s.server = httptest.NewUnstartedServer(s.api.Handler())
		s.server.EnableHTTP2 = http2
		s.server.StartTLS()
		t.Cleanup(s.server.Close)
		const uploads, fit = 12, 8
		statuses := make(chan int, uploads)
		for i := range uploads {
			body, w := io.Pipe()
			defer w.Close()
			req, _ := http.NewRequestWithContext(t.Context(), "POST", s.server.URL+linesPath, body)
			setHeaders(req, []string{"", "manager"}[i%2], pendingPaths["signed lines"][1:])
			go func() {
				if res, err := s.server.Client().Do(req); err == nil {
					statuses <- res.StatusCode
					res.Body.Close()
				}
			}()
			_, _ = w.Write(make([]byte, 3<<20)) // the node may close this upload too
		}
		for range uploads - fit {
			if status := <-statuses; status != 429 {
				t.Errorf("HTTP/2 %v: a slow upload got %d", http2, status)
			}
		}
		if got := s.with(s.server.Client(), "POST", linesPath, strings.Repeat("x", 100<<10)); got.status != 201 {
			t.Errorf("HTTP/2 %v: a prompt send got %d %s", http2, got.status, got.body)
		}
	}
}

func TestANewConnectionReplacesTheOldestAnonymousOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		api, err := facade.New(options(populated()))
		if err != nil {
			t.Fatal(err)
		}
		defer api.Close()
		server, l := facade.NewServer(api.Handler(), slog.New(slog.DiscardHandler)), make(pipes, 1)
		middleware.LimitAnonymousConnections(server, 0)
		go func() { _ = server.Serve(l) }()
		defer server.Close()
		defer close(l)
		responds := func(conn net.Conn, token string) bool {
			fmt.Fprintf(conn, "HEAD %s/queues HTTP/1.1\r\nHost: a\r\nX-Auth-Token: %s\r\n\r\n", base, token)
			_, err := http.ReadResponse(bufio.NewReader(conn), nil)
			return err == nil
		}
		var conns []net.Conn
		for token := "manager"; len(conns) < 1+512+1; token = "nonsense" {
			near, far := net.Pipe()
			l <- far
			if conns = append(conns, near); !responds(near, token) {
				t.Fatalf("connection %d got no response", len(conns))
			}
		}
		for i, want := range []bool{true, false, true} {
			if got := responds(conns[i], "manager"); got != want {
				t.Errorf("connection %d is open: %v", i, got)
			}
		}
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
			// net/http keeps a connection with an unread body for half a second more, so that the client can read the response.
			if after := time.Since(begin).Truncate(time.Second); err != nil || !strings.HasPrefix(string(response), "HTTP/1.1 "+c.response) || after != c.after {
				t.Errorf("%s as %q: %.20q after %s, %v, want %s after %s", c.path, c.token, response, after, err, c.response, c.after)
			}
			close(l)
			_ = server.Close()
			<-served
		})
	}
}
