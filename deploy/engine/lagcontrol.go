package engine

import (
	"context"
	"encoding/json"
	"slices"
	"strconv"
	"time"

	"github.com/nats-io/nats.go"
)

const (
	// A follower lags if it lacks minLagEntries, the oldest of them for coalesceAbove. Fewer entries are the writes in progress.
	minLagEntries = 3
	coalesceAbove = 200 * time.Millisecond
	// maxCoalescePeriod is the longest delay that gathering adds to a write. All periods are this one, halved several times,
	// so that the release times of a longer period are among those of a shorter one.
	maxCoalescePeriod = 200 * time.Millisecond
	minCoalescePeriod = maxCoalescePeriod / 128
	// entriesPerPeriod is how many entries a follower should be able to store in a period. One release makes two or three.
	entriesPerPeriod = 4
	// minDecisionWindow is the shortest time over which the rates of leader and follower are compared.
	minDecisionWindow = 200 * time.Millisecond
	// relaxEvery is how often the period is halved while no follower needs it.
	relaxEvery = time.Second
	// A follower whose backlog has not shrunk by minGain of work within coalescePatience is ignored for ignoreFor, or until it has caught up.
	coalescePatience = 10 * time.Second
	minGain          = time.Second
	ignoreFor        = 5 * time.Minute
	// maxLogMarks limits the marks of one log. Beyond it, every second mark is dropped.
	maxLogMarks = 1024
)

// followerPosition is a leader's view of a follower that responds.
type followerPosition struct {
	stored     uint64 // index of its last log entry
	catchingUp bool   // it fetches missed entries, and does not count towards a quorum
}

type logMark struct {
	at    time.Time
	index uint64
}

// followerLag is the state of one follower in a lagControl.
type followerLag struct {
	followerPosition
	backlog uint64        // entries that it lacks
	age     time.Duration // of the oldest of them

	storedAtWindow uint64
	waitedSince    time.Time // start of the current coalescePatience; zero unless writes are gathered for this follower
	waitedBacklog  uint64    // backlog at that time
	ignoredUntil   time.Time
}

func (f *followerLag) lagging() bool { return f.backlog >= minLagEntries && f.age >= coalesceAbove }

// behind reports whether the follower would delay a failover.
func (f *followerLag) behind() bool { return f.lagging() || f.catchingUp && f.backlog > 0 }

// lagControl measures the lag of one group's followers, and chooses the period at which nodes release their writes. It does no I/O.
type lagControl struct {
	followers map[string]*followerLag // by Raft ID
	period    time.Duration           // 0 unless writes are gathered

	marks     []logMark
	window    logMark       // start of the current decision window
	needed    time.Time     // when a follower last needed the period, or it was last halved
	entryTime time.Duration // the follower's time per entry when the period was last raised
}

// observe takes the leader's last index and the followers that respond. It reports whether a decision window has ended.
func (c *lagControl) observe(now time.Time, index uint64, positions map[string]followerPosition) (decided bool) {
	if len(c.marks) == 0 || c.marks[len(c.marks)-1].index < index {
		c.marks = append(c.marks, logMark{now, index})
	}
	followers, slowest := make(map[string]*followerLag, len(positions)), index
	for id, p := range positions {
		f := c.followers[id]
		if f == nil {
			f = &followerLag{storedAtWindow: p.stored}
		}
		if p.catchingUp { // the leader's own value does not advance during a catch-up, and the follower is not always queried
			p.stored = max(p.stored, f.stored)
		}
		f.followerPosition, f.backlog, f.age = p, index-min(index, p.stored), 0
		if i := c.firstMarkAfter(p.stored); i < len(c.marks) {
			f.age = now.Sub(c.marks[i].at)
		}
		followers[id], slowest = f, min(slowest, p.stored)
	}
	c.followers = followers
	c.dropMarks(slowest)
	if c.window.at.IsZero() {
		c.window = logMark{now, index}
	}
	if now.Sub(c.window.at) < max(minDecisionWindow, 2*c.period) {
		return false
	}
	c.decide(now, now.Sub(c.window.at), index-min(index, c.window.index))
	c.window = logMark{now, index}
	return true
}

