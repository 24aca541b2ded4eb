package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"dms/facade/api"
	"dms/facade/client"
	"dms/facade/service/sqsqueue"
	"dms/mapping/domain"
	"dms/tenancy/base/tick"

	"github.com/aws/aws-sdk-go-v2/aws/arn"
	"golang.org/x/sync/semaphore"
)

const (
	// queuesAtOnce limits how many queues move their backlog at once, unless the move follows. Empty queues are all polled.
	queuesAtOnce = 64
	// extraReceivers is how many receivers all queues share, beside the one that each queue has.
	extraReceivers = 32
	// memory limits the bytes of messages between their receive and their deletion. Each receiver can hold one more batch.
	memory = 64 << 20
)

// Move moves the messages of a source's queues to the project's queues of the same names.
type Move struct {
	Source *Source
	Target *client.Client
	// Follow keeps the move running until its context ends.
	Follow bool
	// Force accepts a queue whose redrive policy allows only one receive, and a destination that is nearly full.
	Force bool
	// CountLag is how long the source's counts can take to include a message. Queues are empty once they have seemed so for as long.
	CountLag time.Duration
	// Visibility is how long the messages of a killed move stay hidden at the source.
	Visibility time.Duration
	// Report gets problems as they happen, from several goroutines.
	Report func(string)

	queues    []*queueMove
	moved     atomic.Int64
	distinct  tally
	emptiness emptiness
	backlog   int64
	lastRetry atomic.Int64 // when a retry was last reported, in Unix seconds
	memory    *semaphore.Weighted
	receivers *semaphore.Weighted
}

// Result is the outcome for one queue.
type Result struct {
	Queue    string `json:"queue"`
	Moved    int64  `json:"moved"`
	Rejected int    `json:"rejected"`
	// Remaining is the source's approximate count at the end, with rejected, delayed and in-flight messages, and with those that
	// only the consumer groups of a DMS source can receive. It is 0 only if the queue is known to be empty. nil means unknown.
	Remaining *int   `json:"remaining"`
	Error     string `json:"error,omitempty"`
}

// Prepare selects the queues whose names match a pattern, and returns their number. It checks all of them, and receives nothing.
func (m *Move) Prepare(ctx context.Context, patterns []string) (int, error) {
	project, err := m.readDestination(ctx)
	if err != nil {
		return 0, err
	}
	queues, names, err := m.Source.queues(ctx, patterns)
	if err := cmp.Or(err, m.Source.checkPatterns(patterns, names)); err != nil {
		return 0, err
	}
	var problems []error
	redriven := 0
	for _, q := range queues {
		move, err := m.prepareQueue(ctx, q, project)
		if err != nil {
			problems = append(problems, about("queue", q.name, err))
			continue
		}
		if q.attributes.Redrive().Target != "" {
			redriven++
		}
		m.backlog += int64(count(q.attributes))
		m.queues = append(m.queues, move)
	}
	if len(problems) > domain.MaxBatch {
		problems = append(problems[:domain.MaxBatch], fmt.Errorf("and %d more", len(problems)-domain.MaxBatch))
	}
	if len(problems) > 0 {
		return 0, fmt.Errorf("%w\nno message was received from the source", errors.Join(problems...))
	}
	if redriven > 0 {
		m.Report(fmt.Sprintf("queues with a redrive policy (%d): each run that leaves a message at the source counts towards its maxReceiveCount", redriven))
	}
	return len(queues), nil
}

func (m *Move) prepareQueue(ctx context.Context, q *queue, project destination) (*queueMove, error) {
	if q.unreadable != nil {
		return nil, q.unreadable
	}
	target := project.queues[q.name]
	if err := m.check(ctx, q, target); err != nil {
		return nil, err
	}
	if err := m.checkAccess(ctx, target.ID); err != nil {
		return nil, err
	}
	if err := project.checkRoom(target); err != nil && !m.Force {
		return nil, err
	}
	move := &queueMove{
		Move: m, queue: q, target: target.ID,
		deadLetterSources: make(map[string]bool), held: make(map[identity]lease), blocked: make(map[string]bool),
	}
	for _, source := range target.DeadSources {
		move.deadLetterSources[source.Name] = m.checkAccess(ctx, source.ID) == nil
	}
	return move, nil
}

