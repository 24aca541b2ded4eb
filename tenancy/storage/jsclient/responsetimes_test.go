package jsclient

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// slow is storage that takes so long, and hears no question that was given up.
func slow(took time.Duration, calls *int) func(context.Context) error {
	return func(ctx context.Context) error {
		*calls++
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(took):
			return nil
		}
	}
}

// Storage that is slow for all is asked once by each who has something to store, for to be
// asked again makes it slower.
func TestSlowStorageIsNotAskedAgain(t *testing.T) {
	for _, took := range []time.Duration{time.Millisecond, 250 * time.Millisecond, 700 * time.Millisecond, 1400 * time.Millisecond} {
		synctest.Test(t, func(t *testing.T) {
			var p ResponseTimes
			last := 0
			for range 30 {
				calls := 0
				if err := p.RetryDuringElection(t.Context(), slow(took, &calls)); err != nil {
					t.Fatal(err)
				}
				last = calls
			}
			if last != 1 {
				t.Errorf("storage that takes %v was asked %d times in the end", took, last)
			}
		})
	}
}

// Of many that are stored at a time those that are confirmed first say little about the
// others, however many they are.
func TestWhatIsConfirmedFirstDoesNotHurryTheOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var p ResponseTimes
		var again atomic.Int64
		var all sync.WaitGroup
		end := time.Now().Add(30 * time.Second)
		for i := range 200 {
			all.Go(func() {
				for n := i; time.Now().Before(end); n++ {
					took := 400 * time.Millisecond
					if n%2 == 0 {
						took = 1100 * time.Millisecond
					}
					calls := 0
					if err := p.RetryDuringElection(t.Context(), slow(took, &calls)); err != nil {
						t.Error(err)
					}
					if time.Until(end) < 15*time.Second { // it has settled
						again.Add(int64(calls - 1))
					}
				}
			})
		}
		all.Wait()
		if n := again.Load(); n > 0 {
			t.Errorf("%d messages were put again", n)
		}
	})
}

// Storage that has seconds of work waiting would get each message many times, and fall behind ever more.
func TestCallsThatWaitBehindManyOthersAreNotRepeated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var p ResponseTimes
		var again atomic.Int64
		var all sync.WaitGroup
		settled := time.Now().Add(3 * FailoverTimeout)
		for i := range 80 {
			all.Go(func() {
				time.Sleep(time.Duration(i) * 40 * time.Millisecond)
				for time.Since(settled) < FailoverTimeout {
					started, calls := time.Now(), 0
					answered := started.Add(3*time.Second + time.Duration(i%3)*time.Second)
					if err := p.RetryDuringElection(t.Context(), func(ctx context.Context) error { return slow(time.Until(answered), &calls)(ctx) }); err != nil {
						t.Error(err)
					}
					if started.After(settled) {
						again.Add(int64(calls - 1))
					}
				}
			})
		}
		all.Wait()
		if n := again.Load(); n > 0 {
			t.Errorf("%d messages were put again", n)
		}
		if got := p.usualMost(); got > longestAttempt {
			t.Errorf("a call that is alone after that waits for %v, want no more than %v", got, longestAttempt)
		}
	})
}

// A lost answer is noticed soon again when a time of slow storage, or without a leader, is
// over.
func TestThePaceIsForgotten(t *testing.T) {
	var p ResponseTimes
	for range 100 {
		p.Observe(5 * time.Second)
	}
	if got := p.usualMost(); got != longestAttempt {
		t.Errorf("storage that takes seconds is waited for %v, want no more than %v", got, longestAttempt)
	}
	const few = 30
	for range few {
		p.Observe(3 * time.Millisecond)
	}
	if got := p.usualMost(); got > firstAttempts[0] {
		t.Errorf("after %d quick answers storage is still waited for %v", few, got)
	}
}

func TestThePaceLeavesTimeForTheLastAttempt(t *testing.T) {
	var fresh, tired ResponseTimes
	for range 100 {
		tired.Observe(time.Minute)
	}
	for left := FailoverTimeout; left > 0; left -= 10 * time.Millisecond {
		for number := range 12 {
			if got, want := fresh.Limit(number, left), attemptLimit(number, left); got != want {
				t.Fatalf("attempt %d with %v left takes %v, want %v as nothing is known", number, left, got, want)
			}
			limit := tired.Limit(number, left)
			if least := attemptLimit(number, left); limit < least || limit > max(least, longestAttempt) {
				t.Fatalf("attempt %d with %v left takes %v, which is not between %v and %v", number, left, limit, least, longestAttempt)
			}
			if limit > attemptLimit(number, left) && left-limit < lastAttempt {
				t.Fatalf("attempt %d with %v left takes %v and leaves no time for the last one", number, left, limit)
			}
		}
	}
}
