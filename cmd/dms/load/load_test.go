package load

import (
	"context"
	"errors"
	"math"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestPercentilesAreWithinOnePercent(t *testing.T) {
	var l Latencies
	for ms := range 1000 {
		l.Add(time.Duration(ms+1) * time.Millisecond)
	}
	p := l.Percentiles()
	for want, got := range map[float64]float64{500: p.P50, 900: p.P90, 990: p.P99, 999: p.P999, 1000: p.Max} {
		if math.Abs(got-want) > want/100 {
			t.Errorf("got %v ms, want %v", got, want)
		}
	}
}

func TestTheFirstFailureEndsAllWorkers(t *testing.T) {
	failure := errors.New("failure")
	_, err := Run(t.Context(), 4, func(ctx context.Context, worker int) (int64, error) {
		if worker == 0 {
			return 0, failure
		}
		<-ctx.Done()
		return 0, ctx.Err()
	})
	if err != failure {
		t.Errorf("got %v, want the first failure", err)
	}
}

func TestEachCallsEveryNumberOnceOrFails(t *testing.T) {
	calls := make([]atomic.Int32, 100)
	count := func(_ context.Context, i int) error { calls[i].Add(1); return nil }
	if _, err := Each(t.Context(), len(calls), 7, count); err != nil {
		t.Fatal(err)
	}
	for i := range calls {
		if n := calls[i].Load(); n != 1 {
			t.Errorf("number %d was called %d times", i, n)
		}
	}
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := Each(ended, 1, 1, count); !errors.Is(err, context.Canceled) {
		t.Errorf("after the end of the context: %v", err)
	}
}

func TestASlowWorkerDoesNotMoveTheSchedule(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := Schedule{Start: time.Now(), Length: 3 * time.Second, Due: func(n int64) time.Duration { return time.Duration(n) * time.Second }}
		var late []time.Duration
		n, err := Run(t.Context(), 1, func(ctx context.Context, _ int) (int64, error) {
			due, err := s.Next(ctx)
			if err == nil {
				late = append(late, time.Since(s.Start)-due)
				time.Sleep(2 * time.Second)
			}
			return 1, err
		})
		if want := []time.Duration{0, time.Second, 2 * time.Second}; n != 3 || err != nil || !slices.Equal(late, want) {
			t.Errorf("%d requests were late by %v, want %v; error: %v", n, late, want, err)
		}
	})
}
