package sample

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"dms/mapping/domain"
	"dms/tenancy"
)

const Window = time.Minute // for which rates are computed

// Tracker creates the samples of one project. It is not safe for concurrent use.
type Tracker struct {
	project   tenancy.ProjectID
	tracks    map[Key]*track
	threshold time.Duration
}

type track struct {
	totals Counts
	// of a group
	settled, skipped, deadEver int64
	settledInGap               int64 // since the last sample with its metrics
	stuckFor                   int64 // seconds, in that sample
	seen                       bool
	before                     domain.GroupStats
	first, last                uint64    // sequences of the queue at the last sample
	settles                    time.Time // when the group settled something last, or could not be expected to
	points                     []point
	state                      stateTrack
	outcomes                   outcomeTrack
	jobs                       jobTrack
}

type point struct {
	at        time.Time
	totals    Counts
	available int64
	produced  uint64
	left      int64 // messages with an outcome,
	counted   bool  // if the coordinator has reported them
}

func NewTracker(project tenancy.ProjectID) *Tracker {
	return &Tracker{project: project, tracks: make(map[Key]*track), threshold: Window}
}

// SetInterval adapts the threshold of group states to the sampling interval.
func (t *Tracker) SetInterval(every time.Duration) { t.threshold = Threshold(every) }

// Resume continues with the totals of an earlier sample, which may be of another node.
func (t *Tracker) Resume(f Frame) {
	total := func(r Row, place int) int64 {
		v, _ := r.Value(place)
		return v
	}
	for _, r := range f.Rows {
		k := t.track(r.Key)
		if r.Level() == Queue {
			k.totals.Bytes = uint64(total(r, SentBytes))
			continue
		}
		k.totals.Delivered = uint64(total(r, DeliveredMessages))
		k.totals.Failed = uint64(total(r, FailedMessages))
		k.settled, k.skipped, k.deadEver = total(r, ConsumedMessages), total(r, SkippedMessages), total(r, DeadEver)
		k.stuckFor = total(r, StuckFor)
		k.settles = f.At.Add(-time.Duration(k.stuckFor) * time.Second)
		k.state.resume(f.At, r)
		k.outcomes.resume(f.At, r)
		k.jobs.resume(f.At, r)
	}
}

func (t *Tracker) track(k Key) *track {
	at := t.tracks[k]
	if at == nil {
		at = &track{}
		t.tracks[k] = at
	}
	return at
}

// Advance returns a new sample. passed has the counts since the last one.
func (t *Tracker) Advance(at time.Time, queues []domain.QueueStats, passed map[SeriesKey]Counts) Frame {
	f := Frame{Project: t.project, At: at, Partial: make(map[domain.QueueID]bool)}
	f.Rows = slices.Grow(f.Rows, len(t.tracks))
	sampled := make(map[Key]bool, len(t.tracks))
	for _, q := range queues {
		key := Key{Queue: q.Ref.Queue}
		if q.Unknown {
			f.Partial[key.Queue] = true
			continue
		}
		if !q.Missing {
			sampled[key] = true
			f.Rows = append(f.Rows, t.queue(at, key, q, passed[SeriesKey{t.project, key.Queue, ""}]))
		}
		if !q.Complete {
			f.Partial[key.Queue] = true
		}
		for _, g := range q.Groups {
			key := Key{key.Queue, g.ID}
			sampled[key] = true
			f.Rows = append(f.Rows, t.group(at, key, q, g, passed[SeriesKey{t.project, key.Queue, g.ID}]))
		}
	}
	maps.DeleteFunc(t.tracks, func(key Key, _ *track) bool { return !sampled[key] && !f.Partial[key.Queue] })
	if len(f.Partial) > 0 {
		f.Carried = t.carry(passed, func(key Key) bool { return f.Partial[key.Queue] && !sampled[key] })
	}
	return f
}

func (t *Tracker) queue(at time.Time, key Key, q domain.QueueStats, passed Counts) Row {
	k := t.track(key)
	k.totals = k.totals.plus(passed)
	then, now := k.point(point{at: at, totals: k.totals, produced: q.Last})
	v := k.values(Queue)
	v[QueuedMessages], v[StoredBytes], v[ProducedMessages] = q.Messages, q.Bytes, int64(q.Last)
	v[ScheduledMessages], v[MaxBytes] = q.Scheduled, cmp.Or(q.MaxBytes, Missing)
	v[MessageSize], v[RequestCount] = int64(now.totals.Bytes-then.totals.Bytes), int64(now.totals.Requests-then.totals.Requests)
	return Row{Key: key, QueueName: q.Name, Values: v}
}

