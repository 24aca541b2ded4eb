package node

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/pprof"

	"dms/deploy/node/servers"
	"dms/facade"
	"dms/facade/middleware"
	"dms/monitor"
	"dms/tenancy/base/ratelimit"
)

// listener is a running HTTP server.
type listener struct {
	socket net.Listener
	server *http.Server
	tls    *listenerTLS // nil means plain HTTP
	url    string
}

func listenAdmin(ctx context.Context, env *environment, status *status, telemetry *monitor.Telemetry) (*listener, error) {
	var lc net.ListenConfig
	socket, err := lc.Listen(ctx, "tcp", env.config.Admin.Listen)
	if err != nil {
		return nil, fmt.Errorf("admin.listen: %w", err)
	}
	handler := adminHandler(status, telemetry, env.config.Admin.Pprof)
	l := &listener{socket: socket, server: facade.NewServer(handler, env.log), url: env.url(socket.Addr().String(), false)}
	l.serve(env, "admin listener")
	return l, nil
}

func listenAPI(ctx context.Context, env *environment, status *status) (_ *listener, err error) {
	c := env.config
	var certificates *listenerTLS
	if c.API.TLSCertFile != "" {
		certificates, err = newListenerTLS(c.API, env.log)
		if err != nil {
			return nil, err
		}
	}
	var lc net.ListenConfig
	socket, err := lc.Listen(ctx, "tcp", c.API.Listen)
	if err != nil {
		return nil, fmt.Errorf("api.listen: %w", err)
	}
	socket = ratelimit.Listen(socket, c.Limits.ConnectionsPerSource, c.API.TrustedProxies)
	server := facade.NewServer(http.HandlerFunc(status.serveAPI), env.log)
	middleware.LimitAnonymousConnections(server, int64(servers.MemoryBudget(c)))
	socket = facade.KeepIdle(server, socket, c.API.KeepIdle)
	if certificates != nil {
		server.TLSConfig = certificates.config()
	}
	l := &listener{socket: socket, server: server, tls: certificates, url: env.url(socket.Addr().String(), certificates != nil)}
	l.serve(env, "api listener")
	return l, nil
}

// url returns the base URL of a listener's address.
func (v variant) url(address string, tls bool) string {
	if tls {
		return "https://" + address
	}
	return "http://" + v.urlHost(address)
}

// serve runs the server in the background. If it exits unexpectedly, the node fails.
func (l *listener) serve(env *environment, name string) {
	env.background.Go(func(ctx context.Context) {
		var err error
		if l.tls != nil {
			err = l.server.ServeTLS(l.socket, "", "")
		} else {
			err = l.server.Serve(l.socket)
		}
		if !errors.Is(err, http.ErrServerClosed) && ctx.Err() == nil {
			env.state.fail(fmt.Errorf("%s: %w", name, err))
		}
	})
}

// close closes the server and its connections. It also closes the socket, because the server may not have started serving it.
func (l *listener) close(context.Context) error {
	err := l.server.Close()
	socketErr := l.socket.Close()
	if socketErr != nil && !errors.Is(socketErr, net.ErrClosed) {
		err = errors.Join(err, socketErr)
	}
	return err
}

// adminHandler serves health checks, metrics and optional profiles. It is unauthenticated, so it must serve nothing else.
func adminHandler(status *status, telemetry *monitor.Telemetry, profiles bool) http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /livez", func(w http.ResponseWriter, _ *http.Request) { writeText(w, http.StatusOK, "ok") })
	mux.HandleFunc("GET /readyz", status.serveReady)
	mux.HandleFunc("GET /metrics", func(w http.ResponseWriter, r *http.Request) { telemetry.Handler().ServeHTTP(w, r) })
	if profiles {
		serveProfiles(mux)
	}
	return mux
}

func writeText(w http.ResponseWriter, status int, text string) {
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	w.Header().Set("Cache-Control", "no-store")
	w.WriteHeader(status)
	_, _ = io.WriteString(w, text+"\n")
}

// serveProfiles adds Go's profiling endpoints. They reveal call stacks, but neither memory contents nor the command line.
func serveProfiles(mux *http.ServeMux) {
	mux.HandleFunc("GET /debug/pprof/", pprof.Index)
	mux.HandleFunc("GET /debug/pprof/profile", pprof.Profile)
	mux.HandleFunc("GET /debug/pprof/trace", pprof.Trace)
}
