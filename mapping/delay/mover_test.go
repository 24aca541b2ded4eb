package delay

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/mapping/store"
	"dms/tenancy"
	"dms/tenancy/storage/jsclient"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// memoryStorage is a delay stream and a queue in memory, for tests with a fake clock.
type memoryStorage struct {
	queue *store.Queue

	mu         sync.Mutex
	lastSeq    uint64
	delayed    []jsclient.Message
	moved      map[string]time.Time // by payload
	failStores int
	reads      int
}

func (s *memoryStorage) add(id string, delay time.Duration) Notice {
	s.mu.Lock()
	defer s.mu.Unlock()
	m := store.NewOutgoing(s.queue, domain.Message{Payload: []byte(id), Delay: delay}, domain.MessageID(id)).Message
	s.lastSeq++
	s.delayed = append(s.delayed, jsclient.Message{Seq: s.lastSeq, Subject: m.Subject, Header: m.Header, Payload: m.Data, Stored: time.Now()})
	return Notice{Due: time.Now().Add(delay).UnixMilli()}
}

func (s *memoryStorage) ScanToEnd(_ context.Context, _, filter string, from uint64, _, _ int) (got []jsclient.Message, _ error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.reads++
	pattern := regexp.MustCompile("^" + strings.NewReplacer(".", `\.`, "*", `[^.]+`, ">", ".+").Replace(filter) + "$")
	for _, m := range s.delayed {
		if m.Seq >= from && pattern.MatchString(m.Subject) {
			got = append(got, m)
		}
	}
	return got, nil
}

func (s *memoryStorage) Count(ctx context.Context, stream, filter string, from uint64) (uint64, error) {
	got, err := s.ScanToEnd(ctx, stream, filter, from, 0, 0)
	return uint64(len(got)), err
}

func (s *memoryStorage) Next(ctx context.Context, stream, filter string, from uint64) (*jsclient.Message, error) {
	if got, _ := s.ScanToEnd(ctx, stream, filter, from, 0, 0); len(got) > 0 {
		return &got[0], nil
	}
	return nil, nil
}

func (s *memoryStorage) Publish(_ context.Context, _ *store.Queue, b store.Batch) (store.Results, error) {
	results := make(store.Results, len(b.Messages))
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.failStores--; s.failStores >= 0 {
		return results, errors.New("no leader")
	}
	for i, o := range b.Messages {
		results[i].Stored = true
		if id := string(o.Message.Data); s.moved[id].IsZero() {
			s.moved[id] = time.Now()
		}
	}
	return results, nil
}

func (s *memoryStorage) Append(_ context.Context, m *nats.Msg, _ string) (uint64, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.lastSeq++
	s.delayed = append(s.delayed, jsclient.Message{Seq: s.lastSeq, Subject: m.Subject, Header: m.Header})
	return s.lastSeq, nil
}

func (s *memoryStorage) Info(ctx context.Context, stream string, _ []byte) (info jetstream.StreamInfo, _ error) {
	got, err := s.ScanToEnd(ctx, stream, schema.AllDelayed, 1, 0, 0)
	info.State.Subjects = make(map[string]uint64)
	for _, m := range got {
		info.State.Subjects[m.Subject]++
	}
	return info, err
}

func (s *memoryStorage) Remove(_ context.Context, _ string, seqs []uint64) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.delayed = slices.DeleteFunc(s.delayed, func(m jsclient.Message) bool { return slices.Contains(seqs, m.Seq) })
	return nil
}

func (s *memoryStorage) Purge(_ context.Context, _, subject string, before uint64) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.delayed = slices.DeleteFunc(s.delayed, func(m jsclient.Message) bool { return m.Subject == subject && m.Seq < before })
	return nil
}

type discardWarnings struct{}

func (discardWarnings) Warn(context.Context, string, ...slog.Attr) {}

func newTestMover() (*Mover, *memoryStorage) {
	q := &store.Queue{Queue: domain.Queue{Ref: domain.QueueRef{Queue: domain.NewQueueID()}}}
	s := &memoryStorage{queue: q, moved: make(map[string]time.Time)}
	var m *Mover
	m = NewMover(Config{
		Queue: q, Storage: s, Memory: tenancy.NewMemoryLedger(1 << 30).Account("p"), Warn: discardWarnings{}, Spawn: func(f func()) { go f() },
		OnStored: func(domain.QueueID, store.Results) { m.Active() }, // deadlocks if the mover holds its lock
	})
	return m, s
}

