package mapping

import (
	"context"
	"slices"

	"dms/mapping/browse"
	"dms/mapping/coordinator"
	"dms/mapping/domain"
	"dms/mapping/groupstate"
	"dms/mapping/schema"
	"dms/mapping/store"
	"dms/tenancy/base/panics"
	"dms/tenancy/storage/jsclient"
)

// This file finds dead-letter queues, and has the parts of a redrive or purge that are specific to them.

// DeadLetterQueues returns those of a group. Without a group, it returns those of the queue, led by the queue itself if it is one.
// The queue itself is also that of its schema.Record.HolderGroup, unless that group has another.
func (b *Broker) DeadLetterQueues(ctx context.Context, ref domain.GroupRef) (all []domain.DeadLetterQueue, err error) {
	err = b.withRecord(ctx, ref.QueueRef, func(s *session, q *store.Queue, r *schema.Record) error {
		if all, err = s.deadLetterQueuesOfGroups(ctx, q, r, ref.Group); err != nil {
			return err
		}
		meansItself := ref.Group == "" || ref.Group == r.HolderGroup() && len(all) == 0
		if !meansItself || q.IsTopic() {
			return nil
		}
		sources, err := s.deadLetterSources(ctx, q)
		if err != nil {
			return err
		}
		isHolder := len(sources) > 0 || r.SharedDeadLetters
		if !isHolder && (ref.Group == "" || ref.Group == sqsGroupID(r)) { // a former dead-letter queue stays one while it has dead letters
			failed, _, err := s.reader.CountFailed(ctx, ref.Queue)
			if err != nil {
				return err
			}
			isHolder = failed > 0
		}
		if isHolder {
			// Another project must not be able to make all messages of the queue dead letters.
			itself := domain.Holder{Queue: ref.Queue, Shared: len(sources) == 0 && r.SharedDeadLetters, OnlyFailed: true}
			all = slices.DeleteFunc(all, func(d domain.DeadLetterQueue) bool { return d.Queue == ref.Queue })
			all = slices.Insert(all, 0, domain.DeadLetterQueue{Holder: itself, Sources: sources})
		}
		return nil
	})
	return all, store.ToError(err)
}

// deadLetterQueuesOfGroups returns the queues to which one group of q, or else all, send their dead letters.
func (s *session) deadLetterQueuesOfGroups(ctx context.Context, q *store.Queue, r *schema.Record, only domain.GroupID) (all []domain.DeadLetterQueue, _ error) {
	for _, g := range r.Groups {
		if only != "" && only != g.ID {
			continue
		}
		to, err := s.deadLetterQueueOf(ctx, q.Settings(r), g)
		if err != nil {
			return nil, err
		}
		if to == nil || slices.ContainsFunc(all, func(d domain.DeadLetterQueue) bool { return d.Queue == to.Ref.Queue }) {
			continue
		}
		h := domain.Holder{Queue: to.Ref.Queue, From: q.Name}
		if !g.SQS {
			h.Subscription = only
		}
		all = append(all, domain.DeadLetterQueue{Holder: h, Sources: []domain.Group{groupOf(q.Ref, g)}})
	}
	return all, nil
}

// deadLetterQueueOf returns nil if the group has none.
func (s *session) deadLetterQueueOf(ctx context.Context, q domain.Queue, g schema.Group) (*store.Queue, error) {
	switch target := g.Routing().Target; {
	case target != nil:
		return s.store.FindDestination(ctx, target.DeadLetter)
	case g.SQS:
		return s.findDeadLetterQueue(ctx, q.NewQueue)
	}
	return nil, nil
}

