package mapping

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"

	"dms/deploy/engine/enginetest"
	"dms/mapping/dms"
)

// onRequest is a context that calls a function when a request first uses it.
type onRequest struct {
	context.Context
	call func()
}

func (c onRequest) Done() <-chan struct{} {
	c.call()
	return c.Context.Done()
}

// A queue gets a new stream when it resumes. The monitor takes a queue that is missing from a pass for deleted, and resets its counters.
func TestFiguresKeepAQueueThatResumesAfterTheStreamsWereListed(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name                          string
		source, listedAsleep, midPass bool
	}{
		{name: "dead-letter queue, old stream listed"},
		{name: "dead-letter queue, no stream listed", listedAsleep: true},
		{name: "dead-letter queue, during the pass", midPass: true},
		{name: "source, old stream listed", source: true},
		{name: "source, no stream listed", source: true, listedAsleep: true},
		{name: "source, during the pass", source: true, midPass: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			ps := newPubSub(t)
			p, b := ps.p, ps.b
			dead, _ := newQueue(t, b, p, dms.NewQueue{Name: "dead"})
			source, _ := newQueue(t, b, p, dms.NewQueue{Name: "source", MaxConsumeCount: 1, SQS: map[string]string{dms.SQSDeadQueue: string(dead.Queue)}})
			topic, resumed := ps.create(newTopic("t")), source
			if !c.source {
				resumed = dead
				subscription := subscribing("missing", "")
				subscription.Target.DeadLetter = dms.Destination{Name: "dead", ByName: true}
				ps.group(topic, "subscription", subscription)
			}
			s, release, err := b.session(t.Context(), p.ID)
			if err != nil {
				t.Fatal(err)
			}
			defer release()
			var logs []LogFigures
			await := func(queues int) {
				t.Helper()
				enginetest.Wait(t, func() string {
					logs = readLogs(t, p.ID)
					all, err := b.Figures(t.Context(), p.ID, logs)
					if err != nil || len(all) != queues || slices.ContainsFunc(all, func(q dms.QueueFigures) bool { return !q.Complete }) {
						return fmt.Sprintf("the figures are %+v, %v; want %d complete queues", all, err, queues)
					}
					return ""
				})
			}
			await(3)
			old := logs
			awaitSleep(t, b, resumed)
			await(3)
			if c.listedAsleep {
				old = slices.DeleteFunc(old, func(l LogFigures) bool { return l.Name == LogName(resumed.Queue) })
			}

			ctx, resume := t.Context(), sync.OnceFunc(func() { send(t, b, resumed, "a") })
			if c.midPass {
				// The pass looks up this deleted queue after all others.
				old = append(old, LogFigures{Name: LogName("ffffffff-ffff-4fff-bfff-ffffffffffff"), Led: true})
				delete(s.figures.settings, resumed.Queue)
				ctx = onRequest{ctx, func() {
					if _, read := s.figures.settings[resumed.Queue]; read {
						resume()
					}
				}}
			} else {
				resume()
			}
			all, err := s.figures.pass(ctx, mergeLogs(old))
			if err != nil || len(all) != 3 {
				t.Fatalf("the figures are %+v, %v; want all three queues", all, err)
			}
			if s.PresentStream(resumed.Queue) == LogName(resumed.Queue) {
				t.Fatal("the queue has not resumed")
			}
			for _, q := range all {
				if want := q.Ref == resumed && !c.midPass; q.Unknown != want {
					t.Errorf("queue %s: Unknown is %v, want %v", q.Ref.Queue, q.Unknown, want)
				}
				if want := q.Ref == dead; len(q.Groups) > 0 && q.Groups[0].DeadQueue != want {
					t.Errorf("queue %s: DeadQueue is not %v", q.Name, want)
				}
			}
			await(3)
			if err := b.DeleteQueue(t.Context(), resumed); err != nil {
				t.Fatal(err)
			}
			await(2)
		})
	}
}
