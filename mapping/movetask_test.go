package mapping

import (
	"testing"
	"time"

	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/tenancy/base/testkit"
)

func TestAMoveTaskCountsAMessageOnceAfterAFailedDeletion(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name            string
		copied, deleted bool
		moved           int64
	}{
		{"the deletion took effect", true, true, 1},
		{"the deletion had no effect", true, false, 1},
		{"another consumer deleted the message first", false, true, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			ctx, f := testkit.Context(t), newFixture(t, domain.NewQueue{Name: "dead"})
			target, readers := newQueue(t, f.b, f.p, domain.NewQueue{Name: "work"})
			send(t, f.b, f.queue, "a")
			s, _ := f.opened(t)
			// The task's second message has expired.
			job := &redrive{s: s, id: "job", ref: f.group, Job: schema.Job{Queue: f.queue.Queue, Group: f.group.Group, Total: 2, End: 1}}
			job.Request.Redrive = domain.Redrive{Target: domain.ToOther, Other: target.Queue, Queued: true}
			batch, err := f.b.receive(ctx, f.group, domain.Receive{Kind: domain.Live, Max: 1, Wait: time.Minute, AckWait: time.Minute, Meta: true})
			if err != nil || len(batch.Deliveries) != 1 {
				t.Fatalf("%d deliveries, %v", len(batch.Deliveries), err)
			}
			if d := batch.Deliveries[0]; c.copied {
				to, err := job.destinationOf(ctx, d)
				if err == nil {
					_, err = job.storeMoved(ctx, to, batch.Deliveries)
				}
				if err != nil {
					t.Fatal(err)
				}
				if d.Handle = "invalid"; job.deleteMoved(ctx, []domain.Delivery{d}) == nil {
					t.Fatal("a deletion with an invalid handle succeeded")
				}
			}
			if c.deleted {
				acknowledge(t, f.b, f.group, domain.Live, acks(batch.Deliveries), 1)
			} else {
				batch.Return()
			}
			for !job.complete() {
				if _, err := job.moveQueued(ctx); err != nil {
					t.Fatal(err)
				}
			}
			_, counts, err := f.b.backlogOf(ctx, readers)
			if err != nil || job.Moved != c.moved || job.Skipped != 2-c.moved || counts.Available != c.moved {
				t.Errorf("%d moved, %d skipped, %d at the destination, %v; want %d of 2 moved", job.Moved, job.Skipped, counts.Available, err, c.moved)
			}
		})
	}
}

// A message that stayed at its source would be moved again after the freeze, when its ID may have expired.
func TestAMoveTaskDeletesWhatItHasStoredBeforeAFreeze(t *testing.T) {
	t.Parallel()
	ctx, p := testkit.Context(t), newProject(t)
	b := newBroker(t, p, 0, 1)
	frozen := freezable(b)
	queue, group := newQueue(t, b, p, domain.NewQueue{Name: "dead"})
	send(t, b, queue, "a")
	batch, err := b.receive(ctx, group, domain.Receive{Kind: domain.Live, Max: 1, Wait: time.Minute, AckWait: time.Minute, Meta: true})
	if err != nil {
		t.Fatal(err)
	}
	job := &redrive{s: b.existingSession(p.ID), ref: group}
	frozen.Store(true)
	if err := job.deleteMoved(ctx, batch.Deliveries); err != nil || job.Moved != 1 {
		t.Errorf("%d moved, %v; want 1", job.Moved, err)
	}
}