// deadLetterSources returns the SQS queues and the subscriptions whose dead-letter queue is q.
func (s *session) deadLetterSources(ctx context.Context, q *store.Queue) (sources []domain.Group, _ error) {
	listed, err := s.store.Catalog.List(ctx, domain.WithSettings)
	targets := domain.DeadQueues(currentSettings(listed))
	for _, source := range listed {
		if targets[source.Ref.Queue].Ref == q.Ref {
			sources = append(sources, domain.Group{Ref: domain.GroupRef{QueueRef: source.Ref}})
		}
		if source.Record == nil {
			continue
		}
		for _, g := range source.Record.Groups {
			if t := g.Routing().Target; t != nil && (t.DeadLetter.ByName && t.DeadLetter.Name == q.Name || !t.DeadLetter.ByName && t.DeadLetter.ID == q.Ref.Queue) {
				sources = append(sources, groupOf(source.Ref, g))
			}
		}
	}
	return sources, err
}

// heldState is the in-memory state of a job on a dead-letter queue.
type heldState struct {
	destinations map[source]destination // of the current batch
	// blockedAt has the first sequence that the job had to leave in flight, by the hash of its FIFO key.
	blockedAt map[uint64]uint64
}

// source is where a message of a dead-letter queue has failed.
type source struct {
	queue string
	group domain.GroupID
}

// openHolder is openDeadLetters for a dead-letter queue. If that has no group, it gets an SQS group, except in a dry run.
func (s *session) openHolder(ctx context.Context, h domain.Holder, dryRun bool) (r *redrive, err error) {
	r = &redrive{s: s, ref: domain.GroupRef{QueueRef: domain.QueueRef{Project: s.store.ID, Queue: h.Queue}}}
	err = s.b.withRecord(ctx, r.ref.QueueRef, func(_ *session, q *store.Queue, record *schema.Record) (err error) {
		if r.q, r.ref.Group = q, record.HolderGroup(); r.ref.Group == "" && !dryRun {
			r.ref.Group, err = s.b.CreateSQSGroup(ctx, q.Ref)
		}
		return err
	})
	return r, err
}

// measureHeld is measure for a dead-letter queue. The total is an upper bound until the job ends.
func (r *redrive) measureHeld(ctx context.Context) error {
	low, high, err := r.s.reader.HeldRange(ctx, *r.Request.Holder)
	if err != nil || low > high {
		return err
	}
	r.Through, r.End, r.Total = low-1, high, int64(high-low+1)
	if chosen := r.Request.Sequences; len(chosen) > 0 {
		r.Through, r.End, r.Total = max(r.Through, chosen[0]-1), min(r.End, chosen[len(chosen)-1]), int64(len(chosen))
	} else if r.ref.Group != "" {
		_, counts, err := r.s.b.backlogOf(ctx, r.ref)
		r.Total = counts.Available
		return err
	}
	return nil
}

// maxBlockedKeys limits heldState.blockedAt. Beyond it, all keys count as blocked.
const maxBlockedKeys = groupstate.MaxKnown

// blocksKey reports whether a message must stay because it is in flight, or follows one that is with the same FIFO key.
func (r *redrive) blocksKey(f jsclient.Message, inFlight bool) bool {
	if r.q.Mode != domain.FIFO {
		return inFlight
	}
	key := schema.GroupKeyHash(f)
	if at, blocked := r.held.blockedAt[key]; blocked && at < f.Seq || len(r.held.blockedAt) == maxBlockedKeys {
		return true
	}
	if inFlight {
		if r.held.blockedAt == nil {
			r.held.blockedAt = make(map[uint64]uint64)
		}
		r.held.blockedAt[key] = f.Seq
	}
	return inFlight
}

// sourceOf returns the destination that returns a dead letter to where it has failed.
func (r *redrive) sourceOf(ctx context.Context, l domain.DeadLetter) (to destination, err error) {
	from := source{l.QueueName, l.Group}
	to, known := r.held.destinations[from]
	if known {
		return to, nil
	}
	if to, err = r.findSource(ctx, l); err != nil {
		return to, err
	}
	if r.held.destinations == nil {
		r.held.destinations = make(map[source]destination)
	}
	r.held.destinations[from] = to
	return to, nil
}

var noSource = destination{problem: "has no source that the job may use: redrive it to another queue"}

