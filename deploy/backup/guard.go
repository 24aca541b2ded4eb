package backup

import (
	"context"
	"errors"
	"maps"
	"net/http"
	"strconv"
	"sync"
	"time"

	"dms/facade"
	"dms/facade/ports"
	"dms/tenancy"
	"dms/tenancy/audit"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/ratelimit"
	"dms/tenancy/storage/jsclient"
)

// Actions in the audit trail.
const (
	ActionBackup       = "createBackup"
	ActionStartRestore = "startRestore"
	ActionRestore      = "restoreProject"
	ActionRestoreQueue = "restoreQueue"
)

// Guard connects the backup routes to the service's audit trail and limits. All fields are optional.
type Guard struct {
	Audit ports.Audit
	// Spend marks a credential as used on all nodes, and reports whether this is its first use.
	Spend             func(ctx context.Context, id string, ttl time.Duration) (bool, error)
	Proxies           ratelimit.Proxies
	FailuresPerSecond int // rejected credentials per address; 0 means no limit
}

// spentFor covers the whole validity of a credential from a client whose clock is ahead.
const spentFor = 2*goodFor + time.Minute

// recentSet holds the keys that this node has seen recently.
type recentSet struct {
	mu    sync.Mutex
	added map[string]time.Time
	swept time.Time
}

// add reports whether the key is new, or was added longer ago than keep.
func (s *recentSet) add(key string, keep time.Duration) (isNew bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if time.Since(s.added[key]) < keep {
		return false
	}
	if s.added == nil {
		s.added = make(map[string]time.Time)
	}
	if time.Since(s.swept) > goodFor {
		maps.DeleteFunc(s.added, func(_ string, at time.Time) bool { return time.Since(at) >= keep })
		s.swept = time.Now()
	}
	s.added[key] = time.Now()
	return true
}

var errReplayed = errors.New("the credential has already been used")

// admit authenticates a request.
func (h *server) admit(w http.ResponseWriter, r *http.Request) error {
	source := ratelimit.Source(h.Proxies.Client(r))
	if wait, ok := h.failures.Allowed(source, time.Now()); !ok {
		w.Header().Set("Retry-After", strconv.FormatInt(max(ratelimit.Seconds(wait), 1), 10))
		return errcode.Errorf(errcode.TooManyRequests, "too many requests with invalid credentials from this address; retry later")
	}
	id, err := h.credential.check(r)
	if err == nil && !h.firstUse(r.Context(), id) {
		err = errReplayed
	}
	if err != nil {
		h.failures.Failed(source, time.Now())
		return errcode.Errorf(errcode.TokenInvalid, "%v", err)
	}
	return nil
}

// firstUse falls back on this node's memory if the cluster cannot store anything, because backups must work on full disks.
func (h *server) firstUse(ctx context.Context, id string) bool {
	if first := h.spent.add(id, spentFor); !first || h.Spend == nil {
		return first
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), jsclient.FailoverTimeout)
	defer cancel()
	first, err := h.Spend(ctx, id, spentFor)
	if err != nil {
		h.log.WarnContext(ctx, "failed to store a used backup credential; only this node rejects its reuse", "err", err)
	}
	return first || err != nil
}

// reject responds with an error, and counts a rejection in the service's audit trail.
func (h *server) reject(w http.ResponseWriter, r *http.Request, action string, err error) {
	code := errcode.Unavailable
	if own, ok := errors.AsType[*errcode.Error](err); ok {
		code = own.Code
	}
	err = errcode.Errorf(code, "%v", err) // the operator gets the whole cause
	if status, published := facade.Published(err); h.Audit != nil && status < http.StatusInternalServerError {
		count := audit.Count{Action: action, Code: published}
		count.Target, _ = tenancy.ParseProjectID(r.PathValue("project")) // empty if there is none
		if source := ratelimit.Source(h.Proxies.Client(r)); source.IsSingleIP() {
			count.Source = source.Addr().String()
		} else if source.IsValid() {
			count.Source = source.String()
		}
		h.Audit.Note(audit.Service, audit.Rejection, count)
	}
	r.ContentLength = 0 // Reject must not read the body: a failed restore may still be reading it
	facade.Reject(w, r, err)
}

// auditReady fails if a restore could not be recorded.
func (h *server) auditReady(ctx context.Context) error {
	if h.Audit == nil {
		return nil
	}
	return h.Audit.Ready(ctx, audit.Service)
}

// record writes the outcome of an action to the service's audit trail, and to the project's unless the project is closed. A rejected
// request has changed nothing and gets no record. The trail retries a record that it cannot store at once.
func (h *server) record(r *http.Request, action string, object audit.Object, outcome error) {
	record := audit.Record{Time: time.Now().UTC(), Kind: audit.Change, Actor: audit.Actor{Subject: "cluster-keys"}, Action: action, Object: object, Status: http.StatusOK}
	if outcome != nil {
		record.Status, record.Code = facade.Published(outcome)
	}
	if h.Audit == nil || outcome != nil && record.Status < http.StatusInternalServerError {
		return
	}
	if address := h.Proxies.Client(r); address.IsValid() {
		record.Source = address.String()
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(r.Context()), jsclient.FailoverTimeout)
	defer cancel()
	err := h.Audit.Write(ctx, audit.Service, record)
	if closed := action == ActionStartRestore || action == ActionRestore && outcome != nil; !closed {
		record.Object.Project = ""
		err = errors.Join(err, h.Audit.Write(ctx, object.Project, record))
	}
	if err != nil {
		h.log.WarnContext(ctx, "failed to write an audit record; it will be retried", "action", action, "project", object.Project, "err", err)
	}
}