func (t *Tracker) group(at time.Time, key Key, q domain.QueueStats, g domain.GroupStats, passed Counts) Row {
	k, queueName := t.track(key), q.Name
	if g.SharedTopic != nil {
		q, passed = *g.SharedTopic, k.passedElsewhere(g)
	}
	k.totals = k.totals.plus(passed)
	before, acknowledged := k.settled, k.settledInGap+int64(passed.Settled)
	k.settledInGap = 0
	if k.seen {
		created := max(g.DeadMade-k.before.DeadMade, 0)
		settled := acknowledged + created
		k.deadEver += created
		if g.DeadQueue {
			k.deadEver += int64(q.Last - min(k.last, q.Last))
		}
		k.settled += settled
		if k.mayHaveExpired(at, q) {
			k.skipped += k.expired(q, g, settled)
		}
	} else {
		// If there was a sample before, another node has taken it. Only the counts since then are known.
		k.settled += acknowledged
		k.deadEver = max(k.deadEver, g.DeadMade)
	}
	k.jobs.advance(at, k.before, g, passed, k.settled > before, t.threshold)
	if k.settles.IsZero() || k.settled > before || !k.expectsProgress(at, g, t.threshold) {
		k.settles = at
	}
	if since := k.jobs.hungSince(at, g); !since.IsZero() && since.Before(k.settles) {
		k.settles = since
	}
	k.seen, k.before, k.first, k.last = true, g, q.First, q.Last
	k.outcomes.advance(at, g.Created, g.Outcomes)
	then, now := k.point(point{at: at, totals: k.totals, available: g.Available, produced: q.Last, left: k.outcomes.left(), counted: g.Outcomes.Known})

	v := k.values(Group)
	setRates(v, then, now)
	v[AvailableMessages], v[InFlightMessages] = g.Available, g.Outstanding
	v[DeadAvailable] = g.DeadWaiting
	k.stuckFor = int64(max(at.Sub(k.settles), 0) / time.Second)
	v[StuckFor], v[FailingMessages] = k.stuckFor, g.Failing.Count
	v[ReadyMessages], v[DelayedMessages], v[BlockedKeys] = g.Ready(), g.Delayed+q.Scheduled, g.BlockedKeys
	v[Paused], v[Throttled], v[Suspended] = flag(g.Paused), flag(g.Throttled != ""), flag(g.Suspended)
	k.updateState(at, g, passed, t.threshold, v)
	switch {
	case g.Available == 0:
		v[OldestAge], v[TimeToDrain] = 0, 0
	case !g.Oldest.IsZero():
		v[OldestAge] = int64(max(at.Sub(g.Oldest), 0) / time.Second)
	}
	if span := now.at.Sub(then.at); span > 0 {
		if g.Available > 0 {
			v[TimeToDrain] = drain(g.Available, then.available-now.available, span)
		}
		v[GrowingUnattended] = 0
		if !g.DeadQueue && !g.HasTarget && !g.Paused && g.Throttled == "" && g.Ready() > 0 && now.available > then.available && now.produced > then.produced &&
			now.totals.Delivered == then.totals.Delivered && now.totals.Polls == then.totals.Polls && g.Waiting == 0 {
			v[GrowingUnattended] = 1
		}
	}
	row := Row{Key: key, QueueName: queueName, GroupName: g.Name, Values: v}
	if h := Assess(at, q, g, row); h.Value != "unknown" {
		v[needsAttention] = flag(h.NeedsAttention())
	}
	return row
}

// passedElsewhere derives the counts of a subscription to another project's topic from its outcomes. Its traffic is counted there.
func (k *track) passedElsewhere(g domain.GroupStats) Counts {
	before, now := k.before.Outcomes, g.Outcomes
	if !before.Known || !now.Known {
		return Counts{}
	}
	delivered := uint64(max(now.Acknowledged-before.Acknowledged, 0))
	redirected := max(now.DeadLettered-before.DeadLettered-max(g.DeadMade-k.before.DeadMade, 0), 0)
	others := uint64(max(now.Filtered-before.Filtered+now.Discarded-before.Discarded, 0) + redirected)
	return Counts{Delivered: delivered, Settled: delivered + others}
}

// mayHaveExpired reports whether unsettled messages can have expired since the last sample. A queue
// that removes consumed messages also loses those whose settlement is not counted yet, and those that
// moved to a dead-letter queue, so there the age decides. The age is an estimate, hence the margin.
func (k *track) mayHaveExpired(at time.Time, q domain.QueueStats) bool {
	if q.Keep != domain.KeepUnread {
		return true
	}
	oldest := k.before.Oldest
	if k.before.Available == 0 {
		oldest = k.points[len(k.points)-1].at
	}
	return at.Sub(oldest) >= q.Retention/2
}

// expired counts the group's unsettled messages that expired since the last sample: stored, but neither available nor settled. Counts can
// arrive late, so it is capped at what the queue has lost above the group's floor.
func (k *track) expired(q domain.QueueStats, g domain.GroupStats, settled int64) int64 {
	from := max(k.first, k.before.Floor+1)
	if q.First <= from {
		return 0
	}
	gone := k.before.Available + int64(q.Last-min(k.last, q.Last)) - settled - g.Available
	return min(max(gone, 0), int64(q.First-from))
}

func flag(set bool) int64 {
	if set {
		return 1
	}
	return 0
}

func drain(left, less int64, span time.Duration) int64 {
	if less <= 0 {
		return NeverDrains
	}
	return min(int64(float64(left)*span.Seconds()/float64(less)), NeverDrains)
}

// point adds a point, and returns the one at the begin of the window and the new one.
func (k *track) point(p point) (then, now point) {
	k.points = append(k.points, p)
	for len(k.points) > 2 && p.at.Sub(k.points[1].at) >= Window {
		k.points = k.points[1:]
	}
	return k.points[0], p
}

// values returns those of a row in which only the totals are known.
func (k *track) values(of Level) []int64 {
	if of == Queue {
		v := slices.Repeat([]int64{Missing}, queueMetrics)
		v[SentBytes] = int64(k.totals.Bytes)
		return v
	}
	v := slices.Repeat([]int64{Missing}, groupMetrics)
	v[ConsumedMessages], v[SkippedMessages], v[DeadEver] = k.settled+k.settledInGap, k.skipped, k.deadEver
	v[DeliveredMessages], v[FailedMessages] = int64(k.totals.Delivered), int64(k.totals.Failed)
	v[LongestJob] = int64(k.jobs.longest / time.Second)
	k.outcomes.fill(v)
	return v
}
