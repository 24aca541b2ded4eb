package mapping

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"dms/deploy/engine/enginetest"
	"dms/mapping/dms"
	"dms/mapping/layout"
	"dms/tenancy/streams"
)

// memoryBackup is an in-memory backup: message bodies by stream and sequence.
type memoryBackup map[string]map[uint64]string

func (b memoryBackup) take(stream string, anew bool, all []streams.Message) error {
	if anew || b[stream] == nil {
		b[stream] = make(map[uint64]string)
	}
	for _, m := range all {
		b[stream][m.Seq] = string(m.Payload)
	}
	return nil
}

// bodies counts how many times a restore would recover each message body.
func (b memoryBackup) bodies(all []BackedUp) map[string]int {
	found := make(map[string]int)
	for _, s := range all {
		if s.Config.Name == layout.GroupsStream || s.Config.Name == layout.CtlStream {
			continue
		}
		for seq, body := range b[s.Config.Name] {
			if seq >= s.First && seq <= s.Last {
				found[body]++
			}
		}
	}
	return found
}

// Delayed messages come due, fail, are dead-lettered, and are redriven to their queue, which deletes settled messages.
// None is ever acknowledged, so every backup must contain them all. The test is CPU-bound, so it is not parallel.
func TestABackupMissesNothingThatMoves(t *testing.T) {
	f := newFixture(t, dms.NewQueue{Mode: dms.Normal, MaxConsumeCount: 1, Keep: dms.KeepUnread})
	const n = 300
	want := make(map[string]bool)
	for i := range n {
		body := fmt.Sprint("m", i)
		want[string(payload(body))] = true
		m := dms.Message{Payload: payload(body), Delay: time.Duration(i%5) * 700 * time.Millisecond}
		if sent, err := f.b.Send(t.Context(), f.queue, dms.Send{Messages: []dms.Message{m}}); err != nil || sent[0].Err != nil {
			t.Fatal(err, sent)
		}
	}
	ctx, stop := context.WithCancel(t.Context())
	var work sync.WaitGroup
	defer work.Wait()
	defer stop()
	for range 2 {
		work.Go(func() { // this consumer fails every message
			for ctx.Err() == nil {
				batch, err := f.b.Receive(ctx, f.group, live(10, 100*time.Millisecond))
				if err != nil || len(batch.Deliveries) == 0 {
					continue
				}
				failed := make([]bool, len(batch.Deliveries))
				_, _ = f.b.AcknowledgeEach(ctx, f.group, dms.Live, acks(batch.Deliveries, failed...)) // after an error, the messages are redelivered
			}
		})
	}
	var redriven atomic.Int64
	work.Go(func() {
		for ctx.Err() == nil {
			job, err := f.b.Redrive(ctx, f.group, dms.Redrive{Target: dms.ToQueue})
			for err == nil && job.State == dms.JobRunning && streams.Sleep(ctx, 20*time.Millisecond) {
				job, err = f.b.Job(ctx, f.queue, job.ID)
			}
			if err == nil {
				redriven.Add(job.Moved)
			}
			streams.Sleep(ctx, 300*time.Millisecond)
		}
	})
	for round, end := 0, time.Now().Add(time.Minute); redriven.Load() < 3*n; round++ {
		if time.Now().After(end) {
			t.Fatalf("only %d messages were redriven meanwhile", redriven.Load())
		}
		b := make(memoryBackup)
		all, err := f.b.Backup(t.Context(), f.p.ID, nil, b.take)
		if err != nil {
			t.Fatal(err)
		}
		found := b.bodies(all)
		missing := 0
		for body := range want {
			if found[body] == 0 {
				missing++
			}
		}
		if missing > 0 {
			t.Errorf("backup %d lacks %d of %d messages", round, missing, n)
		}
	}
}

// A running redrive removes dead letters between two reads of the backup, and may store them in a queue that the backup
// has already read.
func TestBackupKeepsDeadLettersRedrivenDuringIt(t *testing.T) {
	t.Parallel()
	f := newFixture(t, dms.NewQueue{Mode: dms.Normal, MaxConsumeCount: 1})
	send(t, f.b, f.queue, "a")
	acknowledge(t, f.b, f.group, dms.Live, acks(receiveExactly(t, f.b, f.group, 1), false), 0)
	s, _ := f.opened(t)
	enginetest.Wait(t, func() string {
		if info, err := s.Info(t.Context(), layout.DeadStream, nil); err != nil || info.State.Msgs != 1 {
			return fmt.Sprint("no dead letter yet: ", err)
		}
		return ""
	})
	b := make(memoryBackup)
	all, err := f.b.Backup(t.Context(), f.p.ID, nil, func(stream string, anew bool, some []streams.Message) error {
		if stream == layout.DeadStream && len(some) > 0 {
			if err := s.Remove(t.Context(), stream, []uint64{some[0].Seq}); err != nil {
				return err
			}
		}
		return b.take(stream, anew, some)
	})
	dead := slices.DeleteFunc(all, func(one BackedUp) bool { return one.Config.Name != layout.DeadStream })
	if got := b.bodies(dead)[string(payload("a"))]; err != nil || got != 1 {
		t.Errorf("the backup has the dead letter %d times: %v", got, err)
	}
}

// After a restore, a move task can meet a new message at a sequence that it has already moved.
func TestMoveTaskDistinguishesMessagesWithTheSameSequence(t *testing.T) {
	t.Parallel()
	f := newFixture(t, dms.NewQueue{})
	s, target := f.opened(t)
	job := &redrive{s: s, id: "job"}
	for _, sent := range []int64{1, 1, 2} {
		d := dms.Delivery{Payload: payload(fmt.Sprint(sent)), Meta: &dms.Meta{Sequence: 7, Sent: time.Unix(sent, 0)}}
		if err := job.moveOne(t.Context(), target, d); err != nil {
			t.Fatal(err)
		}
	}
	if got := bodies(receiveExactly(t, f.b, f.group, 2)); !slices.Equal(got, []string{"1", "2"}) {
		t.Errorf("the destination has %v, want each message once", got)
	}
}
