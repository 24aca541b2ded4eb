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

// Ready waits until the cluster has a metadata leader and the local replicas are current. It is too slow to call per request.
func (m *Server) Ready(ctx context.Context) error { return m.await(ctx, m.healthy) }

// strandedAfter limits the wait for a leaderless stream whose election may need a server that is down, possibly for days.
const strandedAfter = turnFor

// ReadyToServe is Ready, and also waits until no leader reports that this server is behind. After patience, it ignores leaderless streams
// and lagging logs, because a slow disk may never catch up. It always waits for replicas that are copying messages.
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

const maxPollInterval = 250 * time.Millisecond

// await polls condition until it returns nil, the server fails or ctx ends. A check may visit every replica, so pauses grow with it.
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

// enoughJoined fails until three servers have joined, including those that are down: two of a new cluster can elect a leader, but cannot
// place a stream. The configured size is not used, because a growing cluster lists servers that have never run.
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
// Source: nats-server v2.15.4, server/jetstream_cluster.go, isStreamHealthy and isConsumerHealthy.
const laggingLog = "group node unhealthy"

// healthyWhereLed checks the replicas whose streams have a leader, and returns how many streams it left out. mayLag accepts those that only
// lack log entries. onlyStranded also checks the leaderless streams whose servers are all connected.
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

// Serving returns why the server cannot accept writes, or nil. It is cheap. It also fails during the election of a metadata leader.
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