func TestMoverPublishesMessagesWhenDue(t *testing.T) {
	for name, c := range map[string]struct {
		start func(context.Context, *Mover, *memoryStorage)
		want  map[string]time.Duration
	}{
		"in any order of arrival": {func(ctx context.Context, m *Mover, s *memoryStorage) {
			m.Notify(ctx, s.add("late", 3*time.Hour))
			synctest.Wait()
			m.Notify(ctx, s.add("soon", 25*time.Second))
		}, map[string]time.Duration{"soon": 25 * time.Second, "late": 3 * time.Hour}},
		"after a takeover": {func(ctx context.Context, m *Mover, s *memoryStorage) {
			s.add("a", time.Minute)
			m.Resume(ctx)
		}, map[string]time.Duration{"a": time.Minute}},
		"stored after the only notice": {func(ctx context.Context, m *Mover, s *memoryStorage) {
			m.Notify(ctx, Notice{})
			synctest.Wait()
			s.add("a", 5*time.Minute)
		}, map[string]time.Duration{"a": 5 * time.Minute}},
		"after failed attempts": {func(ctx context.Context, m *Mover, s *memoryStorage) {
			s.failStores = 2
			m.Notify(ctx, s.add("a", time.Second))
		}, map[string]time.Duration{"a": 3 * time.Second}},
		"within a period": {func(ctx context.Context, m *Mover, s *memoryStorage) {
			m.Notify(ctx, s.add("b", 29*time.Minute))
			m.Notify(ctx, s.add("a", 21*time.Minute))
		}, map[string]time.Duration{"a": 21 * time.Minute, "b": 29 * time.Minute}},
		"unless they have a tombstone": {func(ctx context.Context, m *Mover, s *memoryStorage) {
			s.add("cancelled", time.Second)
			m.Notify(ctx, s.add("a", time.Second))
			synctest.Wait() // the mover has read both
			d, _ := schema.NewDueMessage(s.delayed[0])
			_, _ = s.Append(ctx, d.Tombstone(), "")
		}, map[string]time.Duration{"a": time.Second}},
		"unless they were purged": {func(ctx context.Context, m *Mover, s *memoryStorage) {
			m.Notify(ctx, s.add("a", time.Second))
			synctest.Wait()
			m.Notify(ctx, Notice{Purged: true, PurgedTo: 1})
			synctest.Wait()
			_ = s.Remove(ctx, "", []uint64{1}) // a lagging replica applies the purge
		}, map[string]time.Duration{}},
	} {
		synctest.Test(t, func(t *testing.T) {
			m, s := newTestMover()
			begin := time.Now()
			if c.start(t.Context(), m, s); !m.Active() {
				t.Errorf("%s: the mover is not active", name)
			}
			time.Sleep(5 * time.Hour)
			synctest.Wait()
			got := make(map[string]time.Duration)
			for id, at := range s.moved {
				got[id] = at.Sub(begin)
			}
			if !maps.Equal(got, c.want) {
				t.Errorf("%s: moved %v, want %v", name, got, c.want)
			}
			left, _ := s.Count(t.Context(), "", schema.AllDelayed, 1)
			if held := m.config.Memory.Held(tenancy.MemoryGroups); m.Active() || left > 0 || held > 0 {
				t.Errorf("%s: active: %t, with %d stored messages and %d bytes", name, m.Active(), left, held)
			}
		})
	}
}

func TestStoppedMoverStillReportsPendingWork(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, s := newTestMover()
		ctx, stop := context.WithCancel(t.Context())
		m.Notify(ctx, s.add("a", time.Hour))
		time.Sleep(2 * arrivalWindow)
		stop()
		if synctest.Wait(); !m.Active() {
			t.Error("the coordinator's last page would not ask for a successor")
		}
	})
}

