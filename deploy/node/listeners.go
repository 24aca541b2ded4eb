package node

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/pprof"
	"strings"

	"dms/deploy"
	"dms/deploy/backup"
	"dms/deploy/devidp"
	"dms/deploy/node/servers"
	"dms/facade"
	"dms/facade/middleware"
	"dms/tenancy/base/ratelimit"
)

func (n *Node) listenAdmin(ctx context.Context) (_ stop, err error) {
	var lc net.ListenConfig
	if n.admin, err = lc.Listen(ctx, "tcp", n.config.Admin.Listen); err != nil {
		return nil, fmt.Errorf("admin.listen: %w", err)
	}
	n.adminServer = facade.NewServer(n.adminHandler(), n.log)
	return n.serve("admin listener", n.adminServer, n.admin), nil
}

func (n *Node) listenAPI(ctx context.Context) (_ stop, err error) {
	if n.config.API.TLSCertFile != "" {
		if n.tls, err = newListenerTLS(n.config.API, n.log); err != nil {
			return nil, err
		}
	}
	var lc net.ListenConfig
	if n.api, err = lc.Listen(ctx, "tcp", n.config.API.Listen); err != nil {
		return nil, fmt.Errorf("api.listen: %w", err)
	}
	n.api = ratelimit.Listen(n.api, n.config.Limits.ConnectionsPerSource, n.config.API.TrustedProxies)
	n.apiServer = facade.NewServer(http.HandlerFunc(n.serveAPI), n.log)
	middleware.LimitAnonymousConnections(n.apiServer, int64(servers.MemoryBudget(n.config)))
	n.api = facade.KeepIdle(n.apiServer, n.api, n.config.API.KeepIdle)
	if n.tls != nil {
		n.apiServer.TLSConfig = n.tls.config()
	}
	return n.serve("api listener", n.apiServer, n.api), nil
}

// serve runs an HTTP server in the background, and returns its stop function. If it exits unexpectedly, the node fails.
func (n *Node) serve(name string, s *http.Server, l net.Listener) stop {
	n.background.Go(func(ctx context.Context) {
		var err error
		if s.TLSConfig != nil {
			err = s.ServeTLS(l, "", "")
		} else {
			err = s.Serve(l)
		}
		if !errors.Is(err, http.ErrServerClosed) && ctx.Err() == nil {
			n.fail(fmt.Errorf("%s: %w", name, err))
		}
	})
	return func(context.Context) error { // also closes the listener if s has not started serving
		err := s.Close()
		if closing := l.Close(); closing != nil && !errors.Is(closing, net.ErrClosed) {
			err = errors.Join(err, closing)
		}
		return err
	}
}

// adminHandler serves health checks, metrics and optional profiles. It is unauthenticated, so it must serve nothing else.
func (n *Node) adminHandler() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /livez", func(w http.ResponseWriter, _ *http.Request) { writeText(w, http.StatusOK, "ok") })
	mux.HandleFunc("GET /readyz", n.serveReady)
	mux.HandleFunc("GET /metrics", func(w http.ResponseWriter, r *http.Request) { n.monitor.Handler().ServeHTTP(w, r) })
	if n.config.Admin.Pprof {
		serveProfiles(mux)
	}
	return mux
}

// serveReady implements /readyz. With ?draining=404, HAProxy can let requests finish on a draining node, and drop them on one that is down.
// With ?catching_up=200, a serving node counts as ready while its replicas catch up.
func (n *Node) serveReady(w http.ResponseWriter, r *http.Request) {
	switch reason := n.notReady(); {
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

func writeText(w http.ResponseWriter, status int, text string) {
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	w.Header().Set("Cache-Control", "no-store")
	w.WriteHeader(status)
	_, _ = io.WriteString(w, text+"\n")
}

// serveAPI passes a request to the API. It responds 503 during startup, while a failing disk keeps storage down, and
// while the node's clock is wrong, since tokens and receipt handles are validated against that clock.
func (n *Node) serveAPI(w http.ResponseWriter, r *http.Request) {
	h, reason := n.handler.Load(), n.clock.Wrong()
	switch {
	case h == nil:
		reason = "the node is starting"
	case reason == "" && n.diskFailed():
		reason = "this node's disk is failing; retry on another node"
	case reason == "":
		if n.draining.Load() {
			w.Header().Set("Connection", "close")
		}
		if isDiagnostic(r.URL.Path) {
			(*h).ServeHTTP(w, r)
		} else {
			n.isolation.Serve(*h, w, r)
		}
		return
	}
	facade.Unavailable(w, r, reason)
}

// route adds the routes for backups, the runbook, "dms login" and the development identity provider to the API.
func (n *Node) route(api http.Handler) http.Handler {
	// Avoid ServeMux: it redirects unclean paths, and API clients do not re-sign a redirected request.
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case n.devIDP != nil && strings.HasPrefix(r.URL.Path, devidp.Path+"/"):
			n.devIDP.ServeHTTP(w, r)
		case r.URL.Path == backup.Path || strings.HasPrefix(r.URL.Path, backup.Path+"/"):
			n.backups.ServeHTTP(w, r)
		case r.URL.Path == deploy.RunbookPath && (r.Method == http.MethodGet || r.Method == http.MethodHead):
			deploy.ServeRunbook(w, r)
		case r.URL.Path == loginPath && r.Method == http.MethodGet:
			n.serveLoginProviders(w, r)
		default:
			api.ServeHTTP(w, r)
		}
	})
}

// isDiagnostic reports whether path belongs to sign-in or node inspection, which operators also need on a partitioned node.
func isDiagnostic(path string) bool {
	return path == "/admin/v1/cluster" || path == deploy.RunbookPath || strings.HasPrefix(path, "/v3") || strings.HasPrefix(path, "/console")
}

// serveProfiles adds Go's profiling endpoints. They reveal call stacks, but neither memory contents nor the command line.
func serveProfiles(mux *http.ServeMux) {
	mux.HandleFunc("GET /debug/pprof/", pprof.Index)
	mux.HandleFunc("GET /debug/pprof/profile", pprof.Profile)
	mux.HandleFunc("GET /debug/pprof/trace", pprof.Trace)
}
