package engine

import (
	"testing"
	"time"
)

// retryingFollower is a fake follower that immediately repeats an abandoned catch-up request.
type retryingFollower struct {
	raftView
	asked, now time.Time
}

func (a *retryingFollower) view() (raftView, bool) { return a.raftView, true }

func (a *retryingFollower) giveUpCatchup(askedBefore time.Time) bool {
	if !a.asked.Before(askedBefore) {
		return false
	}
	a.asked = a.now
	return true
}

// Every second catch-up request is lost. The follower must still receive the other responses, however slow the leader
// is.
func TestDivergedFollowerRetriesAndToleratesASlowLeader(t *testing.T) {
	for _, answerAfter := range []time.Duration{divergedEvery, 100 * time.Millisecond, 500 * time.Millisecond} {
		a := &retryingFollower{raftView: raftView{last: 20}, now: time.Now()}
		d := divergence{node: a}
		for a.last > 10 {
			lost := a.now
			for a.asked = lost; a.asked.Equal(lost) || a.now.Sub(a.asked) < answerAfter; a.now = a.now.Add(divergedEvery) {
				if !d.poll(a.now) {
					t.Fatalf("with answers after %v, entry %d is not dropped", answerAfter, a.last)
				}
			}
			if took, limit := a.now.Sub(lost), 2*initialCatchupTimeout+4*answerAfter; took > limit {
				t.Errorf("with answers after %v, entry %d is dropped after %v, want %v at most", answerAfter, a.last, took, limit)
			}
			a.last--
		}
		d.poll(a.now)
		if a.last++; d.poll(a.now) {
			t.Error("a follower is watched whose log grows")
		}
	}
}

func TestDivergenceMonitoringExpires(t *testing.T) {
	d, now := divergence{node: &retryingFollower{}}, time.Now()
	if !d.poll(now) || d.poll(now.Add(divergedFor+divergedEvery)) {
		t.Errorf("it is not watched for %v and no longer", divergedFor)
	}
}
