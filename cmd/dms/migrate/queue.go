package migrate

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"dms/facade/client"
	"dms/facade/service/sqsqueue"
	"dms/mapping/domain"
	"dms/tenancy/base/tick"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
)

const (
	// receiversPerQueue limits the extra receivers of one queue.
	receiversPerQueue = 15
	// minWeight is the least that a batch counts towards memory. That keeps a move far below the in-flight limit of SQS, 120,000.
	minWeight = 256 << 10
	// A receive waits for shortWait seconds, or for longWait in a move that follows.
	shortWait, longWait = 1, 20
	// idleWait is the longest wait, in seconds, of a receive from a queue that seems empty.
	idleWait = 5
)

// queueMove moves one queue. Receivers pass batches to one goroutine, which stores as many as are waiting in one request and then
// starts their deletion. A FIFO source returns no message of a key while an earlier one is in flight, which keeps the order.
type queueMove struct {
	*Move
	*queue
	target string // the queue's ID in the project
	// deadLetterSources has the project's queues whose dead-letter queue is the target, and whether the caller may send to each.
	deadLetterSources map[string]bool

	releaseSlot func() // lets another queue start; see queuesAtOnce
	knownEmpty  atomic.Bool

	fail      func(error) // stops the move at its first error
	batches   chan batch
	receiving sync.WaitGroup
	deleting  sync.WaitGroup
	extra     atomic.Int32 // receivers
	pending   atomic.Int32 // batches between their receive and their deletion
	deleted   atomic.Int64

	mu   sync.Mutex
	held map[identity]lease // received and not deleted

	rejected, left int             // left also counts the messages behind a rejected one; only the storing goroutine uses these
	blocked        map[string]bool // FIFO keys with a rejected message
}

// lease is the latest receive of a message.
type lease struct {
	handle *string
	since  time.Time
}

type batch struct {
	messages []*message
	weight   int64
}

func (q *queueMove) run(ctx context.Context) Result {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	r := Result{Queue: q.name}
	var failure sync.Once
	q.fail = func(err error) {
		if err != nil && !errors.Is(err, context.Canceled) {
			failure.Do(func() {
				stop()
				r.Error = err.Error()
				q.Report(fmt.Sprintf("queue %q stopped: %v", q.name, err))
			})
		}
	}
	q.batches = make(chan batch, domain.MaxBulkSend/domain.MaxBatch/2)
	keeping, stopKeeping := context.WithCancel(context.WithoutCancel(ctx))
	var keeper sync.WaitGroup
	keeper.Go(func() {
		for tick.Sleep(keeping, q.Visibility/4) {
			q.hide(keeping, q.Visibility/4, q.Visibility)
		}
	})
	go func() {
		q.fail(q.poll(ctx))
		q.receiving.Wait()
		close(q.batches)
	}()
	q.storeAll(ctx)
	q.deleting.Wait()
	stopKeeping()
	keeper.Wait()

	r.Moved, r.Rejected = q.deleted.Load(), q.rejected
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 10*time.Second)
	defer cancel()
	q.hide(ctx, 0, 0)
	a, err := q.Source.attributes(ctx, q.queue)
	inGroups := q.reportGroups(a)
	if remaining := count(a) + inGroups; err == nil && (remaining > 0 || q.knownEmpty.Load()) {
		r.Remaining = &remaining
	}
	return r
}

// reportGroups reports and counts the messages of a DMS source that SQS cannot receive.
func (q *queueMove) reportGroups(a sqsqueue.Attributes) (total int) {
	for _, g := range a.UnreachedGroups() {
		left := g.Backlog + g.DeadLetters
		if left == 0 {
			continue
		}
		total += int(left)
		q.Report(fmt.Sprintf(`queue %q: consumer group %q keeps messages at the source (backlog: %d, dead letters: %d); `+
			`consume them there, copy them with "dms message export", or purge them`, q.name, g.Name, g.Backlog, g.DeadLetters))
	}
	return total
}

