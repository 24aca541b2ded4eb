package jsclient

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"dms/deploy/engine/enginetest"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

func TestANewLeaderIsNewsToItsOwnSubjectsAlone(t *testing.T) {
	subjects := map[string][]string{
		"a": {"a.1", "a.2", infoPrefix + "a", msgGetPrefix + "a"},
		"b": {"b.1", infoPrefix + "b"},
	}
	for news := range subjects {
		l := leaderChanges{streamOf: func(subject string) string { return subject[:1] }}
		waiting := make(map[string]<-chan struct{})
		for _, of := range subjects {
			for _, subject := range of {
				waiting[subject] = l.nextChange(subject)
			}
		}
		l.leaderElected(&nats.Msg{Subject: LedPrefix + news})
		for of, own := range subjects {
			for _, subject := range own {
				if got := isClosed(waiting[subject]); got != (of == news) {
					t.Errorf("%s: %s hears of it: %t", news, subject, got)
				}
				if isClosed(l.nextChange(subject)) {
					t.Errorf("%s: %s, published from then on, is taken for lost", news, subject)
				}
			}
		}
	}
	if c := new(leaderChanges).nextChange(purgePrefix + "a"); c != nil {
		t.Error("a purge is repeated for another leader")
	}
}

func TestAnAnswerIsNotAwaitedFromWhoLeadsNoMore(t *testing.T) {
	w := deafClient()
	const subject = "q.1"
	news := &nats.Msg{Subject: LedPrefix + "q"}
	for name, answered := range map[string]bool{"answered": true, "not answered": false} {
		c := w.Expect()
		c.newLeader = w.leaders.nextChange(subject)
		if answered {
			w.answer(c, isStored)
		}
		w.leaders.leaderElected(news)
		for range 100 { // a choice between two that are ready is made at random
			err := c.Committed(t.Context(), nil)
			if answered && err != nil || !answered && !errors.Is(err, errNewLeader) {
				t.Fatalf("%s: %v", name, err)
			}
			if answered {
				w.answer(c, isStored)
			}
		}
		c.Cancel()
	}
	c := w.Expect()
	c.puts, c.newLeader = 1, w.leaders.nextChange(subject)
	w.leaders.leaderElected(news)
	if err := c.Committed(t.Context(), nil); !errors.Is(err, errNewLeader) {
		t.Fatalf("not answered: %v", err)
	}
	c.puts, c.newLeader = 2, nil
	w.answer(c, isInWork) // for somebody else, who alone will be answered
	over, end := context.WithCancel(t.Context())
	end()
	if err := c.Committed(over, nil); Code(err) != CodeDuplicateInWork {
		t.Errorf("an answer of the one who led before is awaited: %v", err)
	}
	if !IsTransient(errNewLeader) {
		t.Error("what another leader may store is given up")
	}
}

func TestAPauseBetweenAttemptsEndsWithTheElection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const election = 600 * time.Millisecond
		w, begin := deafClient(), time.Now()
		time.AfterFunc(election, func() { w.leaders.leaderElected(&nats.Msg{Subject: LedPrefix + "q"}) })
		c := w.Expect()
		defer c.Cancel()
		err := RetryDuringElection(t.Context(), func(ctx context.Context) error {
			c.newLeader = w.leaders.nextChange("q.1")
			if time.Since(begin) < election {
				w.answer(c, isRefused)
			} else {
				w.answer(c, isStored)
			}
			return c.Committed(ctx, nil)
		})
		if took := time.Since(begin); err != nil || took != election {
			t.Errorf("stored after %v, want %v: %v", took, election, err)
		}
	})
}

func TestTheEngineTellsWhoLeads(t *testing.T) {
	p := enginetest.NewProject()
	a, err := Open(cluster.Conn(t, p.ID), func(string) string { return "things" }, nil)
	if err != nil {
		t.Fatal(err)
	}
	js := enginetest.JetStream(t, a.Conn)
	if _, err := js.CreateStream(t.Context(), jetstream.StreamConfig{Name: "things", Subjects: []string{"q.things"}, Replicas: 3}); err != nil {
		t.Fatal(err)
	}
	restart := a.Calls.leaders.nextChange("q.things")
	enginetest.Wait(t, func() string { // a member tells nobody while it has yet to hear who listens
		cluster.StepDown(t, p.ID, "things")
		select {
		case <-restart:
			return ""
		case <-time.After(5 * time.Second):
			return "nobody hears that a stream has another leader"
		}
	})
}