// isTarget reports whether a queue of the source is the project's own. A service can have many addresses, and two services the same
// account, so the time of creation decides. If that is the same second too, only another queue ID tells the queues apart.
func (m *Move) isTarget(ctx context.Context, q *queue, target api.Queue) bool {
	own, _ := arn.Parse(target.ARN)
	created := strconv.FormatInt(target.CreatedMillis/1000, 10)
	if own.AccountID != q.arn.AccountID || q.attributes[sqsqueue.CreatedTimestamp] != created {
		return false
	}
	id := m.Source.queueID(ctx, q)
	return id == "" || id == target.ID
}

func (m *Move) check(ctx context.Context, q *queue, target api.Queue) error {
	switch {
	case target.ID == "":
		return errors.New(`the project has no such queue; apply the output of "dms migrate definitions" first`)
	case m.isTarget(ctx, q, target):
		return errors.New("the source is the project's own queue, which cannot be moved into itself")
	case q.fifo() && target.Mode != string(domain.FIFO):
		return errors.New("the project's queue is not a FIFO queue, and would not keep the order")
	case q.attributes.Redrive().MaxReceiveCount == 1 && !m.Force:
		return errors.New("maxReceiveCount is 1, so an interruption would send messages to the source's dead-letter queue; raise it, or pass --force")
	}
	return nil
}

// count returns the approximate number of all messages of a queue.
func count(a sqsqueue.Attributes) int {
	return a.Number(sqsqueue.ApproximateVisible) + a.Number(sqsqueue.ApproximateInFlight) + a.Number(sqsqueue.ApproximateDelayed)
}

// Progress returns how many messages have been moved, and about how many the source had at the start.
func (m *Move) Progress() (moved, backlog int64) { return m.moved.Load(), m.backlog }

// Confirming returns how much longer all queues must seem empty until the move ends. ok is false while one of them has messages.
func (m *Move) Confirming() (left time.Duration, ok bool) {
	lasted, ok := m.emptiness.lasted()
	return m.CountLag - lasted, ok && lasted < m.CountLag
}

// Run moves the prepared queues. The failure of one does not stop the others. When ctx ends, it finishes the requests under way.
func (m *Move) Run(ctx context.Context) []Result {
	m.memory = semaphore.NewWeighted(memory)
	m.receivers = semaphore.NewWeighted(extraReceivers)
	for _, q := range m.queues {
		m.emptiness.markBusy(q)
	}
	slots := make(chan struct{}, queuesAtOnce)
	if m.Follow {
		slots = make(chan struct{}, len(m.queues))
	}
	results := make([]Result, len(m.queues))
	var all sync.WaitGroup
	for i, q := range m.queues {
		slots <- struct{}{}
		q.releaseSlot = sync.OnceFunc(func() { <-slots })
		all.Go(func() {
			defer q.releaseSlot()
			defer m.emptiness.markIdle(q)
			results[i] = q.run(ctx)
		})
	}
	all.Wait()
	return results
}

// retry repeats a request to either side until it succeeds, fails for good, or ctx ends. An attempt itself is not interrupted.
func (m *Move) retry(ctx context.Context, request func(context.Context) error) error {
	for attempt := 1; ; attempt++ {
		err := request(context.WithoutCancel(ctx))
		if err == nil || !transient(err) {
			return err
		}
		if now, last := time.Now().Unix(), m.lastRetry.Load(); attempt > 2 && now-last >= 30 && m.lastRetry.CompareAndSwap(last, now) {
			m.Report("retrying: " + err.Error())
		}
		if !tick.Sleep(ctx, backoff(attempt)) {
			return err
		}
	}
}

// errTransient marks the failure of single entries of a batch.
var errTransient = errors.New("temporary failure")

var retryable = newRetryer().IsErrorRetryable

func transient(err error) bool {
	if e, ok := errors.AsType[*client.Error](err); ok {
		return e.Status >= http.StatusInternalServerError || e.Status == http.StatusTooManyRequests
	}
	return errors.Is(err, errTransient) || retryable(err)
}
