package forward

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"dms/mapping/domain"
	"dms/mapping/policy"
	"dms/mapping/quota"
	"dms/mapping/schema"
	"dms/mapping/store"
	"dms/tenancy/base/errcode"
	"dms/tenancy/storage/jsclient"
)

// attemptTimeout limits one attempt to find the target queue and store a batch.
const attemptTimeout = 15 * time.Second

// Reasons for which a message cannot be delivered.
const (
	reasonNoTarget  = "the target queue does not exist or cannot receive messages from this queue"
	reasonSecondHop = "the message was already forwarded from another queue"
	ReasonFormat    = "the message cannot be converted to the subscription's format"
	reasonTooLarge  = "the copy exceeds the maximum message size"
	reasonTagSets   = "the target queue has reached its limit of distinct tag sets"
)

// Notifier informs the coordinator of a target queue about new messages.
type Notifier interface {
	// AdmitCopies must succeed before copies are stored.
	AdmitCopies(_ context.Context, _ *store.Queue, size int64) (settle func(), _ error)
	// PrepareDelay must succeed before delayed messages are stored.
	PrepareDelay(context.Context, *store.Queue) error
	NotifyDelayed(*store.Queue, []*store.Outgoing)
	NotifyStored(domain.QueueID, store.Results)
}

// A QueueTarget stores copies of one group's messages in another queue. It is not safe for concurrent use.
type QueueTarget struct {
	Project  *store.Project
	Notifier Notifier
	Partners Partners
	Source   *store.Queue
	Group    domain.GroupID

	// The result of the last lookup.
	resolved domain.Destination
	queue    *store.Queue

	sender string // the source's account, if Project and Notifier are those of another project
}

// Deliver sets the results of the batch's Undelivered messages. After an error, some may remain Undelivered.
func (t *QueueTarget) Deliver(ctx context.Context, b *Batch, s Selector, target *domain.GroupTarget) (err error) {
	for i, m := range b.remaining {
		if m.Header.Get(schema.HeaderForwarded) != "" {
			b.reject(i, reasonSecondHop)
		}
	}
	if !slices.Contains(b.Results, Undelivered) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	if target.Queue.Project != "" {
		return t.deliverShared(ctx, b, s, target)
	}
	if err := t.CheckSource(ctx); err != nil {
		return err
	}
	if t.queue != nil && t.resolved == target.Queue {
		if err := t.deliver(ctx, b, s, target); !store.Has(err, errcode.QueueNotFound) {
			return err
		}
	}
	t.resolved = target.Queue
	if t.queue, err = t.resolve(ctx, target, target.Queue); err != nil {
		return err
	}
	if t.queue == nil {
		return t.divert(ctx, b, s, target)
	}
	return t.deliver(ctx, b, s, target)
}

// deliver stores the remaining messages in the resolved queue. If its policy denies that, they become dead letters.
func (t *QueueTarget) deliver(ctx context.Context, b *Batch, s Selector, target *domain.GroupTarget) error {
	switch admitted, err := t.admit(ctx, b, t.queue); {
	case err != nil:
		return err
	case admitted:
		return t.storeOrRedirect(ctx, b, s, target)
	}
	fallback, err := t.deadLetterQueue(ctx, target)
	if fallback != nil {
		return t.store(ctx, b, s, fallback, Redirected)
	}
	if err == nil {
		b.rejectRemaining()
	}
	return err
}

// storeOrRedirect stores the remaining messages in the resolved queue. While that is full, they go to the subscription's dead-letter
// queue, or else wait.
func (t *QueueTarget) storeOrRedirect(ctx context.Context, b *Batch, s Selector, target *domain.GroupTarget) error {
	full := t.store(ctx, b, s, t.queue, Delivered)
	if !isFull(full) {
		return full
	}
	fallback, err := t.deadLetterQueue(ctx, target)
	if fallback == nil {
		return cmp.Or(err, full)
	}
	for i := range b.remaining {
		b.Reasons[i] = reasonFull
	}
	return t.store(ctx, b, s, fallback, Redirected)
}

// isFull reports whether a measurement has shown that a queue is at its max_bytes. An estimate only delays messages.
func isFull(err error) bool {
	return errors.Is(err, quota.ErrQueueFull) && store.Has(err, errcode.QuotaExceeded)
}

// deadLetterQueue returns the target's dead-letter queue, or nil if it is missing or its policy denies the delivery.
func (t *QueueTarget) deadLetterQueue(ctx context.Context, target *domain.GroupTarget) (*store.Queue, error) {
	q, err := t.resolve(ctx, target, target.DeadLetter)
	if q == nil {
		return nil, err
	}
	if reason, err := t.denial(ctx, q, policy.Send, 1); reason != "" || err != nil {
		return nil, err
	}
	return q, nil
}

// resolve looks a destination up without a cache. It returns nil if there is no suitable queue.
func (t *QueueTarget) resolve(ctx context.Context, target *domain.GroupTarget, d domain.Destination) (*store.Queue, error) {
	q, err := t.Project.FindDestination(ctx, d)
	if err != nil || q == nil || target.CheckQueue(t.Source.Queue, q.Queue) != nil {
		return nil, err
	}
	return q, nil
}

// divert moves the messages for a missing queue to the subscription's dead-letter queue, or else makes them dead letters of the group.
func (t *QueueTarget) divert(ctx context.Context, b *Batch, s Selector, target *domain.GroupTarget) error {
	b.TargetMissing = true
	fallback, err := t.resolve(ctx, target, target.DeadLetter)
	if err != nil {
		return err
	}
	for i := range b.remaining {
		b.Reasons[i] = reasonNoTarget
	}
	if fallback == nil {
		b.rejectRemaining()
		return nil
	}
	admitted, err := t.admit(ctx, b, fallback)
	if admitted {
		return t.store(ctx, b, s, fallback, Redirected)
	}
	if err == nil {
		b.rejectRemaining()
	}
	return err
}