// poll receives until the queue is known to be empty, or the messages that remain cannot be moved. A move that follows never ends.
func (q *queueMove) poll(ctx context.Context) error {
	// A queue that yields nothing is given the time for a killed move's messages to reappear, and for its counts to fall.
	patience := q.Visibility + 5*time.Second + q.CountLag
	idle := false
	for active := time.Now(); ctx.Err() == nil; {
		busy := q.pending.Load() > 0 || q.extra.Load() > 0 // the source may hold back messages until those are deleted
		n, err := q.receive(ctx, q.waitSeconds(idle))
		if err != nil {
			return err
		}
		if idle = n == 0 && !busy; !idle {
			active = time.Now()
			continue
		}
		q.releaseSlot()
		remaining, err := q.checkEmpty(ctx)
		if err != nil {
			return err
		}
		rejected := len(q.leases(0))
		onlyRejected := rejected > 0 && remaining <= rejected
		stuck := remaining > 0 && time.Since(active) > patience
		if !q.Follow && (q.knownEmpty.Load() || onlyRejected || stuck) {
			return nil
		}
	}
	return nil
}

func (q *queueMove) waitSeconds(idle bool) int32 {
	switch {
	case q.Follow:
		return longWait
	case idle && q.CountLag >= CountLag:
		return idleWait
	}
	return shortWait
}

// checkEmpty follows a receive without messages. It returns the source's count, and updates knownEmpty.
func (q *queueMove) checkEmpty(ctx context.Context) (remaining int, _ error) {
	asked := time.Now()
	err := q.retry(ctx, func(context.Context) error {
		a, err := q.Source.attributes(ctx, q.queue)
		remaining = count(a)
		return err
	})
	if err != nil {
		return 0, err
	}
	if remaining > 0 || len(q.leases(0)) > 0 {
		q.markBusy()
		return remaining, nil
	}
	q.emptiness.markIdle(q)
	lasted, allIdle := q.emptiness.lasted()
	lastedWhenAsked := max(lasted-time.Since(asked), 0)
	if allIdle && lastedWhenAsked >= q.CountLag {
		q.knownEmpty.Store(true)
	}
	return 0, nil
}

func (q *queueMove) markBusy() {
	q.knownEmpty.Store(false)
	q.emptiness.markBusy(q)
}

// receive passes on one batch, and returns its size. A full batch starts another receiver, which ends when it gets no full batch.
func (q *queueMove) receive(ctx context.Context, wait int32) (int, error) {
	in := &sqs.ReceiveMessageInput{
		QueueUrl: &q.url, MaxNumberOfMessages: domain.MaxBatch, WaitTimeSeconds: wait, VisibilityTimeout: int32(client.Seconds(q.Visibility)),
		MessageAttributeNames: []string{"All"}, MessageSystemAttributeNames: []types.MessageSystemAttributeName{"All"},
		//lint:ignore SA1019 older servers know only this parameter
		AttributeNames: []types.QueueAttributeName{"All"},
	}
	if q.fifo() {
		in.ReceiveRequestAttemptId = new(rand.Text()) // the retry after a lost response gets the same messages
	}
	var out *sqs.ReceiveMessageOutput
	err := q.retry(ctx, func(context.Context) (err error) {
		out, err = q.Source.sqs.ReceiveMessage(ctx, in)
		return err
	})
	if err != nil || len(out.Messages) == 0 {
		return 0, err
	}
	q.markBusy()
	ids := make([]identity, len(out.Messages))
	for i, m := range out.Messages {
		ids[i] = identify(q.arn.AccountID, m)
	}
	q.mu.Lock()
	for i, m := range out.Messages {
		q.held[ids[i]] = lease{m.ReceiptHandle, time.Now()}
	}
	q.mu.Unlock()
	var b batch
	for i, received := range out.Messages {
		m, err := q.convert(received, ids[i])
		if err != nil {
			return 0, err
		}
		b.messages, b.weight = append(b.messages, m), b.weight+int64(len(m.json))
	}
	b.weight = min(max(b.weight, minWeight), memory)
	if err := q.memory.Acquire(ctx, b.weight); err != nil {
		return 0, err
	}
	q.pending.Add(1)
	q.batches <- b
	if len(b.messages) == domain.MaxBatch && q.extra.Load() < receiversPerQueue && q.receivers.TryAcquire(1) {
		q.extra.Add(1)
		q.receiving.Go(func() {
			defer q.receivers.Release(1)
			defer q.extra.Add(-1)
			for n, err := domain.MaxBatch, error(nil); n == domain.MaxBatch; q.fail(err) {
				n, err = q.receive(ctx, shortWait)
			}
		})
	}
	return len(b.messages), nil
}

