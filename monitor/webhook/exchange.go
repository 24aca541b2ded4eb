package webhook

import (
	"bytes"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/netip"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"

	"dms/mapping/domain"
)

// maxRecorded is how many bytes of a response are kept in case net/http rejects its headers.
const maxRecorded = 8 << 10

// newPost returns a POST request whose path keeps the escapes of the URL. Given a character such as "{", net/url would encode the
// decoded path, and so turn "%2F" into "/".
func newPost(ctx context.Context, url string, body []byte) (*http.Request, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, url, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	var path []byte
	for _, c := range []byte(req.URL.RawPath) {
		if c <= ' ' || c > '~' || strings.IndexByte("\"<>\\^`{|}", c) >= 0 {
			path = fmt.Appendf(path, "%%%02X", c)
		} else {
			path = append(path, c)
		}
	}
	req.URL.RawPath = string(path)
	req.Header.Set("User-Agent", "dms")
	return req, nil
}

// exchange observes one request. It has all hooks, because net/http combines those of several traces by reflection, which is slow.
type exchange struct {
	getConn func(string)                // optional
	gotConn func(httptrace.GotConnInfo) // optional
	// peer is the connection's address. The host's name proves nothing, because it can resolve to another address at any time.
	peer      netip.AddrPort
	responded atomic.Bool
}

// do sends a request with send. It also accepts an HTTP/1 response that net/http rejects for its headers, such as a repeated
// Transfer-Encoding: the status is still the endpoint's result. Such a response has no body, and its connection is closed.
func (e *exchange) do(req *http.Request, send func(*http.Request) (*http.Response, error)) (*http.Response, error) {
	var conn *recordingConn
	res, err := send(req.WithContext(httptrace.WithClientTrace(req.Context(), &httptrace.ClientTrace{
		GetConn: e.getConn,
		GotConn: func(info httptrace.GotConnInfo) {
			if conn, _ = info.Conn.(*recordingConn); conn != nil {
				conn.take()
			}
			address, _ := info.Conn.RemoteAddr().(*net.TCPAddr)
			if e.peer = address.AddrPort(); e.gotConn != nil {
				e.gotConn(info)
			}
		},
		GotFirstResponseByte: func() { e.responded.Store(true) },
	})))
	if err != nil && conn != nil && e.responded.Load() && req.Context().Err() == nil {
		if res := parseHead(string(conn.take())); res != nil {
			return res, nil
		}
	}
	return res, err
}

// recordingConn keeps the first bytes of the current response.
type recordingConn struct {
	net.Conn

	mu       sync.Mutex
	recorded []byte
}

type dialFunc = func(ctx context.Context, network, address string) (net.Conn, error)

// recording wraps the HTTP/1 connections of dial in a recordingConn.
func recording(dial dialFunc) dialFunc {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := dial(ctx, network, address)
		if secure, ok := conn.(*tls.Conn); err != nil || ok && secure.ConnectionState().NegotiatedProtocol == "h2" {
			return conn, err
		}
		return &recordingConn{Conn: conn}, nil
	}
}

func (c *recordingConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.recorded = append(c.recorded, p[:min(n, maxRecorded-len(c.recorded))]...)
	return n, err
}

// take returns the bytes that were read since the last call.
func (c *recordingConn) take() (recorded []byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	recorded, c.recorded = c.recorded, nil
	return recorded
}

var statusLine = regexp.MustCompile(`^HTTP/1\.[01] ([1-5]\d\d)\s`)

// parseHead reads the status and headers of the final response in text. It returns nil unless they are complete.
func parseHead(text string) *http.Response {
	var res *http.Response
	for line := range strings.Lines(text) {
		switch {
		case res == nil:
			match := statusLine.FindStringSubmatch(line)
			if match == nil {
				return nil
			}
			res = &http.Response{Header: make(http.Header), Body: http.NoBody}
			res.StatusCode, _ = strconv.Atoi(match[1])
		case line != "\r\n" && line != "\n":
			name, value, _ := strings.Cut(line, ":")
			res.Header.Add(name, strings.TrimSpace(value))
		case res.StatusCode >= http.StatusOK:
			return res
		default:
			res = nil
		}
	}
	return nil
}

// maxKept is how many bytes of a failed response a caller gets. It exceeds what is shown, because secrets and white space are removed.
const maxKept = 2 << 10

// keepResponse reads the start of a body. It returns nil if the body is empty or compressed.
func (p *Pusher) keepResponse(req *http.Request, res *http.Response, peer netip.AddrPort) *domain.PushResponse {
	if !p.showInternal && (guard{}).check(peer, req.URL.Scheme == "http") != nil {
		return &domain.PushResponse{Withheld: true}
	}
	if encoding := res.Header.Get("Content-Encoding"); encoding != "" && !strings.EqualFold(encoding, "identity") {
		return nil
	}
	body, err := io.ReadAll(io.LimitReader(res.Body, maxKept))
	if len(body) == 0 {
		return nil
	}
	return &domain.PushResponse{Body: body, Cut: err != nil || len(body) == maxKept, Signature: req.Header.Get("Webhook-Signature")}
}
