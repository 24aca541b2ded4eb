package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"dms/facade/api"
	"dms/facade/client"
	"dms/facade/service/sqsqueue"
	"dms/mapping/domain"
	"dms/tenancy/base/tick"

	"github.com/aws/aws-sdk-go-v2/aws/arn"
	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"
)

const (
	// queuesAtOnce limits a move that ends. One that follows polls every queue.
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
	// Force accepts a queue whose redrive policy allows only one receive.
	Force bool
	// Visibility is how long the messages of a killed move stay hidden at the source.
	Visibility time.Duration
	// Report gets problems as they happen, from several goroutines.
	Report func(string)

	queues    []*queueMove
	moved     atomic.Int64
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
	// Remaining is the source's approximate count at the end, with rejected, delayed and in-flight messages. nil means unknown.
	Remaining *int   `json:"remaining"`
	Error     string `json:"error,omitempty"`
}

// Prepare selects the queues whose names match a pattern, and returns their number. It checks all of them, and receives nothing.
func (m *Move) Prepare(ctx context.Context, patterns []string) (int, error) {
	var list api.QueueList
	if err := m.Target.Call(ctx, http.MethodGet, "/queues?include_sqs=true", nil, &list); err != nil {
		return 0, err
	}
	queues, names, err := m.Source.queues(ctx, patterns)
	if err := cmp.Or(err, m.Source.checkPatterns(patterns, names)); err != nil {
		return 0, err
	}
	var problems []error
	redriven := 0
	for _, q := range queues {
		var target api.Queue
		if i := slices.IndexFunc(list.Queues, func(t api.Queue) bool { return t.Name == q.name }); i >= 0 {
			target = list.Queues[i]
		}
		if err := m.check(q, target); err != nil {
			problems = append(problems, about("queue", q.name, err))
		}
		if q.attributes.Redrive().Target != "" {
			redriven++
		}
		m.backlog += int64(count(q.attributes))
		m.queues = append(m.queues, &queueMove{Move: m, queue: q, target: target.ID, held: make(map[string]lease), blocked: make(map[string]bool)})
	}
	if len(problems) > domain.MaxBatch {
		problems = append(problems[:domain.MaxBatch], fmt.Errorf("and %d more", len(problems)-domain.MaxBatch))
	}
	if redriven > 0 && problems == nil {
		m.Report(fmt.Sprintf("queues with a redrive policy (%d): each run that leaves a message at the source counts towards its maxReceiveCount", redriven))
	}
	return len(queues), errors.Join(problems...)
}

func (m *Move) check(q *queue, target api.Queue) error {
	own, _ := arn.Parse(target.ARN)
	switch {
	case target.ID == "":
		return errors.New(`the project has no such queue; apply the output of "dms migrate definitions" first`)
	// A service can have many addresses, and two emulators the same account, so the time of creation decides.
	case own.AccountID == q.arn.AccountID && q.attributes[sqsqueue.CreatedTimestamp] == strconv.FormatInt(target.CreatedMillis/1000, 10):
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

// Run moves the prepared queues. The failure of one does not stop the others. When ctx ends, it finishes the requests under way.
func (m *Move) Run(ctx context.Context) []Result {
	m.memory, m.receivers = semaphore.NewWeighted(memory), semaphore.NewWeighted(extraReceivers)
	last := make(map[string]bool) // dead-letter queues, which the receives from other queues can add to
	for _, q := range m.queues {
		target := q.attributes.Redrive().Target
		last[target[strings.LastIndex(target, ":")+1:]] = !m.Follow
	}
	results := make([]Result, len(m.queues))
	for _, phase := range []bool{false, true} {
		var all errgroup.Group
		if !m.Follow {
			all.SetLimit(queuesAtOnce)
		}
		for i, q := range m.queues {
			if last[q.name] == phase {
				all.Go(func() error { results[i] = q.run(ctx); return nil })
			}
		}
		_ = all.Wait() // the results have the errors
	}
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