func (q *queueMove) finish(ctx context.Context, b batch) {
	defer q.pending.Add(-1)
	defer q.memory.Release(b.weight)
	stored := slices.DeleteFunc(b.messages, func(m *message) bool { return !m.stored })
	if len(stored) == 0 {
		return
	}
	err := q.retry(ctx, func(ctx context.Context) error {
		in := &sqs.DeleteMessageBatchInput{QueueUrl: &q.url}
		for i, m := range stored {
			in.Entries = append(in.Entries, types.DeleteMessageBatchRequestEntry{Id: new(strconv.Itoa(i)), ReceiptHandle: m.handle})
		}
		out, err := q.Source.sqs.DeleteMessageBatch(ctx, in)
		if err != nil {
			return err
		}
		var again []*message
		q.mu.Lock()
		defer q.mu.Unlock()
		for i, m := range stored {
			at := slices.IndexFunc(out.Failed, func(f types.BatchResultErrorEntry) bool { return aws.ToString(f.Id) == strconv.Itoa(i) })
			if at >= 0 && !expired(out.Failed[at]) { // a message with an expired handle is received again, and not stored twice
				f := out.Failed[at]
				if again, err = append(again, m), errors.New(aws.ToString(f.Code)+": "+aws.ToString(f.Message)); !f.SenderFault {
					err = fmt.Errorf("%w: %w", errTransient, err)
				}
				continue
			}
			if q.held[m.identity].handle == m.handle {
				delete(q.held, m.identity)
			}
			if q.distinct.add(q, m.identity) {
				q.deleted.Add(1)
				q.moved.Add(1)
			}
		}
		stored = again
		return err
	})
	if err != nil {
		q.fail(fmt.Errorf("messages are stored in DMS, but not deleted at the source: %w", err))
	}
}

func expired(f types.BatchResultErrorEntry) bool {
	return strings.Contains(aws.ToString(f.Code)+aws.ToString(f.Message), "ReceiptHandle")
}

// leases returns the receipt handles of the messages that have been held for at least the given time.
func (q *queueMove) leases(age time.Duration) (handles []*string) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, l := range q.held {
		if time.Since(l.since) >= age {
			handles = append(handles, l.handle)
		}
	}
	return handles
}

// hide sets the visibility timeout of held messages. A message that reappeared would count another receive towards the source's
// redrive policy, and once it is dead-lettered, the later ones of its key would overtake it.
func (q *queueMove) hide(ctx context.Context, age, timeout time.Duration) {
	chunks := slices.Collect(slices.Chunk(q.leases(age), domain.MaxBatch))
	_ = each(ctx, len(chunks), func(ctx context.Context, n int) error {
		in := &sqs.ChangeMessageVisibilityBatchInput{QueueUrl: &q.url}
		for i, handle := range chunks[n] {
			in.Entries = append(in.Entries, types.ChangeMessageVisibilityBatchRequestEntry{
				Id: new(strconv.Itoa(i)), ReceiptHandle: handle, VisibilityTimeout: int32(client.Seconds(timeout)),
			})
		}
		// An entry fails if its message has just been deleted, or will be received again.
		if _, err := q.Source.sqs.ChangeMessageVisibilityBatch(ctx, in); err != nil && ctx.Err() == nil && !transient(err) {
			q.fail(err)
		}
		return nil
	})
}
