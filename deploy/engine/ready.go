package engine

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/nats-io/nats-server/v2/server"
)

// Ready waits until the cluster has a leader and the member's replicas are up to date. It checks
// all that the member stores, so call it at the start and not for each request.
func (m *Member) Ready(ctx context.Context) error { return m.await(ctx, m.healthy) }

// ReadyToServe is Ready, but after some time it does not wait for streams that nobody leads. Their other replicas may be gone for
// days, and the member can serve all others.
func (m *Member) ReadyToServe(ctx context.Context, patience time.Duration) error {
	due := time.Now().Add(patience)
	return m.await(ctx, func() error {
		err := m.healthy()
		if err == nil || time.Now().Before(due) {
			return err
		}
		due = time.Now().Add(lookEvery)
		unled, err := m.healthyWhereLed()
		if err == nil && unled > 0 {
			m.log.LogAttrs(ctx, slog.LevelWarn, "serving requests although some streams have no leader", slog.Int("streams", unled))
		}
		return err
	})
}

// Joined waits until the member takes part in the cluster. Its replicas may still be behind.
func (m *Member) Joined(ctx context.Context) error { return m.await(ctx, m.joined) }

// slowestPoll is the longest pause of await.
const slowestPoll = 250 * time.Millisecond

// await leaves nine tenths of the time to the replicas that it waits for: a look may go through all of them.
func (m *Member) await(ctx context.Context, condition func() error) error {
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
		select {
		case <-ctx.Done():
			return fmt.Errorf("member %s is not ready: %w: %w", m.opts.Name, context.Cause(ctx), last)
		case <-time.After(min(max(pollEvery, 9*time.Since(begin)), slowestPoll)):
		}
	}
}

func (m *Member) joined() error {
	// This comes first, because other functions of a server without storage panic.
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

// enoughJoined waits until so many members have joined once that three replicas have room. Two members
// of a new cluster can elect a leader without the third. Members that are down count as joined. More
// may be configured than have ever run, while a cluster grows.
func (m *Member) enoughJoined() error {
	info, err := m.server.Jsz(nil)
	if err != nil {
		return fmt.Errorf("read storage state: %w", err)
	}
	if info.Meta == nil || info.Meta.Size < replicas {
		return errors.New("cluster: fewer than three members have joined")
	}
	return nil
}

func (m *Member) healthy() error {
	if err := m.joined(); err != nil {
		return err
	}
	if h := m.server.Healthz(nil); h.Status != "ok" {
		return fmt.Errorf("replicas: %s", h.Error)
	}
	return nil
}

// healthyWhereLed is healthy for the streams that have a leader. It returns how many have none.
func (m *Member) healthyWhereLed() (int, error) {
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
	unled := make(map[[2]string]bool)
	for _, r := range all {
		if r.Cluster.Leader == "" {
			unled[[2]string{r.account, r.Name}] = true
		}
	}
	for _, e := range h.Errors {
		if !unled[[2]string{e.Account, e.Stream}] {
			return 0, fmt.Errorf("replicas: %s", e.Error)
		}
	}
	return len(unled), nil
}

// Serving returns why nothing can be stored through the member now, or nil. It is cheap. During an
// election, which takes 4 to 9 s, there is no leader.
func (m *Member) Serving() error {
	if err := m.failure(); err != nil {
		return err
	}
	if err := m.storage(); err != nil {
		return err
	}
	if m.silent.Load() {
		return errors.New("storage: not responding")
	}
	if len(m.routes()) == 0 { // the server itself goes on to believe in its leader for up to 10 s
		return fmt.Errorf("cluster: %w", ErrAlone)
	}
	if h := m.server.Healthz(&server.HealthzOptions{JSMetaOnly: true}); h.Status != "ok" {
		return fmt.Errorf("cluster: %s", h.Error)
	}
	return nil
}
