package facade_test

import (
	"bufio"
	"crypto/tls"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"dms/facade"
	"dms/tenancy/base/testkit/certtest"
)

// pipes is a listener of in-memory connections, which work with a fake clock.
type pipes chan net.Conn

func (l pipes) Accept() (net.Conn, error) {
	if c, ok := <-l; ok {
		return c, nil
	}
	return nil, net.ErrClosed
}

func (l pipes) Addr() net.Addr { return &net.TCPAddr{} }
func (l pipes) Close() error   { return nil }

// serveWithPauses serves a connection that pauses before each piece that it sends. It returns the responses, and the time until the
// server closes the connection.
func serveWithPauses(t *testing.T, secure bool, pieces ...any) (responses string, closed time.Duration) {
	t.Helper()
	server := facade.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if body, err := io.ReadAll(r.Body); err != nil || int64(len(body)) != r.ContentLength {
			w.WriteHeader(http.StatusBadRequest)
		}
	}), slog.New(slog.DiscardHandler))
	l := make(pipes, 1)
	served := make(chan error)
	near, far := net.Pipe()
	conn, serve := near, server.Serve
	if secure {
		authority := certtest.NewAuthority(t)
		server.TLSConfig = &tls.Config{Certificates: []tls.Certificate{authority.Issue(t, "server")}}
		serve = func(l net.Listener) error { return server.ServeTLS(l, "", "") }
		conn = tls.Client(near, &tls.Config{RootCAs: authority.Pool(), ServerName: "127.0.0.1"})
	}
	go func() { served <- serve(facade.KeepIdle(server, l, 100*time.Second)) }()
	l <- far
	begin := time.Now()
	go func() { // ends with the connection
		for _, p := range pieces {
			switch p := p.(type) {
			case time.Duration:
				time.Sleep(p)
			case string:
				_, _ = io.WriteString(conn, p)
			}
		}
	}()
	from := bufio.NewReader(conn)
	for {
		res, err := http.ReadResponse(from, nil)
		if err != nil {
			break
		}
		responses += fmt.Sprint(res.StatusCode, " ")
		if _, err := io.Copy(io.Discard, res.Body); err != nil {
			t.Error(err)
		}
	}
	closed = time.Since(begin)
	_ = conn.Close()
	close(l)
	_ = server.Close()
	<-served
	return responses, closed
}

func TestIdleConnectionsAreKept(t *testing.T) {
	const get, post = "GET / HTTP/1.1\r\nHost: a\r\n\r\n", "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 2\r\n\r\n"
	const s = time.Second
	for name, c := range map[string]struct {
		pieces  []any
		answers string
		closed  time.Duration
	}{
		"a connection that is not used":           {nil, "", 100 * s},
		"its first request late":                  {[]any{90 * s, get}, "200 ", 190 * s},
		"a late request with a body":              {[]any{90 * s, post, 20 * s, "{}"}, "200 ", 210 * s},
		"requests far apart":                      {[]any{get, 90 * s, post, "{}", 90 * s, get}, "200 200 200 ", 280 * s},
		"a first request that does not go on":     {[]any{90 * s, "GET "}, "400 ", 95 * s},
		"a later request that does not go on":     {[]any{get, 90 * s, "GET / "}, "200 400 ", 95 * s},
		"a late request whose body does not come": {[]any{90 * s, post}, "400 ", 120 * s},
		"a later one whose body does not come":    {[]any{get, 90 * s, post}, "200 400 ", 120 * s},
	} {
		for _, secure := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s, TLS %t", name, secure), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					responses, closed := serveWithPauses(t, secure, c.pieces...)
					// net/http keeps a connection with an unread body for half a second more, so that the client can read the response.
					if responses != c.answers || closed.Truncate(s) != c.closed {
						t.Errorf("responses %q and closed after %v, want %q and %v", responses, closed, c.answers, c.closed)
					}
				})
			})
		}
	}
}
