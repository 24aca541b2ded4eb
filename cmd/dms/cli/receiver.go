package cli

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"dms/facade/api"
	"dms/facade/client"
	"dms/mapping/domain"
)

// receiver receives the messages or the dead letters of a group. A dead-letter queue can have other sources, whose messages must not
// be received. So the receiver peeks at the group's dead letters there, and acknowledges them by their sequences.
type receiver struct {
	*session
	queue string
	group api.Group

	cursor   string          // continues the current pass over the dead letters
	returned map[string]bool // the handlers of the peeked dead letters that are not acknowledged
	ownDone  bool            // the group has been polled for its own dead letters
}

func (s *session) newReceiver(queue string, g api.Group) *receiver {
	return &receiver{session: s, queue: queue, group: g, returned: make(map[string]bool)}
}

// next returns an empty batch if nothing arrives in time.
func (r *receiver) next(ctx context.Context, req client.Consume) (batch []api.Delivery, err error) {
	if req.Dead {
		if batch, err = r.peekStored(ctx, req.Max); err != nil {
			return nil, err
		}
		ownWait := api.Value(r.group.DeadAvailable) > 0 && !r.ownDone
		if len(batch) == req.Max || len(batch) > 0 && !ownWait {
			return batch, nil
		}
		req.Max -= len(batch)
		r.ownDone = true
	}
	received, err := r.ConsumeBulk(ctx, r.queue, r.group.ID, req)
	return append(received, batch...), err
}

// acknowledge settles a batch of next.
func (r *receiver) acknowledge(dead bool, batch []api.Delivery) error {
	acks := make([]api.Ack, len(batch))
	for i, d := range batch {
		acks[i].Handler = d.Handler
		delete(r.returned, d.Handler)
	}
	return r.settle(r.queue, r.group.ID, dead, acks)
}

// peekStored returns the group's next dead letters in its dead-letter queue, except those in flight there.
func (r *receiver) peekStored(ctx context.Context, limit int) (batch []api.Delivery, _ error) {
	for more := true; more && len(batch) < limit; more = r.cursor != "" {
		page, err := r.peek(ctx, r.cursor, limit-len(batch))
		if err != nil {
			return nil, err
		}
		r.cursor = page.Next
		for _, m := range page.Messages {
			if !isStored(m) || m.State == string(domain.Leased) {
				continue
			}
			if d := deliveryOf(m); !r.returned[d.Handler] {
				r.returned[d.Handler] = true
				batch = append(batch, d)
			}
		}
	}
	return batch, nil
}

// unsettled counts the messages or dead letters that the group has not acknowledged.
func (r *receiver) unsettled(ctx context.Context, dead bool) (int64, error) {
	groups, err := retryTransient(ctx, func() ([]api.Group, error) { return r.Groups(ctx, r.queue) })
	i := slices.IndexFunc(groups, func(g api.Group) bool { return g.ID == r.group.ID })
	if i < 0 {
		return 0, err
	}
	if !dead {
		return groups[i].Available, nil
	}
	stored, err := r.countStored(ctx)
	return stored + api.Value(groups[i].DeadAvailable), err
}

// countStored counts the group's dead letters in its dead-letter queue.
func (r *receiver) countStored(ctx context.Context) (n int64, _ error) {
	for cursor, more := "", true; more; more = cursor != "" {
		page, err := r.peek(ctx, cursor, domain.MaxPeek)
		if err != nil {
			return 0, err
		}
		cursor = page.Next
		for _, m := range page.Messages {
			if isStored(m) {
				n++
			}
		}
	}
	return n, nil
}

// peek lists the group's dead letters. A caller that may only consume gets none, unless the group has a dead-letter queue.
func (r *receiver) peek(ctx context.Context, cursor string, limit int) (api.Page, error) {
	p := client.Peek{Source: string(domain.InDead), Group: r.group.ID, Cursor: cursor, Limit: limit}
	page, err := retryTransient(ctx, func() (api.Page, error) { return r.Peek(ctx, r.queue, p) })
	if !hasStatus(err, http.StatusForbidden) {
		return page, err
	}
	q, failed := r.session.queue(r.queue)
	hasQueue := deadLetterQueueOf(q) != "" || api.Value(r.group.Target).DeadLetterQueue != ""
	if failed == nil && !hasQueue {
		return api.Page{}, nil
	}
	return page, errors.Join(fmt.Errorf(`reading the dead letters in a dead-letter queue requires the "inspect" permission: %w`, err), failed)
}

func isStored(m api.Peeked) bool { return m.Dead != nil && m.Dead.StoredIn != "" }

func deliveryOf(m api.Peeked) (d api.Delivery) {
	d.Message.Body, d.Message.Attributes, d.Message.GroupKey = m.Body, m.Attributes, m.GroupKey
	d.Handler = api.StoredLetter{Queue: m.Dead.StoredIn, Sequence: m.Sequence}.String()
	d.Meta = &api.Meta{ID: m.ID, Sequence: m.Sequence, Sent: m.Sent, MessageTags: m.MessageTags, Deliveries: 1}
	return d
}
