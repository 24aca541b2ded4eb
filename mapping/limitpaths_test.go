package mapping

import (
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"dms/deploy/engine/enginetest"
	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/mapping/store"
	"dms/tenancy/base/errcode"
)

func tagged(tag string, delay time.Duration) domain.Message {
	return domain.Message{Payload: []byte(`{"body":1,"tags":["` + tag + `"]}`), MessageTags: []string{tag}, Delay: delay}
}

func TestTheLimitOfTagSetsHoldsOnEveryPath(t *testing.T) {
	t.Parallel()
	ctx, p := t.Context(), newProject(t)
	b, other := newBroker(t, p, 0, 2), newBroker(t, p, 1, 2)
	full, _ := newQueue(t, b, p, domain.NewQueue{Name: "full"})
	one := func(tag string, delay time.Duration) domain.Send {
		return domain.Send{Messages: []domain.Message{tagged(tag, delay)}}
	}
	sendAll(t, b, full, one("stored", 0))
	sendAll(t, b, full, domain.Send{Messages: numberedMessages(schema.MaxTagSets-1, func(i int, m *domain.Message) { *m = tagged(fmt.Sprint("t", i), time.Hour) })})
	for _, delay := range []time.Duration{0, time.Hour} {
		_, err := other.Send(ctx, full, one("new", delay))
		wantCode(t, err, errcode.BadMessageTag)
		sendAll(t, other, full, one("t1", delay))
	}

	source, err := b.CreateQueue(ctx, p.ID, domain.NewQueue{Name: "source", Mode: domain.Normal, MaxConsumeCount: 1, SQS: map[string]string{domain.SQSDeadQueue: string(full.Queue)}})
	if err != nil {
		t.Fatal(err)
	}
	group := domain.GroupRef{QueueRef: source.Ref}
	if group.Group, err = b.CreateSQSGroup(ctx, source.Ref); err != nil {
		t.Fatal(err)
	}
	sendAll(t, b, source.Ref, one("new", 0))
	job, err := b.MoveQueued(ctx, source.Ref, full.Queue, "full", 0)
	if err != nil {
		t.Fatal(err)
	}
	if job = finished(t, b, group, job.ID); job.State != domain.JobFailed || job.Moved != 0 || !strings.Contains(job.Problem, "distinct tag sets") {
		t.Errorf("move task: %+v", job)
	}
	acknowledge(t, b, group, domain.Live, acks(receiveExactly(t, b, group, 1), false), 0)
	enginetest.Wait(t, func() string {
		if c := counters(t, b, group); c.DeadAvailable != 1 {
			return fmt.Sprintf("the group does not keep the dead letter: %+v", c)
		}
		return ""
	})
	if job, err = b.Redrive(ctx, group, domain.Redrive{Target: domain.ToOther, Other: full.Queue, Stop: true}); err != nil {
		t.Fatal(err)
	}
	if job = finished(t, b, group, job.ID); job.Moved != 0 {
		t.Errorf("redrive: %+v", job)
	}

	if _, err := b.Purge(ctx, full, domain.Purge{Source: domain.InDelay}); err != nil {
		t.Fatal(err)
	}
	sendAll(t, other, full, one("new", 0))
}

func TestConcurrentRequestsKeepToTheLimitOfRunningJobs(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	nodes := threeNodes(t, p)
	queue, group := newQueue(t, nodes[0], p, domain.NewQueue{})
	sendAll(t, nodes[0], queue, domain.Send{Messages: numberedMessages(domain.MaxBulkSend, func(int, *domain.Message) {})})
	var started atomic.Int64
	var clients sync.WaitGroup
	for i := range 12 {
		clients.Go(func() {
			switch _, err := nodes[i%3].MoveQueued(t.Context(), queue, group.Queue, "", 1); {
			case err == nil:
				started.Add(1)
			case !store.Has(err, errcode.TooManyRequests):
				t.Error(err)
			}
		})
	}
	clients.Wait()
	if n := started.Load(); n != domain.MaxRunningJobs {
		t.Errorf("%d jobs are running, want %d", n, domain.MaxRunningJobs)
	}
	jobs, err := nodes[0].Jobs(t.Context(), queue)
	if err == nil {
		_, err = nodes[0].CancelJob(t.Context(), queue, jobs[0].ID)
	}
	if err == nil {
		_, err = nodes[1].MoveQueued(t.Context(), queue, group.Queue, "", 1)
	}
	if err != nil {
		t.Errorf("starting a job in place of a cancelled one: %v", err)
	}
}

func TestConcurrentQueuesWithStreamsKeepToTheLimit(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	p.Limits.Queues = 2
	nodes := []*Broker{newBroker(t, p, 0, 2), newBroker(t, p, 1, 2)}
	var clients sync.WaitGroup
	for i := range 6 {
		clients.Go(func() {
			if _, err := nodes[i%2].CreateQueue(t.Context(), p.ID, domain.NewQueue{Name: fmt.Sprint("q", i), Mode: domain.Normal}); err != nil {
				wantCode(t, err, errcode.QuotaExceeded)
			}
		})
	}
	clients.Wait()
	if all, err := nodes[0].Queues(t.Context(), p.ID); err != nil || len(all) != 2 {
		t.Errorf("there are %d queues, want 2: %v", len(all), err)
	}
}
