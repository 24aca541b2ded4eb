// Package middleware is the request path that all protocols share: authentication, authorization, rate, concurrency and memory limits,
// the audit trail and the request log.
//
// A protocol package describes its operations as Routes and implements Protocol for its error format. The Gate passes each request
// to the route's handler as a Call, after all checks. It imports no protocol package.
package middleware

import (
	"cmp"
	"context"
	"net/http"
	"net/netip"
	"strings"
	"time"
	"uuid"

	"dms/tenancy"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/panics"
	"dms/tenancy/base/ratelimit"
)

// Wrap gives every request an ID, the common headers, panic recovery, and one log line at the end.
func (g *Gate) Wrap(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		started := time.Now()
		info := &Info{
			RequestID: requestID(r.Header.Get("X-Request-Id")), protocol: g.protocol,
			address: g.config.Proxies.Client(r), forwardedHost: g.config.Proxies.Host(r),
			confidential: usesBasic(r) && g.config.Proxies.Confidential(r), secure: secureTransport(r, g.config.Proxies),
		}
		info.source = ratelimit.Source(info.address)
		r = r.WithContext(context.WithValue(r.Context(), infoKey{}, info))
		// Wrong secrets lock an access key for an address. That must be the client's address, not a shared proxy's.
		if info.address.IsValid() && info.address != ratelimit.Peer(r.RemoteAddr) {
			r.RemoteAddr = netip.AddrPortFrom(info.address, 0).String()
		}
		rec := &recorder{ResponseWriter: w, head: r.Method == http.MethodHead, info: info, memory: g.config.Memory}
		setHeaders(rec.Header(), info.RequestID)
		defer func() { g.finish(r, info, rec, time.Since(started)) }()
		defer g.recoverPanic(rec, r)
		next.ServeHTTP(rec, r)
	})
}

func setHeaders(h http.Header, requestID string) {
	h.Set("X-Request-Id", requestID)
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Cache-Control", "no-store")
}

// requestID returns the client's request ID if it is safe to echo, and generates one otherwise.
func requestID(given string) string {
	unsafe := func(c rune) bool {
		return !(c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9' || c == '.' || c == '_' || c == '-')
	}
	if len(given) < 8 || len(given) > 64 || strings.ContainsFunc(given, unsafe) {
		return uuid.New().String()
	}
	return given
}

// recoverPanic turns a handler's panic into a 500. It passes on the panic with which net/http aborts a connection.
func (g *Gate) recoverPanic(w *recorder, r *http.Request) {
	v := recover()
	if v == nil {
		return
	}
	if v == http.ErrAbortHandler {
		panic(v)
	}
	err := errcode.Wrap(errcode.Internal, panics.Capture(v))
	if w.status != 0 {
		InfoOf(r.Context()).cause = err.Err // the status has already been sent
		return
	}
	WriteError(w, r, err)
}

type recorder struct {
	http.ResponseWriter
	head   bool // the body is not sent
	status int
	sent   int64
	info   *Info
	memory *tenancy.MemoryLedger
}

func (w *recorder) WriteHeader(status int) {
	w.status = cmp.Or(w.status, status)
	w.ResponseWriter.WriteHeader(status)
}

func (w *recorder) Write(p []byte) (int, error) {
	w.status = cmp.Or(w.status, http.StatusOK)
	defer w.chargeResponse(len(p))()
	n, err := w.ResponseWriter.Write(p)
	if !w.head {
		w.sent += int64(n)
	}
	return n, err
}

// Unwrap lets http.ResponseController reach the server's own writer.
func (w *recorder) Unwrap() http.ResponseWriter { return w.ResponseWriter }