// store copies the remaining messages to a queue, and gives the result to those that a quorum has stored.
func (t *QueueTarget) store(ctx context.Context, b *Batch, s Selector, to *store.Queue, result Result) error {
	record, err := t.Project.RecordOf(ctx, to)
	if err != nil {
		return err
	}
	delay := to.Settings(record).SendDelay()
	var out []*store.Outgoing
	var indexes []int
	check := t.Project.CheckBatch(to)
	for i, m := range b.remaining {
		if b.signed != nil {
			s.subscription = b.signed[i]
		}
		rendered, err := s.render(m, b.Kind, to.Mode)
		if err != nil {
			b.reject(i, ReasonFormat)
			continue
		}
		rendered.Delay = delay
		switch err := check.Message(ctx, rendered); {
		case store.Has(err, errcode.MessageTooBig):
			b.reject(i, reasonTooLarge)
		case store.Has(err, errcode.BadMessageTag):
			b.reject(i, reasonTagSets)
		case err != nil:
			return err
		default:
			o := store.NewOutgoing(to, rendered, CopyID(t.Group, b.Gen, b.Kind, m, to.Ref.Queue))
			past := schema.LineageOf(m).Renamed(schema.IDOf(m))
			if past.Sender = cmp.Or(t.sender, past.Sender); t.sender == "" { // another project may forward its copy once: no target is a topic
				o.Message.Header.Set(schema.HeaderForwarded, "1")
			}
			past.Put(o.Message.Header)
			if result == Redirected {
				t.letterOf(b, i).Mark(o.Message.Header, schema.GroupKeyOf(m.Payload))
			}
			out, indexes = append(out, o), append(indexes, i)
		}
	}
	if len(out) == 0 {
		return nil
	}
	if err := check.RecordDelayed(ctx); err != nil {
		return err
	}
	results, err := t.publish(ctx, to, out)
	if err != nil && delay > 0 {
		return err // the delay stream also accepts messages for a deleted queue
	}
	for i, r := range results {
		err = cmp.Or(err, r.Err)
		if r.Stored {
			b.Results[indexes[i]] = result
			if t.sender == "" {
				b.Destination = to.Ref.Queue
			}
		}
	}
	return err
}

// letterOf returns the facts of a message that goes to a subscription's dead-letter queue.
func (t *QueueTarget) letterOf(b *Batch, i int) schema.DeadLetter {
	if b.letter != nil {
		return *b.letter
	}
	l := LetterOf(t.Source, schema.GroupGeneration{GroupRef: domain.GroupRef{QueueRef: t.Source.Ref, Group: t.Group}}, b.Kind, b.Messages[i])
	if l.Failures, l.Reason = 1, b.Reasons[i]; t.sender != "" {
		l.QueueName = t.sender + ":" + l.QueueName
	}
	return l
}

// publish stores copies, of which all or none are delayed. If it fails before it has published any, there are no results.
func (t *QueueTarget) publish(ctx context.Context, to *store.Queue, out []*store.Outgoing) (store.Results, error) {
	settle, err := t.reserve(ctx, to, out)
	if err != nil {
		return nil, err
	}
	defer settle()
	batch := store.Batch{Messages: out}
	if out[0].Delayed {
		if err := t.Notifier.PrepareDelay(ctx, to); err != nil {
			return nil, store.ToError(err)
		}
		defer t.Notifier.NotifyDelayed(to, out)
		return t.Project.Publisher.Publish(ctx, to, batch)
	}
	if t.Source.Mode == domain.FIFO || to.Mode == domain.FIFO {
		batch.Strategy = store.StopAtError
	}
	results, err := t.Project.Publisher.Publish(ctx, to, batch)
	t.Notifier.NotifyStored(to.Ref.Queue, results)
	return results, err
}

// reserve reserves room for copies in a queue and its project, until the caller calls settle.
func (t *QueueTarget) reserve(ctx context.Context, to *store.Queue, out []*store.Outgoing) (settle func(), _ error) {
	size := store.StoredSize(out)
	settleQueue, err := t.Notifier.AdmitCopies(ctx, to, size)
	if isFull(err) { // if an earlier attempt has stored the first copy here, the batch must not go to another queue as well
		seq, failed := t.Project.Publisher.FindDuplicate(ctx, to, out[0])
		if failed != nil || seq == 0 {
			return nil, cmp.Or(failed, err)
		}
		settleQueue, err = func() {}, nil
	}
	if err != nil {
		return nil, err
	}
	reserveInProject := t.Project.Quota.ReserveForwarded
	if t.sender != "" { // the reserve above the quota is only for emptying the project's own topics
		reserveInProject = t.Project.Quota.Reserve
	}
	settleProject, err := reserveInProject(ctx, size)
	if err != nil {
		settleQueue()
		return nil, err
	}
	return func() { settleProject(); settleQueue() }, nil
}

// CopyID returns the ID of a message's copy, which is the same for every attempt on any coordinator, and after a restore. It includes
// the time because a restore reuses sequences, and the destination because all queues share the deduplication window of the delay stream.
func CopyID(group domain.GroupID, gen uint32, kind domain.Kind, m jsclient.Message, to domain.QueueID) domain.MessageID {
	return store.DerivedID(fmt.Appendf(nil, "forward\n%s\n%d\n%d\n%d\n%d\n%s", group, gen, kind, m.Seq, schema.FirstStored(m).UnixNano(), to))
}
