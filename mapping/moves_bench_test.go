package mapping

import (
	"math/rand/v2"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"dms/mapping/domain"
	"dms/tenancy/base/tick"

	"golang.org/x/sync/errgroup"
)

// BenchmarkMoves compares each way of moving messages with a bulk send. Every row ends when four bulk consumers have acknowledged
// the last message at its destination. Run it with -benchtime 100000x.
func BenchmarkMoves(b *testing.B) {
	var bulk, bulkCPU time.Duration
	sent := 1
	b.Run("bulk send", func(b *testing.B) {
		f := newMoveFixture(b, domain.NewQueue{})
		b.ResetTimer()
		used := cpuTime()
		f.fill(b, nil)
		f.drain(b, f.group, true)
		bulk, bulkCPU, sent = b.Elapsed(), cpuTime()-used, b.N
	})
	b.Run("backlog", func(b *testing.B) {
		f := newMoveFixture(b, domain.NewQueue{})
		f.fill(b, nil)
		b.ResetTimer()
		f.drain(b, f.group, true)
	})
	for _, c := range []struct {
		name   string
		mode   domain.Mode
		spread time.Duration
	}{{"due at once", domain.Normal, 1}, {"due at once in FIFO", domain.FIFO, 1}, {"due within a second", domain.Normal, time.Second}} {
		b.Run(c.name, func(b *testing.B) {
			f := newMoveFixture(b, domain.NewQueue{Mode: c.mode})
			send := func(queue domain.QueueRef, delay time.Duration) {
				if _, err := f.b.Send(b.Context(), queue, domain.Send{Messages: []domain.Message{{Payload: payload("a"), Delay: delay}}}); err != nil {
					b.Fatal(err)
				}
			}
			send(f.queue, domain.MaxDelay) // it stays at the front of the stream
			due := time.Now().Add(2*time.Second + max(time.Duration(b.N)*300*time.Microsecond, 5*bulk*time.Duration(b.N)/time.Duration(sent)))
			f.fill(b, func(m *domain.Message) { m.Schedule(due.Add(rand.N(c.spread)).Format(time.RFC3339Nano)) })
			// Another queue's message falls due during the burst.
			other, group := newQueue(b, f.b, f.p, domain.NewQueue{Name: "other"})
			otherDue, late := due.Add(100*time.Millisecond), make(chan time.Duration, 1)
			send(other, time.Until(otherDue))
			go func() {
				_, _ = f.b.Receive(b.Context(), group, live(1, 10*time.Minute))
				late <- time.Since(otherDue)
			}()
			if time.Now().After(due) {
				b.Skip("the machine is too busy to send the messages before they are due")
			}
			tick.Sleep(b.Context(), time.Until(due))
			b.ResetTimer()
			used := cpuTime()
			f.drain(b, f.group, true)
			b.ReportMetric(float64((<-late).Milliseconds()), "ms-late-in-other-queue")
			if bulk > 0 {
				b.ReportMetric(b.Elapsed().Seconds()/bulk.Seconds(), "x-bulk-send")
				b.ReportMetric((cpuTime()-used).Seconds()/bulkCPU.Seconds(), "x-its-CPU")
			}
		})
	}
	b.Run("dead letters", func(b *testing.B) {
		f := newMoveFixture(b, domain.NewQueue{MaxConsumeCount: 1})
		f.fill(b, nil)
		b.ResetTimer()
		f.drain(b, f.group, false)
	})
	b.Run("redrive", func(b *testing.B) {
		f := newMoveFixture(b, domain.NewQueue{MaxConsumeCount: 1})
		f.fill(b, nil)
		f.drain(b, f.group, false)
		b.ResetTimer()
		if _, err := f.b.Redrive(b.Context(), f.group, domain.Redrive{Target: domain.ToQueue}); err != nil {
			b.Fatal(err)
		}
		f.drain(b, f.group, true)
	})
	b.Run("move task", func(b *testing.B) {
		f := newMoveFixture(b, domain.NewQueue{})
		to, group := newQueue(b, f.b, f.p, domain.NewQueue{Name: "to"})
		f.fill(b, nil)
		b.ResetTimer()
		if _, err := f.b.MoveQueued(b.Context(), f.queue, to.Queue, "to", 0); err != nil {
			b.Fatal(err)
		}
		f.drain(b, group, true)
	})
	b.Run("copies", func(b *testing.B) {
		f := newMoveFixture(b, domain.NewQueue{})
		to, group := newQueue(b, f.b, f.p, domain.NewQueue{Name: "to"})
		f.fill(b, nil)
		b.ResetTimer()
		copies := domain.NewGroup{Name: "copies", Position: &domain.Position{To: domain.AtBegin}, Routing: domain.Routing{Target: &domain.GroupTarget{Queue: domain.Destination{ID: to.Queue}}}}
		if _, err := f.b.CreateGroupsAt(b.Context(), f.queue, []domain.NewGroup{copies}); err != nil {
			b.Fatal(err)
		}
		f.drain(b, group, true)
	})
}

func cpuTime() time.Duration {
	var u syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &u)
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

type moveFixture struct{ fixture }

func newMoveFixture(b *testing.B, q domain.NewQueue) moveFixture {
	p := projectWithQuota(b, 256<<20)
	f := fixture{b: newBroker(b, p, 0, 1), p: p}
	f.queue, f.group = newQueue(b, f.b, p, q)
	return moveFixture{f}
}

// fill sends b.N messages. edit may be nil.
func (f moveFixture) fill(b *testing.B, edit func(*domain.Message)) {
	for left := b.N; left > 0; left -= domain.MaxBulkSend {
		messages := numberedMessages(min(left, domain.MaxBulkSend), func(_ int, m *domain.Message) {
			if edit != nil {
				edit(m)
			}
		})
		if _, err := f.b.Send(b.Context(), f.queue, domain.Send{Messages: messages}); err != nil {
			b.Fatal(err)
		}
	}
}

// drain acknowledges or fails b.N messages.
func (f moveFixture) drain(b *testing.B, group domain.GroupRef, success bool) {
	var settled atomic.Int64
	done := make(chan struct{})
	var consumers errgroup.Group
	for range 4 {
		consumers.Go(func() error {
			for settled.Load() < int64(b.N) {
				batch, err := f.b.Receive(b.Context(), group, domain.Receive{Kind: domain.Live, Max: 100, Wait: time.Second, AckWait: time.Minute, Until: done})
				all := acks(batch.Deliveries)
				for i := range all {
					all[i].Success = success
				}
				if err == nil && len(all) > 0 {
					_, err = f.b.AcknowledgeEach(b.Context(), group, domain.Live, all)
				}
				if err != nil {
					return err
				}
				if n := int64(len(all)); n > 0 && settled.Add(n) == int64(b.N) {
					close(done)
				}
			}
			return nil
		})
	}
	if err := consumers.Wait(); err != nil {
		b.Fatal(err)
	}
	b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "messages/s")
}
