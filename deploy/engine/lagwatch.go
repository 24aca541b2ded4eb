package engine

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"dms/deploy/engine/internal/natspriv"
	"dms/tenancy/base/tick"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
)

// A leader puts concurrent proposals into one log entry, but a follower syncs each entry separately from an unbounded inbox,
// and responds to no vote request until that is empty. A quorum needs only the faster follower, so nothing slows the leader down for the
// other one. Source: nats-server v2.15.4, server/raft.go, runAsLeader and processAppendEntries.

const (
	// lagSweepEvery is how often a server looks at the followers of the recently written Raft groups that it leads.
	lagSweepEvery = 250 * time.Millisecond
	// lagPollEvery is how often it looks again while a follower lacks entries.
	lagPollEvery = 100 * time.Millisecond
	// manyLagWatches is the number of Raft groups that are polled at that rate. More are polled proportionally less often.
	manyLagWatches = 200
	// maxFollowerSilence is how long after its last response a follower counts as live, as it does in nats-server.
	maxFollowerSilence = 3 * time.Second
)

// lagWatch measures the lag of followers, and has all nodes coalesce their writes to a stream whose follower falls behind.
type lagWatch struct {
	member  *Server
	conn    *nats.Conn
	names   streamNames
	polled  atomic.Int64 // number of Raft groups that are being polled
	running sync.Map     // set of the Raft groups that a goroutine is looking at
	asked   sync.Map     // set of the Raft groups for which a leader's request about this server's position is being handled
}

func (m *Server) watchLag(ctx context.Context, system *nats.Conn) error {
	w := &lagWatch{member: m, conn: system}
	w.names.list = func() ([]replica, error) { return m.replicas(server.JSzOptions{Accounts: true, RaftGroups: true}) }
	if err := w.serveRequests(); err != nil {
		return err
	}
	swept := time.Now()
	for range tick.Every(ctx, lagSweepEvery) {
		now := time.Now()
		for _, node := range m.nodes.Led() {
			if natspriv.LastAppend(node, now).Before(swept.Add(-lagSweepEvery)) {
				continue
			}
			if _, busy := w.running.LoadOrStore(node.Group(), nil); !busy {
				go func() { // ends with the server; waits for the Raft node's lock, which is held during each fsync
					defer w.running.Delete(node.Group())
					w.watch(ctx, node)
				}()
			}
		}
		swept = now
	}
	return nil
}

// watch polls one Raft group until its followers are current, or this server no longer leads it.
func (w *lagWatch) watch(ctx context.Context, node server.RaftNode) {
	var c lagControl
	index, positions := followerPositions(node)
	if c.observe(time.Now(), index, positions); c.settled() {
		w.names.find(node.Group(), false) // the name should be known before a follower lags
		return
	}
	w.polled.Add(1)
	defer w.polled.Add(-1)
	defer w.member.lags.Delete(node.Group())
	for announced := false; !c.settled() && node.Leader(); {
		w.member.lags.Store(node.Group(), lagsOf(&c))
		if !tick.Sleep(ctx, lagPollEvery*time.Duration(1+w.polled.Load()/manyLagWatches)+time.Duration(w.member.delay.Load())) {
			return
		}
		before := index
		if index, positions = followerPositions(node); index > before {
			w.askCatchingUp(ctx, node.Group(), positions)
		}
		if c.observe(time.Now(), index, positions) && (announced || c.period > 0) {
			w.announce(node.Group(), c.period)
			announced = c.period > 0
		}
	}
}

// followerPositions returns the last index of a leader's log, and the positions of its live followers.
func followerPositions(node server.RaftNode) (index uint64, positions map[string]followerPosition) {
	peers, now := node.Peers(), time.Now()
	index, commit, _ := node.Progress()
	positions = make(map[string]followerPosition, len(peers))
	for _, p := range peers {
		if p.ID != node.ID() && now.Sub(p.Last) < maxFollowerSilence {
			positions[p.ID] = followerPosition{stored: commit - min(commit, p.Lag), catchingUp: p.Lag > 0 && !node.IsFollowerCaughtUp(p.ID)}
		}
	}
	return index, positions
}

type measuredLag struct {
	age    time.Duration
	behind bool
}

func lagsOf(c *lagControl) map[string]measuredLag {
	all := make(map[string]measuredLag, len(c.followers))
	for id, f := range c.followers {
		all[id] = measuredLag{f.age, f.behind()}
	}
	return all
}

// FollowerLag describes a follower of a Raft group that this server leads. lag is the age of the oldest log entry that the
// follower lacks, to about 0.3 s. A follower that is catching up does not count towards a quorum. peer is its PeerID.
func (m *Server) FollowerLag(group, peer string) (lag time.Duration, catchingUp bool) {
	if all, ok := m.lags.Load(group); ok {
		lag = all.(map[string]measuredLag)[peer].age
	}
	node := m.nodes.Of(group)
	return lag, node != nil && !node.IsFollowerCaughtUp(peer)
}
