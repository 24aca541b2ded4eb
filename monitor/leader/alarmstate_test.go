package leader

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"dms/tenancy/base/testkit"
	"dms/tenancy/storage/kv"
)

// interrupted is a store that fails as if a sample's time had ended at a chosen point.
type interrupted struct {
	*memory
	failedAppends, lostResponses, failedReads atomic.Int64 // how many are still to come
}

func (s *interrupted) Append(ctx context.Context, key, id string, value []byte) error {
	if s.failedAppends.Add(-1) >= 0 {
		return errDown
	}
	return s.memory.Append(ctx, key, id, value)
}

func (s *interrupted) Put(ctx context.Context, key string, value []byte, revision uint64) (uint64, error) {
	revision, err := s.memory.Put(ctx, key, value, revision)
	if strings.Contains(string(value), "firing") && s.lostResponses.Add(-1) >= 0 {
		s.failedReads.Store(1)
		return 0, errDown
	}
	return revision, err
}

func (s *interrupted) Get(ctx context.Context, key string) (kv.Record, error) {
	if key != leaseKey && s.failedReads.Add(-1) >= 0 {
		return kv.Record{}, errDown
	}
	return s.memory.Get(ctx, key)
}

func TestAnInterruptedSampleLosesNoHistoryOfAnAlarm(t *testing.T) {
	for name, interrupt := range map[string]func(*interrupted){
		"after the state is stored": func(s *interrupted) { s.failedAppends.Store(3) },
		"while the state is stored": func(s *interrupted) { s.lostResponses.Store(1) },
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			store := &interrupted{memory: w.m}
			n := w.node("n1", func(o *Options) { o.Records, o.Journal = store, store })
			rule := w.alarm(n, nil)
			interrupt(store)
			w.backlog.Store(11)
			testkit.Eventually(t, func() (string, bool) {
				events, err := n.Rules().History(t.Context(), project, rule.ID)
				var changes, deliveries int
				for _, e := range events {
					if e.Change != nil {
						changes++
					} else {
						deliveries++
					}
				}
				return fmt.Sprintf("%d changes and %d deliveries, %v", changes, deliveries, err), changes == 1 && deliveries == 1
			})
			if n.LostPasses() == 0 {
				t.Error("no sample was interrupted")
			}
		})
	}
}

type hangingCollector struct{}

func (hangingCollector) Collect(ctx context.Context) (Collected, error) {
	<-ctx.Done()
	return Collected{}, ctx.Err()
}

func TestASampleThatRunsOutOfTimeCountsAsLost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{t: t, m: newMemory()}
		n := w.node("n1", func(o *Options) {
			o.Collector, o.SampleEvery, o.LeaseEvery = hangingCollector{}, 10*time.Second, 3*time.Second
		})
		time.Sleep(70 * time.Second)
		if stop(t, n); n.LostPasses() != 2 {
			t.Errorf("%d samples are lost, want the two that have timed out", n.LostPasses())
		}
	})
}