func (c *lagControl) firstMarkAfter(index uint64) int {
	if i := slices.IndexFunc(c.marks, func(m logMark) bool { return m.index > index }); i >= 0 {
		return i
	}
	return len(c.marks)
}

// dropMarks removes the marks up to an index that all followers have, and thins out the others if there are too many.
func (c *lagControl) dropMarks(stored uint64) {
	c.marks = c.marks[c.firstMarkAfter(stored):]
	if len(c.marks) > maxLogMarks {
		for i := range len(c.marks) / 2 {
			c.marks[i] = c.marks[2*i]
		}
		c.marks = c.marks[:len(c.marks)/2]
	}
}

// decide sets the period at the end of a window in which the leader appended some entries.
func (c *lagControl) decide(now time.Time, window time.Duration, appended uint64) {
	raised := c.period
	for _, f := range c.followers {
		done := f.stored - min(f.stored, f.storedAtWindow)
		f.storedAtWindow = f.stored
		// Gathering cannot help a follower that has stopped, or that needs more than the longest period for one entry.
		if !c.waitsFor(f, now) || done < 2 || window/time.Duration(done) >= maxCoalescePeriod {
			continue
		}
		c.needed = now
		// The last round of a catch-up succeeds only if no entry is appended during it.
		gaining, lastRounds := done >= 2*appended, f.catchingUp && !f.lagging()
		if appended > 0 && (!gaining || lastRounds) {
			c.entryTime = window / time.Duration(done)
			raised = max(raised, coalescePeriodFor(max(2*c.period, entriesPerPeriod*c.entryTime)))
		}
	}
	if c.period = raised; c.period > 0 && now.Sub(c.needed) >= relaxEvery {
		if c.period, c.needed = c.period/2, now; c.period < max(c.entryTime, minCoalescePeriod) {
			c.period = 0
		}
	}
}

// waitsFor reports whether writes may be delayed for a follower. It gives up on one that does not gain on the leader.
func (c *lagControl) waitsFor(f *followerLag, now time.Time) bool {
	gained := time.Duration(f.waitedBacklog-min(f.waitedBacklog, f.backlog)) * c.entryTime
	switch {
	case !f.behind():
		f.waitedSince, f.ignoredUntil = time.Time{}, time.Time{}
		return false
	case now.Before(f.ignoredUntil):
		return false
	case f.waitedSince.IsZero() && c.period == 0:
	case f.waitedSince.IsZero(), now.Sub(f.waitedSince) >= coalescePatience && gained >= minGain:
		f.waitedSince, f.waitedBacklog = now, f.backlog
	case now.Sub(f.waitedSince) >= coalescePatience:
		f.waitedSince, f.ignoredUntil = time.Time{}, now.Add(ignoreFor)
		return false
	}
	return true
}

// settled reports whether there is nothing to measure or control.
func (c *lagControl) settled() bool {
	for _, f := range c.followers {
		if f.backlog >= minLagEntries || f.behind() {
			return false
		}
	}
	return c.period == 0
}

// coalescePeriodFor returns the shortest period that lasts at least d, or else the longest period.
func coalescePeriodFor(d time.Duration) time.Duration {
	period := minCoalescePeriod
	for period < min(d, maxCoalescePeriod) {
		period *= 2
	}
	return period
}

// The messages about lagging followers, all in the system account.
const (
	// coalesceSubject carries a coalesceNotice from a stream's leader to all nodes.
	coalesceSubject = "dms.lag.gather"
	// positionPrefix is followed by a follower's Raft ID. The request is a Raft group, and the response its last index.
	positionPrefix = "dms.lag.position."
	// behindSubject asks all servers in how many Raft groups one of them is behind. The request is its Raft ID.
	behindSubject = "dms.lag.behind"

	lagResponseTimeout = 300 * time.Millisecond
)

