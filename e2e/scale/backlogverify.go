package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"dms/cmd/dms/load"
)

const (
	sampledPages = 10 // per check, besides the ends of each queue
	pageSize     = 100
	// countsLag is how long a count may be stale, for example while a replica catches up.
	countsLag = 3 * time.Minute
)

// verify checks the count of every queue and samples its contents, through one node.
func (r *backlogRun) verify(ctx context.Context, node int) error {
	_, err := load.Each(ctx, len(r.state.Queues), 8, func(ctx context.Context, i int) error {
		q := r.state.Queues[i]
		if err := r.retry(ctx, countsLag, func() (bool, error) { return true, r.verifyCount(ctx, node, q) }); err != nil || q.Stored == 0 {
			return err
		}
		starts := []int{1, max(q.Stored-pageSize+1, 1)}
		for range min(sampledPages/r.o.queues+1, q.Stored/(10*pageSize)) {
			starts = append(starts, 1+rand.IntN(q.Stored))
		}
		for _, from := range starts {
			if err := r.verifyPage(ctx, node, q, from); err != nil {
				return fmt.Errorf("queue %d: %w", q.Number, err)
			}
		}
		return nil
	})
	return err
}

// verifyCount also settles how many unconfirmed messages were stored.
func (r *backlogRun) verifyCount(ctx context.Context, node int, q *backlogQueue) error {
	var got struct {
		Messages int `json:"produced_messages"`
	}
	if err := r.call(ctx, node, q, request{path: q.Path}, &got); err != nil {
		return err
	}
	if got.Messages < q.Stored || got.Messages > q.Stored+q.Unconfirmed {
		return fmt.Errorf("queue %d holds %d messages; %d were confirmed and %d unconfirmed", q.Number, got.Messages, q.Stored, q.Unconfirmed)
	}
	q.Stored, q.Unconfirmed = got.Messages, 0
	return nil
}

type peeked struct {
	Sequence int
	Body     string
}

func (r *backlogRun) verifyPage(ctx context.Context, node int, q *backlogQueue, from int) error {
	return r.retry(ctx, countsLag, func() (bool, error) {
		var page struct{ Messages []peeked }
		if err := r.call(ctx, node, q, request{path: fmt.Sprintf("%s/messages?limit=%d&from_sequence=%d", q.Path, pageSize, from)}, &page); err != nil {
			return false, err
		}
		if want := min(pageSize, q.Stored-from+1); len(page.Messages) < want {
			return true, fmt.Errorf("found %d of %d messages from sequence %d", len(page.Messages), want, from)
		}
		return false, checkPage(r.o.body, q.Number, from, page.Messages)
	})
}

// checkPage requires intact messages without gaps, and each batch contiguous and in order.
func checkPage(size bodySize, queue, from int, page []peeked) error {
	lastBatch, lastLeft := "", 0
	for i, m := range page {
		batch, left, err := size.parse(queue, m.Body)
		switch {
		case err != nil:
			return err
		case m.Sequence != from+i:
			return fmt.Errorf("sequence %d is missing", from+i)
		case lastLeft > 0 && (batch != lastBatch || left != lastLeft-1):
			return fmt.Errorf("a batch is incomplete or out of order at sequence %d", m.Sequence)
		}
		lastBatch, lastLeft = batch, left
	}
	return nil
}

func (r *backlogRun) groupCounts(ctx context.Context, queues []*backlogQueue) (consumed int64, available int, err error) {
	for _, q := range queues {
		var got struct {
			Groups [1]struct {
				Consumed  int64 `json:"consumed_messages"`
				Available int   `json:"available_messages"`
			}
		}
		if err := r.call(ctx, 0, q, request{path: q.Path + "/groups"}, &got); err != nil {
			return 0, 0, err
		}
		consumed, available = consumed+got.Groups[0].Consumed, available+got.Groups[0].Available
	}
	return consumed, available, nil
}
