package engine

import (
	"testing"
	"time"
)

// asker is a follower that asks again at once when it has given up a request.
type asker struct {
	raftView
	asked, now time.Time
}

func (a *asker) look() (raftView, bool) { return a.raftView, true }

func (a *asker) giveUpCatchup(askedBefore time.Time) bool {
	if !a.asked.Before(askedBefore) {
		return false
	}
	a.asked = a.now
	return true
}

// Every other request is lost. However long the leader takes for the others, the follower hears it.
func TestAFollowerThatHasDivergedAsksAgainAndHearsASlowLeader(t *testing.T) {
	for _, answerAfter := range []time.Duration{divergedEvery, 100 * time.Millisecond, 500 * time.Millisecond} {
		a := &asker{raftView: raftView{last: 20}, now: time.Now()}
		d := divergence{node: a}
		for a.last > 10 {
			lost := a.now
			for a.asked = lost; a.asked.Equal(lost) || a.now.Sub(a.asked) < answerAfter; a.now = a.now.Add(divergedEvery) {
				if !d.look(a.now) {
					t.Fatalf("with answers after %v, entry %d is not dropped", answerAfter, a.last)
				}
			}
			if took, most := a.now.Sub(lost), 2*firstPatience+4*answerAfter; took > most {
				t.Errorf("with answers after %v, entry %d is dropped after %v, want %v at most", answerAfter, a.last, took, most)
			}
			a.last--
		}
		d.look(a.now)
		if a.last++; d.look(a.now) {
			t.Error("a follower is watched whose log grows")
		}
	}
}

func TestAFollowerThatDropsNothingIsLeftAlone(t *testing.T) {
	d, now := divergence{node: &asker{}}, time.Now()
	if !d.look(now) || d.look(now.Add(divergedFor+divergedEvery)) {
		t.Errorf("it is not watched for %v and no longer", divergedFor)
	}
}
