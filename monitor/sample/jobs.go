package sample

import (
	"time"

	"dms/mapping/domain"
)

// A consumer that hangs looks like one that works on a long job, until the visibility timeout ends. Only the group's past tells them apart.

const (
	// minPatience is how long any consumer may hold a message before it counts as hung.
	minPatience = 3 * time.Minute
	// jobMemory is how long a job's duration counts. It then halves, so that one exception does not hide hung consumers forever.
	jobMemory = 8 * 24 * time.Hour
)

// jobTrack learns how long a group's consumers hold a message before they acknowledge it.
type jobTrack struct {
	longest   time.Duration // 0 unless a job has lasted longer than the threshold
	seenAt    time.Time     // when a job last took at least half as long
	settledAt time.Time     // of the latest sample with a settlement
	activeAt  time.Time     // when a consumer last polled, settled a message or changed a visibility timeout
}

func (j *jobTrack) resume(at time.Time, r Row) {
	seconds, _ := r.Value(LongestJob)
	stuckFor, _ := r.Value(StuckFor)
	*j = jobTrack{longest: time.Duration(seconds) * time.Second, seenAt: at, settledAt: at, activeAt: at.Add(-time.Duration(stuckFor) * time.Second)}
}

// advance records the consumers' activity since the previous sample. It learns from that sample's oldest delivery, if that has been acknowledged.
func (j *jobTrack) advance(at time.Time, before, now domain.GroupStats, passed Counts, settled bool, threshold time.Duration) {
	if at.Sub(j.seenAt) >= jobMemory {
		j.longest, j.seenAt = j.longest/2, at
	}
	if settled || isPolled(now, passed) || j.activeAt.IsZero() {
		j.activeAt = at
	} else if now.ExtendedAt.After(j.activeAt) {
		j.activeAt = now.ExtendedAt
	}
	if !settled {
		return
	}
	j.settledAt = at
	if took := at.Sub(before.HeldSince); oldestWasAcknowledged(before, now) && took >= max(threshold, j.longest/2) {
		j.longest, j.seenAt = max(j.longest, took), at
	}
}

// oldestWasAcknowledged reports whether the oldest delivery has ended between two samples, in which no message has failed or been removed.
func oldestWasAcknowledged(before, now domain.GroupStats) bool {
	ended := !before.HeldSince.IsZero() && !now.HeldSince.Equal(before.HeldSince)
	removed := func(o domain.OutcomeTotals) int64 { return o.Skipped + o.Expired + o.DeadLettered }
	return ended && !now.LastFailure.After(before.LastFailure) && removed(now.Outcomes) <= removed(before.Outcomes)
}

func (j *jobTrack) patience() time.Duration { return 2 * j.longest }

// isWorking reports whether the group's consumers are busy with jobs of their usual length, and so need not settle anything yet.
func (j *jobTrack) isWorking(at time.Time, g domain.GroupStats) bool {
	return !g.HeldSince.IsZero() && at.Sub(g.HeldSince) < j.patience() && !g.LastFailure.After(j.settledAt)
}

// hungSince returns since when a consumer has held a message for much longer than the group's jobs take, or zero.
//
// SQS clients also change a visibility timeout to delay a retry, and then go on polling. Such a message therefore counts only while
// all consumers of the group are silent.
func (j *jobTrack) hungSince(at time.Time, g domain.GroupStats) time.Time {
	if g.HeldSince.IsZero() || g.HasTarget || g.DeadQueue || g.Paused {
		return time.Time{}
	}
	limit := max(minPatience, j.patience())
	switch {
	case !g.UnattendedSince.IsZero() && at.Sub(g.UnattendedSince) >= limit:
		return g.UnattendedSince
	case at.Sub(g.HeldSince) >= limit && at.Sub(j.activeAt) >= limit:
		return j.activeAt
	}
	return time.Time{}
}
