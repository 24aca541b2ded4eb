package mapping

import (
	"context"
	"fmt"
	"time"

	"dms/mapping/dms"
	"dms/mapping/layout"
	"dms/mapping/project"

	"github.com/google/uuid"
)

// SQS clients have no dead letters of groups, but queues for them. A job moves messages out of such a queue: it receives them as
// a client would, stores them at their target, and deletes them.

// MoveQueued starts a job that moves the messages that SQS clients would receive from a queue. They go into another one, or back
// to where they come from if there is none. rate is messages in a second, 0 for no limit.
func (b *Broker) MoveQueued(ctx context.Context, from dms.QueueRef, to dms.QueueID, name string, rate int) (dms.Job, error) {
	s, release, err := b.session(ctx, from.Project)
	if err != nil {
		return dms.Job{}, err
	}
	defer release()
	group, err := b.MakeSQSGroup(ctx, from)
	if err != nil {
		return dms.Job{}, err
	}
	if err := s.mayStart(ctx); err != nil {
		return dms.Job{}, project.ToError(err)
	}
	_, groups, err := b.Groups(ctx, from, dms.GroupView{Counters: true})
	if err != nil {
		return dms.Job{}, err
	}
	now := time.Now().UnixMilli()
	j := layout.Job{Queue: from.Queue, Group: group, State: dms.JobRunning, Owner: b.Name(), End: 1, Created: now}
	j.Request.Redrive = dms.Redrive{Target: dms.ToSources, Other: to, OtherName: name, Rate: rate, Queued: true}
	if to != "" {
		j.Request.Target = dms.ToOther
	}
	for _, g := range groups {
		if g.Ref.Group == group {
			j.Total = g.Available - g.OutstandingNow
		}
	}
	id := dms.JobID(uuid.NewString())
	revision, err := s.writeJob(ctx, id, &j, 0)
	if err != nil {
		return dms.Job{}, project.ToError(fmt.Errorf("job %s: %w", id, err))
	}
	s.jobs.start(id, j, revision)
	return s.jobOf(id, j), nil
}

// moveFor is how long a message is hidden while it is moved.
const moveFor = 30 * time.Second

// moveQueued is step for such a job. What was moved counts, though a later batch may fail.
func (r *redrive) moveQueued(ctx context.Context) (moved int, err error) {
	most := redriveBatch
	if rate := r.Request.Rate; rate > 0 {
		most = min(most, rate)
	}
	for moved < most && r.Moved < r.Total {
		n, err := r.moveSome(ctx, int(min(dms.MaxBatch, int64(most-moved), r.Total-r.Moved)))
		moved += n
		r.Moved += int64(n)
		if err != nil && moved == 0 {
			return 0, err
		}
		if err != nil {
			return moved, nil // the next step meets it again
		}
		if n == 0 {
			r.Through = r.End
			return moved, nil
		}
	}
	if r.Moved >= r.Total {
		r.Through = r.End
	}
	return moved, nil
}

// moveSome moves one batch.
func (r *redrive) moveSome(ctx context.Context, most int) (int, error) {
	b := r.s.b
	r.ref = dms.GroupRef{QueueRef: dms.QueueRef{Project: r.s.ID, Queue: r.Queue}, Group: r.Group}
	batch, err := b.receive(ctx, r.ref, dms.Receive{Kind: dms.Live, Max: most, AckWait: moveFor, Meta: true})
	if err != nil {
		return 0, err
	}
	giveBack := true
	defer func() {
		if giveBack && batch.Return != nil {
			batch.Return() // whatever is left of it
		}
	}()
	for i, d := range batch.Deliveries {
		if err := r.moveOne(ctx, d); err != nil {
			return i, err
		}
		refused, err := b.UseHandles(ctx, r.ref, []dms.HandleUse{{Handle: d.Handle, Delete: true}})
		if err == nil {
			err = refused[0]
		}
		if err != nil {
			return i, err
		}
	}
	giveBack = false
	return len(batch.Deliveries), nil
}

// moveOne stores one message at its target, under an id by which it is stored once.
func (r *redrive) moveOne(ctx context.Context, d dms.Delivery) error {
	ref := dms.QueueRef{Project: r.s.ID, Queue: r.Request.Other}
	if ref.Queue == "" {
		if d.Meta.DeadFrom == "" {
			return dms.Errorf(dms.QueueNotFound, "nobody knows from which queue message %s comes", d.Meta.ID)
		}
		var err error
		if ref, err = r.s.b.QueueNamed(ctx, r.s.ID, d.Meta.DeadFrom, true); err != nil {
			return err
		}
	}
	target, err := r.s.AwakeQueue(ctx, ref)
	if err != nil {
		return err
	}
	m := dms.Message{Payload: d.Payload, Labels: layout.LabelsOf(d.Payload), GroupKey: layout.GroupKeyOf(d.Payload), Trace: d.Trace}
	settle, err := r.s.Quota.Reserve(ctx, int64(len(m.Payload))+project.RecordOverhead)
	if err != nil {
		return err
	}
	defer settle()
	out := project.NewOutgoing(target, m, redriveID(r.id, d.Meta.Sequence))
	if err := r.s.Store(ctx, target, []*project.Outgoing{out}, nil); err != nil {
		return err
	}
	r.s.TellSent(ref.Queue)
	return out.Err
}