type coalesceNotice struct {
	Account string        `json:"account"` // its name
	Stream  string        `json:"stream"`
	Period  time.Duration `json:"period"`
}

// OnCoalesce calls f when the leader of a stream asks all nodes to release their writes to it only once per period. The leader
// repeats that about twice a second, and ends it with a period of 0. system is a connection to the system account.
func OnCoalesce(system *nats.Conn, f func(account, stream string, period time.Duration)) (stop func(), err error) {
	sub, err := system.Subscribe(coalesceSubject, func(m *nats.Msg) {
		var n coalesceNotice
		if json.Unmarshal(m.Data, &n) == nil {
			f(n.Account, n.Stream, min(n.Period, maxCoalescePeriod))
		}
	})
	if err != nil {
		return nil, err
	}
	return func() { _ = sub.Unsubscribe() }, nil // which fails only when the connection is gone
}

func (w *lagWatch) announce(group string, period time.Duration) {
	if name, ok := w.names.find(group, true); ok {
		notice, _ := json.Marshal(coalesceNotice{name.account, name.stream, period}) // strings and a number cannot fail
		_ = w.conn.Publish(coalesceSubject, notice)                                  // the next decision repeats a lost notice
	}
}

// serveRequests responds to the other servers until the connection closes. They time out if a response is lost.
func (w *lagWatch) serveRequests() error {
	self := w.member.server.Node()
	_, err := w.conn.Subscribe(positionPrefix+self, func(m *nats.Msg) {
		group := string(m.Data)
		node := w.member.nodes.Of(group)
		if node == nil {
			return
		}
		if _, busy := w.asked.LoadOrStore(group, nil); !busy {
			go func() { // ends with the server; waits for the Raft node's lock
				index, _, _ := node.Progress()
				w.asked.Delete(group)
				_ = m.Respond(strconv.AppendUint(nil, index, 10))
			}()
		}
	})
	if err != nil {
		return err
	}
	_, err = w.conn.Subscribe(behindSubject, func(m *nats.Msg) {
		peer := string(m.Data)
		if peer == self {
			return
		}
		var groups int64
		for _, all := range w.member.lags.Range {
			if all.(map[string]measuredLag)[peer].behind {
				groups++
			}
		}
		_ = m.Respond(strconv.AppendInt(nil, groups, 10))
	})
	return err
}

// askCatchingUp updates the positions of the followers that are catching up, because nats-server does not track them then.
func (w *lagWatch) askCatchingUp(ctx context.Context, group string, positions map[string]followerPosition) {
	ctx, cancel := context.WithTimeout(ctx, lagResponseTimeout)
	defer cancel()
	for id, p := range positions {
		if !p.catchingUp {
			continue
		}
		if m, err := w.conn.RequestWithContext(ctx, positionPrefix+id, []byte(group)); err == nil {
			stored, _ := strconv.ParseUint(string(m.Data), 10, 64)
			positions[id] = followerPosition{max(p.stored, stored), true}
		}
	}
}

// countBehind returns the number of Raft groups whose leaders report that this server is behind.
func (m *Server) countBehind(ctx context.Context, system *nats.Conn) (behind int, err error) {
	responses, err := system.SubscribeSync(system.NewInbox())
	if err != nil {
		return 0, err
	}
	defer responses.Unsubscribe() //nolint:errcheck // it fails only when the connection is gone
	if err := system.PublishRequest(behindSubject, responses.Subject, []byte(m.server.Node())); err != nil {
		return 0, err
	}
	ctx, cancel := context.WithTimeout(ctx, lagResponseTimeout)
	defer cancel()
	for range m.server.NumRemotes() {
		response, err := responses.NextMsgWithContext(ctx)
		if err != nil {
			break // a server is slow, or has just stopped
		}
		groups, _ := strconv.Atoi(string(response.Data))
		behind += groups
	}
	return behind, nil
}
