package webhook

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/mail"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"dms/mapping/domain"
	"dms/tenancy/base/errcode"
)

const (
	// drainTimeout limits how long a response body is read so that its connection can be reused.
	drainTimeout = time.Second
	// maxRetryAfter keeps the header's value from overflowing. Callers apply their own, lower limit.
	maxRetryAfter = 24 * time.Hour
)

// Reasons of requests without a response. Tenants read them, so they contain nothing about the URL or the network.
const (
	reasonTimeout    = "the endpoint did not respond in time"
	reasonConnection = "the connection failed"
)

type PushOptions struct {
	Allowed []Allowed
	// ShowResponses also keeps the responses of addresses that only Allowed opens.
	ShowResponses bool

	TLS *tls.Config // nil uses the system's root certificates
	// Resolve and Dial replace the system's resolver and dialer. Dial is called only with allowed addresses.
	Resolve func(ctx context.Context, host string) ([]netip.Addr, error)
	Dial    func(ctx context.Context, to netip.AddrPort) (net.Conn, error)
}

// Pusher is the domain.Pusher. It uses HTTP/1.1 without proxies, redirects, cookies or decompression, and is safe for concurrent use.
type Pusher struct {
	guard guard
	pool  *pool

	showInternal bool
}

// NewPusher returns a Pusher, which must be closed.
func NewPusher(o PushOptions) *Pusher {
	c := &connector{guard: guard{o.Allowed}, tls: cmp.Or(o.TLS, new(tls.Config)), resolve: o.Resolve, dial: o.Dial}
	if c.resolve == nil {
		c.resolve = systemResolve
	}
	if c.dial == nil {
		c.dial = systemDial
	}
	return &Pusher{guard: c.guard, pool: newPool(c), showInternal: o.ShowResponses}
}

func (p *Pusher) Close() { p.pool.reusing.CloseIdleConnections() }

// literalAddresses returns the addresses of a host that needs no resolver, or nil.
func literalAddresses(host string) []netip.Addr {
	if ip, err := netip.ParseAddr(host); err == nil {
		return []netip.Addr{ip}
	}
	if name := strings.ToLower(strings.TrimSuffix(host, ".")); name == "localhost" || strings.HasSuffix(name, ".localhost") {
		return []netip.Addr{netip.AddrFrom4([4]byte{127, 0, 0, 1}), netip.IPv6Loopback()}
	}
	return nil
}

// CheckURL rejects a URL to which no request could be sent. It does not resolve names: Push checks their addresses.
func (p *Pusher) CheckURL(raw string) error {
	reject := func(problem string) error { return errcode.Errorf(errcode.BadManageBody, "the URL %s", problem) }
	const ask = "; an operator can allow it with targets.allow"
	u, err := url.Parse(raw)
	switch {
	case err != nil || u.Hostname() == "" || u.Scheme != "https" && u.Scheme != "http":
		return reject("must have the form https://HOST/PATH")
	case u.User != nil:
		return reject("must not contain a user name or password; an HTTP target takes them in target.authorization")
	case strings.ContainsFunc(raw, func(r rune) bool { return r == '#' || r <= ' ' || r > '~' }):
		return reject("must not contain a fragment, spaces or characters outside ASCII")
	}
	plain, defaultPort := u.Scheme == "http", "443"
	if plain {
		defaultPort = "80"
	}
	n, err := strconv.ParseUint(cmp.Or(u.Port(), defaultPort), 10, 16)
	if err != nil || n == 0 {
		return reject("has an invalid port")
	}
	port, ips := uint16(n), literalAddresses(u.Hostname())
	switch {
	case plain && !slices.ContainsFunc(p.guard.allowed, func(a Allowed) bool { return a.Plain }):
		return reject("uses plain HTTP instead of HTTPS" + ask)
	case (plain || port != 443) && !slices.ContainsFunc(p.guard.allowed, func(a Allowed) bool { return a.covers(port, plain) }):
		return reject(fmt.Sprintf("uses port %d", port) + ask)
	case ips != nil && !slices.ContainsFunc(ips, func(ip netip.Addr) bool { return p.guard.check(netip.AddrPortFrom(ip, port), plain) == nil }):
		return reject("has an address that is not allowed" + ask)
	}
	return nil
}

// Push makes one attempt. The status decides its result.
func (p *Pusher) Push(ctx context.Context, r domain.PushRequest) domain.PushResult {
	ctx, cancel := context.WithTimeout(ctx, r.Timeout)
	defer cancel()
	req, err := newPost(ctx, r.URL, r.Body)
	if err != nil {
		return domain.PushResult{Reason: errNoAddress.Error()}
	}
	for name, value := range r.Header {
		req.Header.Set(name, value)
	}
	if r.ID != "" && len(r.Secret) > 0 {
		setSignature(req.Header, r.Secret, r.ID, time.Now(), r.Body)
	}
	var e exchange
	res, err := p.pool.send(&e, req, r.Timeout)
	if err != nil {
		return domain.PushResult{Reason: reasonOf(ctx, err)}
	}
	defer res.Body.Close()
	var kept *domain.PushResponse
	if res.Body != http.NoBody && res.StatusCode != http.StatusSwitchingProtocols { // reading an upgraded connection ignores the context
		defer time.AfterFunc(drainTimeout, cancel).Stop()
		if r.KeepResponse && res.StatusCode/100 != 2 {
			kept = p.keepResponse(req, res, e.peer)
		}
		_, _ = io.CopyN(io.Discard, res.Body, maxResponse)
	}
	if res.StatusCode/100 == 2 {
		return domain.PushResult{Status: res.StatusCode}
	}
	now, err := http.ParseTime(res.Header.Get("Date")) // a date in Retry-After is by the endpoint's clock
	if err != nil {
		now = time.Now()
	}
	return domain.PushResult{
		Status: res.StatusCode, Reason: domain.StatusReason(res.StatusCode), RetryAfter: parseRetryAfter(res.Header.Get("Retry-After"), now),
		Response: kept,
	}
}

// reasonOf never uses the text of a network error, which may contain addresses or the endpoint's bytes.
func reasonOf(ctx context.Context, err error) string {
	switch timed, ok := errors.AsType[net.Error](err); {
	case errors.Is(err, errNoAddress):
		return errNoAddress.Error()
	case errors.Is(err, errHandshake):
		return errHandshake.Error()
	case ctx.Err() != nil, ok && timed.Timeout():
		return reasonTimeout
	}
	return reasonConnection
}

// parseRetryAfter reads seconds, also fractional, or a date, also in non-HTTP formats. It returns 0 for an invalid or past value.
func parseRetryAfter(value string, now time.Time) time.Duration {
	if strings.Trim(value, "0123456789.") == "" {
		seconds, _ := strconv.ParseFloat(value, 64) // 0 if invalid, and infinite if too large
		return time.Duration(min(seconds, maxRetryAfter.Seconds()) * float64(time.Second))
	}
	rfc3339 := func(s string) (time.Time, error) { return time.Parse(time.RFC3339, s) }
	for _, parse := range []func(string) (time.Time, error){http.ParseTime, mail.ParseDate, rfc3339} {
		if at, err := parse(value); err == nil {
			return min(max(at.Sub(now), 0), maxRetryAfter)
		}
	}
	return 0
}