func TestATakeoverAfterMonthsDoesNotReadEveryHour(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const day = 24 * time.Hour
		m, s := newTestMover()
		m.config.ReadBySeq = func(context.Context, string, string, []uint64) ([]jsclient.Message, error) { return s.delayed, nil }
		begin := time.Now()
		s.add("overdue", 299*day)
		s.add("late", 301*day+7*time.Minute)
		time.Sleep(300 * day)
		m.Resume(t.Context())
		synctest.Wait()
		s.mu.Lock()
		if s.reads > 100 || s.moved["overdue"].IsZero() {
			t.Errorf("%d reads have moved %v", s.reads, s.moved)
		}
		s.mu.Unlock()
		time.Sleep(2 * day)
		synctest.Wait()
		if got := s.moved["late"].Sub(begin); got != 301*day+7*time.Minute {
			t.Errorf("the message was moved after %v", got)
		}
	})
}

func TestOnlyUrgentNoticesTriggerScan(t *testing.T) {
	for name, c := range map[string]struct {
		due, wantWait time.Duration
		purged        bool
	}{
		"due after the next scan":  {due: 24 * time.Hour, wantWait: time.Minute},
		"due before the next scan": {due: time.Second},
		"purge":                    {due: 24 * time.Hour, purged: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			begin, m := time.Now(), NewMover(Config{})
			m.active, m.nextDue = true, begin.Add(time.Hour)
			m.Notify(t.Context(), Notice{Due: begin.Add(c.due).UnixMilli(), Purged: c.purged})
			m.awaitDue(t.Context(), begin.Add(time.Minute))
			if got := time.Since(begin); got != c.wantWait {
				t.Errorf("%s: the scan starts after %v, want %v", name, got, c.wantWait)
			}
		})
	}
}

// The mover has read the messages before the purge, and is in the middle of their batches.
func TestPurgeStopsTheMoverBetweenBatches(t *testing.T) {
	for name, c := range map[string]struct {
		notices   []Notice
		wantMoved int // a minute later
	}{
		"purge":                {[]Notice{{Hold: "a"}, {Hold: "a", Purged: true, PurgedTo: 3 * batchSize}}, 0},
		"purge after failover": {[]Notice{{Purged: true, PurgedTo: 3 * batchSize}}, 0},
		"abandoned purge":      {[]Notice{{Hold: "a"}}, 3 * batchSize},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			m, s := newTestMover()
			proceed := make(chan struct{})
			m.config.OnStored = func(domain.QueueID, store.Results) { <-proceed }
			var due Notice
			for i := range 3 * batchSize {
				due = s.add(fmt.Sprint(i), time.Second)
			}
			m.Notify(ctx, due)
			time.Sleep(2 * time.Second)
			m.Notify(ctx, c.notices[0])
			short, stop := context.WithTimeout(ctx, time.Second)
			defer stop()
			if m.AwaitBatch(short) == nil {
				t.Errorf("%s: the purge does not wait for the running batch", name)
			}
			close(proceed)
			if err := m.AwaitBatch(ctx); err != nil {
				t.Fatal(err)
			}
			moved := func() int {
				synctest.Wait()
				s.mu.Lock()
				defer s.mu.Unlock()
				return len(s.moved)
			}
			first := moved()
			time.Sleep(HoldLimit / 2)
			if got := moved(); first == 0 || first > batchSize || got != first {
				t.Errorf("%s: %d messages were moved before the notice and %d after it, want one batch", name, first, got)
			}
			m.Notify(ctx, c.notices[len(c.notices)-1])
			time.Sleep(time.Minute)
			if got, want := moved(), max(first, c.wantMoved); got != want {
				t.Errorf("%s: %d messages were moved in the end, want %d", name, got, want)
			}
		})
	}
}

func TestOnlyAPurgeThatHeldTheMoverIsConfirmed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		m, _ := newTestMover()
		release := func(id string) bool { return m.Notify(ctx, Notice{Hold: id, Purged: true}) }
		m.Notify(ctx, Notice{Hold: "first"})
		m.Notify(ctx, Notice{Hold: "second"})
		for range 2 {
			if !release("first") {
				t.Error("the first purge, or its retry, is not confirmed")
			}
		}
		if release("of another coordinator") {
			t.Error("a purge without a hold is confirmed")
		}
		synctest.Wait()
		if err := m.unlessPurging(func() error { return nil }); !errors.Is(err, errPurging) {
			t.Errorf("a batch during the second purge has the result %v", err)
		}
		if time.Sleep(HoldLimit); release("second") {
			t.Error("a purge whose hold has expired is confirmed")
		}
	})
}
