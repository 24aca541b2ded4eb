package engine

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"dms/tenancy/base/tick"

	"github.com/nats-io/nats-server/v2/server"
)

// Ready waits until the cluster has a metadata leader and the local replicas are current. It checks every replica, so call
// it at startup and not per request.
func (m *Server) Ready(ctx context.Context) error { return m.await(ctx, m.healthy) }

// strandedAfter is how long ReadyToServe waits for a leaderless stream with a replica on a server that is down. Its election
// may need that server, which can stay down for days.
const strandedAfter = turnFor

// ReadyToServe is like Ready, but also waits until no leader reports that this server is behind. Once patience has elapsed,
// it ignores all leaderless streams, and lagging logs, because a slow disk may never catch up. It always waits for replicas
// that are copying a stream's messages.
func (m *Server) ReadyToServe(ctx context.Context, patience time.Duration) error {
	system, err := m.SystemConn()
	if err != nil {
		return err
	}
	defer system.Close()
	defer m.lagging.Store(0)
	begin := time.Now()
	due := begin.Add(min(patience, strandedAfter))
	return m.await(ctx, func() error {
		if err := m.joined(); err != nil {
			return err
		}
		unhealthy := m.healthy()
		behind, err := m.countBehind(ctx, system)
		m.lagging.Store(int64(behind))
		if err == nil && behind > 0 {
			err = fmt.Errorf("replicas: %d lag behind their leaders", behind)
		}
		if err = cmp.Or(unhealthy, err); err == nil || time.Now().Before(due) {
			return err
		}
		late := time.Since(begin) >= patience
		if !late && (behind > 0 || 1+len(m.routes()) >= len(m.opts.Routes)) {
			return err
		}
		due = time.Now().Add(recheckInterval)
		leaderless, err := m.healthyWhereLed(late, !late)
		if err == nil && leaderless > 0 {
			m.log.LogAttrs(ctx, slog.LevelWarn, "serving requests although some streams have no leader", slog.Int("streams", leaderless))
		}
		if err == nil && behind > 0 {
			m.log.LogAttrs(ctx, slog.LevelWarn, "serving requests although some replicas lag; check the disk", slog.Int("replicas", behind))
		}
		return err
	})
}

// Lagging returns the number of lagging replicas that ReadyToServe is waiting for.
func (m *Server) Lagging() int { return int(m.lagging.Load()) }

// Joined waits until the server has joined the cluster. Its replicas may still lag.
func (m *Server) Joined(ctx context.Context) error { return m.await(ctx, m.joined) }

// maxPollInterval is the longest pause between two readiness checks.
const maxPollInterval = 250 * time.Millisecond

// await polls condition until it returns nil, the server fails or ctx ends. A check may visit every replica, so the pause is
// nine times the duration of the last check, up to maxPollInterval.
func (m *Server) await(ctx context.Context, condition func() error) error {
	for {
		begin := time.Now()
		last := condition()
		if last == nil {
			return nil
		}
		if err := m.failure(); err != nil {
			return err
		}
		if errors.Is(last, ErrStopped) {
			return last
		}
		if !tick.Sleep(ctx, min(max(pollEvery, 9*time.Since(begin)), maxPollInterval)) {
			return fmt.Errorf("member %s is not ready: %w: %w", m.opts.Name, context.Cause(ctx), last)
		}
	}
}

func (m *Server) joined() error {
	// Check storage first, because some nats-server methods panic when JetStream is disabled.
	if err := m.storage(); err != nil {
		return err
	}
	if h := m.server.Healthz(&server.HealthzOptions{JSMetaOnly: true}); h.Status != "ok" {
		return fmt.Errorf("cluster: %s", h.Error)
	}
	if !m.server.JetStreamIsCurrent() {
		return errors.New("cluster: the member is behind its peers")
	}
	return m.enoughJoined()
}

// enoughJoined returns an error until three servers have joined the cluster, because each stream needs three replicas. Two
// servers of a new cluster can elect a leader without the third. Servers that are down still count. The configured size is
// not used, because a growing cluster lists servers that have never run.
func (m *Server) enoughJoined() error {
	info, err := m.server.Jsz(nil)
	if err != nil {
		return fmt.Errorf("read storage state: %w", err)
	}
	if info.Meta == nil || info.Meta.Size < replicas {
		return errors.New("cluster: fewer than three members have joined")
	}
	return nil
}

func (m *Server) healthy() error {
	if err := m.joined(); err != nil {
		return err
	}
	if h := m.server.Healthz(nil); h.Status != "ok" {
		return fmt.Errorf("replicas: %s", h.Error)
	}
	return nil
}

// laggingLog is the end of nats-server's health error for a replica whose only fault is that it lacks Raft log entries.
// Source: nats-server v2.15.3, server/jetstream_cluster.go, isStreamHealthy and isConsumerHealthy.
const laggingLog = "group node unhealthy"

// healthyWhereLed checks the health of the local replicas whose streams have a leader. With mayLag, it accepts those that only
// lack log entries. With onlyStranded, it also checks the leaderless streams whose servers are all connected. It returns the
// number of streams that it has left out.
func (m *Server) healthyWhereLed(mayLag, onlyStranded bool) (int, error) {
	if err := m.joined(); err != nil {
		return 0, err
	}
	h := m.server.Healthz(&server.HealthzOptions{Details: true})
	if h.Error != "" {
		return 0, fmt.Errorf("replicas: %s", h.Error)
	}
	all, err := m.replicas(server.JSzOptions{Accounts: true})
	if err != nil {
		return 0, err
	}
	leaderless := make(map[[2]string]bool)
	routes := m.routes()
	down := func(p *server.PeerInfo) bool {
		return !slices.ContainsFunc(routes, func(r route) bool { return r.name == p.Name })
	}
	for _, r := range all {
		if r.Cluster.Leader == "" && (!onlyStranded || slices.ContainsFunc(r.Cluster.Replicas, down)) {
			leaderless[[2]string{r.account, r.Name}] = true
		}
	}
	for _, e := range h.Errors {
		if !leaderless[[2]string{e.Account, e.Stream}] && (!mayLag || !strings.HasSuffix(e.Error, laggingLog)) {
			return 0, fmt.Errorf("replicas: %s", e.Error)
		}
	}
	return len(leaderless), nil
}

// Serving returns nil if the server can accept writes now, and otherwise the reason. It is cheap. It also fails during the
// election of JetStream's metadata leader, which takes 4 to 9 s.
func (m *Server) Serving() error {
	if err := m.failure(); err != nil {
		return err
	}
	if err := m.storage(); err != nil {
		return err
	}
	if m.unresponsive.Load() {
		return errors.New("storage: not responding")
	}
	if len(m.routes()) == 0 { // nats-server keeps reporting a metadata leader for up to 10 s after losing its peer connections
		return fmt.Errorf("cluster: %w", ErrAlone)
	}
	if h := m.server.Healthz(&server.HealthzOptions{JSMetaOnly: true}); h.Status != "ok" {
		return fmt.Errorf("cluster: %s", h.Error)
	}
	return nil
}
