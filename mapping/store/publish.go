package store

import (
	"context"
	"errors"
	"slices"

	"dms/mapping/domain"
	"dms/tenancy/base/errcode"

	"github.com/nats-io/nats.go"
)

// Publisher stores messages in a project's queues, and recognizes repeated requests.
type Publisher struct{ project *Project }

// Publish stores a batch in a queue. Every message enters a queue through it. It retries until each message is stored or rejected,
// or the request times out. The caller has checked limits and quota. There is a result for each message, also after an error.
func (p *Publisher) Publish(ctx context.Context, q *Queue, b Batch) (Results, error) {
	out := newFlights(b.Messages)
	err := p.publish(ctx, q, b, out)
	return resultsOf(out), err
}

func (p *Publisher) publish(ctx context.Context, q *Queue, b Batch, out []*flight) error {
	now, later := splitDelayed(out)
	if len(later) > 0 && b.Strategy != Independent && b.Strategy != keyed {
		return errcode.Errorf(errcode.Internal, "an ordered or atomic batch has delayed messages")
	}
	if b.Strategy == sharedID {
		shareID(b.Messages)
	}
	guarded := now
	if b.Strategy == sharedID || b.Strategy == bulk {
		guarded = now[len(now)-1:] // a header on one message protects the whole atomic batch
	}
	done, err := p.useFor(ctx, q, guarded)
	if err != nil {
		return err
	}
	defer done()
	switch b.Strategy {
	case sharedID, bulk:
		return p.storeShared(ctx, q, out, b.bulkID)
	case keyed:
		return p.storeOnce(ctx, q, out, now, later)
	case SkipRejected, FailFollowing:
		return p.storeInOrder(ctx, q, out, b.Strategy)
	case StopAtError:
		return p.storePrefix(ctx, q, out)
	case Together:
		return p.storeTogether(ctx, q, out)
	default:
		return p.storeIndependent(ctx, q, now, later)
	}
}

// PublishRedriven stores messages that are redriven to one group. They go to the stream of dead letters, not into a queue.
func (p *Publisher) PublishRedriven(ctx context.Context, messages []*Outgoing) (Results, error) {
	out := newFlights(messages)
	defer stopListening(out)
	err := p.project.Account.RTTEstimators.Sends.RetryDuringElection(ctx, func(ctx context.Context) error {
		p.storeEach(ctx, out)
		return unresolved(out)
	})
	return resultsOf(out), err
}

// storeTogether implements Together.
func (p *Publisher) storeTogether(ctx context.Context, q *Queue, out []*flight) error {
	if len(out) > domain.MaxBatch && p.tryAtomic(ctx, out) {
		return nil
	}
	return p.storeIndependent(ctx, q, out, nil)
}

// storeIndependent implements Independent. A small undelayed request first joins the concurrent ones in an atomic batch.
func (p *Publisher) storeIndependent(ctx context.Context, q *Queue, now, later []*flight) error {
	if len(now) == 0 && len(later) > 0 { // the stream of delayed messages would accept them even if the queue was deleted
		later = append(later, newExistenceProbe(q))
	}
	combinable := len(later) == 0 && len(now) > 0 && len(now) <= domain.MaxBatch
	if combinable && q.combiner.store(ctx, p, now) {
		return nil
	}
	all := slices.Concat(now, later)
	defer stopListening(all)
	attempt := func(ctx context.Context) { p.storeEach(ctx, all) }
	if q.Mode == domain.FIFO && len(now) > 1 {
		t := &atomicBatch{publisher: p, out: now}
		defer t.release()
		attempt = func(ctx context.Context) {
			t.store(ctx)
			p.storeEach(ctx, later)
		}
	}
	return p.retrySend(ctx, q, func(ctx context.Context) error {
		attempt(ctx)
		return unresolved(all)
	})
}

// useFor is Use, and also makes only the current stream accept the messages, and identifies those that repeat a restored message.
func (p *Publisher) useFor(ctx context.Context, q *Queue, out []*flight) (done func(), err error) {
	done, err = p.project.Streams.Use(ctx, q.Ref.Queue)
	if err != nil {
		return nil, err
	}
	for _, o := range out {
		if err := p.matchRestored(ctx, q, o.Outgoing); err != nil {
			done()
			return nil, err
		}
		p.project.Streams.expectCurrentStream(q.Ref.Queue, o.Message)
	}
	return done, nil
}

// retrySend retries attempt until it succeeds, fails permanently, or the request times out.
func (p *Publisher) retrySend(ctx context.Context, q *Queue, attempt func(context.Context) error) error {
	return ToError(p.project.Account.RTTEstimators.Sends.RetryDuringElection(ctx, func(ctx context.Context) error {
		err := attempt(ctx)
		if errors.Is(err, nats.ErrNoResponders) {
			// Either the queue was deleted or its stream has no leader.
			if err := p.project.Streams.CheckExists(ctx, q.Ref.Queue); err != nil {
				return err
			}
		}
		return err
	}))
}
