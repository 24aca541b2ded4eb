package middleware

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"sync"
	"time"

	"dms/tenancy"
	"dms/tenancy/base/errcode"
)

// Observation describes one completed request, for metrics.
type Observation struct {
	Method   string
	Route    string // pattern of the route, "" when the URL is unknown
	Status   int
	Code     string // published error code, "" for a success
	Project  tenancy.ProjectID
	Duration time.Duration
	Received int64 // bytes of the request body that were read
	Sent     int64 // bytes of the response body
	// AWSService is "SQS", "SNS" or "STS" if Action is an action of that service, and otherwise "".
	AWSService string
	Action     string // name of the operation, "" when the URL is unknown
}

// statusClientGone is the status in logs and metrics for a client that disconnected before the response. It is never sent.
const statusClientGone = 499

// finish reports a completed request to the limits, the audit trail, the log and the observer.
func (g *Gate) finish(r *http.Request, info *Info, rec *recorder, took time.Duration) {
	status := rec.status
	counted := status
	if info.authFailed {
		counted = http.StatusUnauthorized
	}
	g.chargeRequest(info, counted, rec.sent)
	g.countCall(info, counted)
	// A request that the node itself has canceled is a server error.
	if _, byNode := errors.AsType[*errcode.Error](context.Cause(r.Context())); info.clientGone && !byNode {
		status = statusClientGone
	}
	g.logRejection(r.Context(), info, counted)
	g.logRequest(r, info, status, took, rec.sent)
	if g.config.Observe != nil {
		g.config.Observe(r.Context(), Observation{
			Method: knownMethod(r.Method), Route: info.route, Status: status, Code: info.Code, Project: info.project,
			Duration: took, Received: info.received, Sent: rec.sent, AWSService: info.AWSService, Action: info.Action,
		})
	}
}

// logRequest logs server errors, and writes every request to the access log if there is one.
func (g *Gate) logRequest(r *http.Request, info *Info, status int, took time.Duration, sent int64) {
	level := slog.LevelInfo
	switch {
	case errors.Is(info.cause, tenancy.ErrFrozen): // intended by the operator
	case status == http.StatusServiceUnavailable:
		level = slog.LevelWarn
	case status >= http.StatusInternalServerError:
		level = slog.LevelError
	}
	failed := level > slog.LevelInfo && g.deps.Log.Enabled(r.Context(), level)
	if !failed && g.config.Requests == nil {
		return
	}
	attrs := []slog.Attr{
		slog.String("request_id", info.RequestID),
		slog.String("method", knownMethod(r.Method)),
		slog.String("route", info.route),
		slog.Int("status", status),
		slog.String("project", string(info.project)),
		slog.Duration("duration", took),
		slog.Int64("bytes_in", info.received),
		slog.Int64("bytes_out", sent),
	}
	if info.Code != "" {
		attrs = append(attrs, slog.String("code", info.Code))
	}
	if info.cause != nil {
		attrs = append(attrs, slog.String("cause", info.cause.Error()))
	}
	if failed {
		g.deps.Log.LogAttrs(r.Context(), level, "request", attrs...)
	}
	if g.config.Requests == nil {
		return
	}
	for _, more := range [...]slog.Attr{
		slog.String("address", info.address.String()), slog.String("caller", info.caller.Subject), slog.String("access_key", info.caller.KeyID),
		slog.String("queue", info.Object.Queue), slog.String("operation", info.Action),
	} {
		if more.Value.String() != "" {
			attrs = append(attrs, more)
		}
	}
	g.config.Requests.LogAttrs(r.Context(), slog.LevelInfo, "request", attrs...)
}

// knownMethod replaces unknown methods, so that clients cannot add labels to logs and metrics.
func knownMethod(m string) string {
	switch m {
	case http.MethodGet, http.MethodHead, http.MethodPost, http.MethodPut, http.MethodPatch,
		http.MethodDelete, http.MethodOptions, http.MethodConnect, http.MethodTrace:
		return m
	}
	return "_OTHER"
}

// Limits on the lines about rejected credentials, per rejectionWindow.
const (
	rejectionWindow      = time.Minute
	rejectionsPerNode    = 60
	rejectionsPerAddress = 10
)

// rejectionLog decides which rejected credentials are logged. It drops repeats and limits each address, so that one noisy client
// does not hide the others. As in the other limits, an IPv6 network counts as one address. The zero value is ready for use.
type rejectionLog struct {
	mu         sync.Mutex // guards the fields below
	since      time.Time
	logged     map[rejection]bool
	addresses  map[string]int
	suppressed int
}

type rejection struct{ address, reason string }

// admit reports whether to log a rejection, and how many were not logged since the previous line.
func (l *rejectionLog) admit(r rejection, now time.Time) (suppressed int, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.logged == nil || now.Sub(l.since).Abs() >= rejectionWindow {
		l.since, l.logged, l.addresses = now, make(map[rejection]bool), make(map[string]int)
	}
	if l.logged[r] || len(l.logged) == rejectionsPerNode || l.addresses[r.address] == rejectionsPerAddress {
		l.suppressed++
		return 0, false
	}
	l.logged[r] = true
	l.addresses[r.address]++
	suppressed, l.suppressed = l.suppressed, 0
	return suppressed, true
}

// logRejection logs why a credential was rejected, which the response does not say. Verifiers never put a token, a secret or a
// claim's value into their errors.
func (g *Gate) logRejection(ctx context.Context, info *Info, status int) {
	rejected := status == http.StatusUnauthorized || errors.Is(info.cause, tenancy.ErrUnauthenticated) || errors.Is(info.cause, tenancy.ErrExpired)
	if !rejected || info.cause == nil || status >= http.StatusInternalServerError {
		return
	}
	r := rejection{sourceText(info), fmt.Sprintf("%.500s", info.cause)}
	if errors.Is(info.cause, tenancy.ErrNoProject) {
		r.reason += "; create the project, or set tenants.auto_provision"
	}
	suppressed, ok := g.rejections.admit(r, g.deps.Now())
	if !ok {
		return
	}
	g.deps.Log.LogAttrs(ctx, slog.LevelInfo, "credential rejected",
		slog.String("reason", r.reason), slog.String("request_id", info.RequestID), slog.String("route", info.route),
		slog.String("project", string(info.project)), slog.String("address", info.address.String()), slog.Int("suppressed", suppressed))
}