func (r *redrive) findSource(ctx context.Context, l domain.DeadLetter) (destination, error) {
	if l.QueueName == "" {
		return noSource, nil
	}
	q, err := r.s.store.FindDestination(ctx, domain.Destination{Name: l.QueueName, ByName: true})
	if permitted := r.Request.Permitted; q == nil || len(permitted) > 0 && !slices.Contains(permitted, q.Ref.Queue) {
		return noSource, err
	}
	record, err := r.s.store.FreshRecord(ctx, q)
	switch {
	case err != nil:
		return noSource, err
	case l.OfSubscription():
		return r.toSubscription(ctx, q, record.Find(l.Group))
	case r.Requested().Target == domain.ToGroup:
		return destination{queue: q, group: sqsGroupID(record)}, nil
	}
	return destination{queue: q}, nil
}

// toSubscription returns the destination for subscription g of a topic. g is nil if it was deleted.
func (r *redrive) toSubscription(ctx context.Context, topic *store.Queue, g *schema.Group) (to destination, err error) {
	if g == nil || !g.Routing().Target.IsSubscription() || g.Routing().Target.Unconfirmed() {
		return noSource, nil
	}
	target := g.Routing().Target
	if !target.IsHTTP() { // the subscription would dead-letter the message again
		if q, err := r.s.store.FindDestination(ctx, target.Queue); q == nil {
			return destination{problem: "belongs to a subscription whose queue does not exist: create that queue first"}, err
		}
	}
	to = destination{queue: topic, group: g.ID}
	to.format, err = r.s.b.Node.Targets.CompileSubscription(domain.GroupRef{QueueRef: topic.Ref, Group: g.ID}, topic.Mode, target.SNS)
	return to, err
}

// storeInSources is storeBatch for dead letters that sourceOf has routed. It keeps their order for each source.
func (r *redrive) storeInSources(ctx context.Context, letters []jsclient.Message) (started bool, err error) {
	var order []source
	bySource := make(map[source][]jsclient.Message)
	for _, f := range letters {
		l := browse.InHolder(f).Dead
		from := source{l.QueueName, l.Group}
		if bySource[from] = append(bySource[from], f); len(bySource[from]) == 1 {
			order = append(order, from)
		}
	}
	for _, from := range order {
		if started, err = r.storeInSource(ctx, r.held.destinations[from], bySource[from]); err != nil {
			break
		}
	}
	return started || len(r.unremoved) > 0, err
}

func (r *redrive) storeInSource(ctx context.Context, to destination, letters []jsclient.Message) (started bool, err error) {
	if to.group != "" {
		if err := r.s.markRedriven(ctx, to.queue, domain.GroupRef{QueueRef: to.queue.Ref, Group: to.group}); err != nil {
			return false, err
		}
	}
	return r.storeAt(ctx, to, letters, func(stored groupstate.SeqRanges) error {
		// Nothing else would start a subscription's forwarder.
		_, err := coordinator.Call(ctx, r.s.coordinators, to.queue, coordinator.MethodHold, coordinator.HoldRequest{Group: to.group, Job: r.id, Redriven: true, Stored: stored})
		return err
	})
}

// withdrawsAtOnce is how many withdrawals of a job can share a journal write.
const withdrawsAtOnce = 64

// withdraw removes messages from the backlog of the dead-letter queue.
func (r *redrive) withdraw(ctx context.Context, seqs []uint64, moved bool) error {
	g, err := r.s.store.Group(ctx, r.q, r.ref.Group)
	if err != nil {
		return err
	}
	p, err := r.s.coordinators.ProgressFrom(ctx, r.q, r.ref, domain.Live, r.End+1)
	if err != nil {
		return err
	}
	var all panics.Group
	all.SetLimit(withdrawsAtOnce)
	for _, seq := range seqs {
		all.Go(func() error {
			request := coordinator.WithdrawRequest{Group: g.ID, Kind: domain.Live, Gen: p.Gen, Start: g.Start, Since: g.Since, Seq: seq, Moved: moved}
			_, err := coordinator.Call(ctx, r.s.coordinators, r.q, coordinator.MethodWithdraw, request)
			return err
		})
	}
	return all.Wait()
}
