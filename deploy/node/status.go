package node

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"dms/deploy"
	"dms/deploy/config"
	"dms/deploy/engine"
	"dms/deploy/membership"
	"dms/deploy/node/readiness"
	"dms/deploy/node/servers"
	"dms/deploy/node/task"
	"dms/deploy/space"
	"dms/facade"
)

// status decides whether the node is ready, and admits API requests accordingly. The listeners use it from their start, and the
// components that start later report to it. Until then, the zero value of each report applies.
type status struct {
	state *runState
	disks space.Disks
	node  string        // this node's name
	peers []config.Peer // all configured nodes

	progress   readiness.Progress
	joining    atomic.Pointer[engine.Supervisor] // the local server's supervisor; set only while startup waits for other nodes
	handler    atomic.Pointer[http.Handler]      // nil until the API has started
	catchingUp atomic.Bool                       // true while the node may serve requests, but is still copying queues from other nodes
	health     readiness.Health
	isolation  readiness.Isolation
	clock      membership.Clock
}

// open starts passing API requests to h.
func (s *status) open(h http.Handler) { s.handler.Store(&h) }

// startupStatus describes the progress of startup, including any unreachable or rejected peers.
func (s *status) startupStatus() string {
	local := s.joining.Load()
	if local == nil || local.Server() == nil {
		return s.progress.Describe("starting")
	}
	connected, rejected := local.Server().Neighbours()
	if rejected != "" {
		return "starting: " + rejected
	}
	var missing []string
	for _, p := range s.peers {
		if p.Name != s.node && !slices.Contains(connected, p.Name) {
			missing = append(missing, p.Name+" at "+p.Address)
		}
	}
	if len(missing) == 0 {
		return "starting"
	}
	return "starting: there is no connection to " + strings.Join(missing, " and ")
}

// diskFailed reports whether the embedded server is down and cannot restart because the disk rejects writes.
func (s *status) diskFailed() bool {
	return errors.Is(s.health.Err(time.Now()), engine.ErrStopped) && s.disks.Broken() != nil
}

const draining = "draining"

// notReady returns the reason why the node should receive no requests, or "" if it is ready.
func (s *status) notReady() string {
	switch {
	case s.state.draining.Load():
		return draining
	case s.handler.Load() == nil:
		return s.startupStatus()
	}
	if wrong := s.clock.Wrong(); wrong != "" {
		return wrong
	}
	// JetStream notices a broken disk only when it writes to it.
	if err := s.disks.Broken(); err != nil {
		return "cannot store: " + err.Error()
	}
	if err := s.health.Err(time.Now()); err != nil {
		return "cannot store: " + err.Error()
	}
	if s.catchingUp.Load() {
		return s.progress.Describe(catchingUp)
	}
	return ""
}

// watch periodically checks whether storage accepts writes and whether the node is partitioned.
func (s *status) watch(tasks *task.Group, storage servers.Set) {
	tasks.Every(readiness.CheckEvery, func(context.Context) {
		reason, now := storage.Serving(), time.Now()
		s.isolation.Observe(errors.Is(reason, engine.ErrAlone), now)
		s.health.Observe(reason, now)
	})
}

// serveReady implements /readyz. With ?draining=404, HAProxy can let requests finish on a draining node, and drop them on one that is down.
// With ?catching_up=200, a serving node counts as ready while its replicas catch up.
func (s *status) serveReady(w http.ResponseWriter, r *http.Request) {
	switch reason := s.notReady(); {
	case reason == "":
		writeText(w, http.StatusOK, "ok")
	case strings.HasPrefix(reason, catchingUp) && r.URL.Query().Get("catching_up") == "200":
		writeText(w, http.StatusOK, reason)
	case reason == draining && r.URL.Query().Get("draining") == "404":
		writeText(w, http.StatusNotFound, reason)
	default:
		writeText(w, http.StatusServiceUnavailable, reason)
	}
}

// serveAPI passes a request to the API. It responds 503 during startup, while a failing disk keeps storage down, and
// while the node's clock is wrong, since tokens and receipt handles are validated against that clock.
func (s *status) serveAPI(w http.ResponseWriter, r *http.Request) {
	h, reason := s.handler.Load(), s.clock.Wrong()
	switch {
	case h == nil:
		reason = "the node is starting"
	case reason == "" && s.diskFailed():
		reason = "this node's disk is failing; retry on another node"
	case reason == "":
		if s.state.draining.Load() {
			w.Header().Set("Connection", "close")
		}
		if isDiagnostic(r.URL.Path) {
			(*h).ServeHTTP(w, r)
		} else {
			s.isolation.Serve(*h, w, r)
		}
		return
	}
	facade.Unavailable(w, r, reason)
}

// isDiagnostic reports whether path belongs to sign-in or node inspection, which operators also need on a partitioned node.
func isDiagnostic(path string) bool {
	return path == "/admin/v1/cluster" || path == deploy.RunbookPath || strings.HasPrefix(path, "/v3") || strings.HasPrefix(path, "/console")
}
