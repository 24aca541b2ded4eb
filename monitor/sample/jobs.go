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
}

func (j *jobTrack) resume(at time.Time, r Row) {
	seconds, _ := r.Value(LongestJob)
	*j = jobTrack{longest: time.Duration(seconds) * time.Second, seenAt: at, settledAt: at}
}

// advance learns from the oldest delivery of the previous sample, if that has ended and nothing has failed or timed out since.
func (j *jobTrack) advance(at time.Time, before, now domain.GroupStats, settled bool, threshold time.Duration) {
	if at.Sub(j.seenAt) >= jobMemory {
		j.longest, j.seenAt = j.longest/2, at
	}
	if !settled {
		return
	}
	j.settledAt = at
	ended := !before.HeldSince.IsZero() && !now.HeldSince.Equal(before.HeldSince)
	if took := at.Sub(before.HeldSince); ended && !now.LastFailure.After(before.LastFailure) && took >= max(threshold, j.longest/2) {
		j.longest, j.seenAt = max(j.longest, took), at
	}
}

func (j *jobTrack) patience() time.Duration { return 2 * j.longest }

// isWorking reports whether the group's consumers are busy with jobs of their usual length, and so need not settle anything yet.
func (j *jobTrack) isWorking(at time.Time, g domain.GroupStats) bool {
	return !g.HeldSince.IsZero() && at.Sub(g.HeldSince) < j.patience() && !g.LastFailure.After(j.settledAt)
}

// isHung reports whether a consumer has held a message for much longer than the group's jobs take. One that has changed the
// message's visibility timeout is either alive, or has asked for a delay.
func (j *jobTrack) isHung(at time.Time, g domain.GroupStats) bool {
	if g.UnattendedSince.IsZero() || g.HasTarget || g.DeadQueue || g.Paused {
		return false
	}
	return at.Sub(g.UnattendedSince) >= max(minPatience, j.patience())
}
