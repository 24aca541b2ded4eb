package node

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"

	"dms/deploy/node/servers"
	"dms/facade"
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
	facade.LimitAnonymousConnections(n.apiServer, int64(servers.MemoryBudget(n.config)))
	n.api = facade.KeepIdle(n.apiServer, n.api, n.config.API.KeepIdle)
	if n.tls != nil {
		n.apiServer.TLSConfig = n.tls.config()
	}
	return n.serve("api listener", n.apiServer, n.api), nil
}

// serve runs an HTTP server in the background, and returns its stop function. If the server exits unexpectedly, the
// node fails.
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
	return closeServer(s, l)
}

// closeServer returns a function that closes s and its listener, even if s has not started serving.
func closeServer(s *http.Server, l net.Listener) stop {
	return func(context.Context) error {
		err := s.Close()
		if closing := l.Close(); closing != nil && !errors.Is(closing, net.ErrClosed) {
			err = errors.Join(err, closing)
		}
		return err
	}
}
