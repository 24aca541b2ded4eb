package middleware

import (
	"testing"
	"time"

	"dms/tenancy"
)

// Retries are scheduled so that each second gets only as many as the pool can serve.
func TestRetriesAreSpreadOverTime(t *testing.T) {
	begin := time.Unix(1_700_000_000, 0)
	for name, c := range map[string]struct {
		size, admitted int // in the second before
		refused        int
		most           int // longest Retry-After, in seconds
	}{
		"one":                             {100, 100, 1, 1},
		"fewer than are admitted":         {100, 100, 50, 1},
		"as many":                         {100, 100, 100, 2},
		"five times as many":              {100, 100, 500, 10},
		"none was admitted":               {160, 0, 50, 10},
		"a pool of one":                   {1, 0, 3, 3},
		"more than there are seconds for": {100, 100, 5000, maxRetryAfter},
	} {
		t.Run(name, func(t *testing.T) {
			p := &pool{size: c.size, share: c.size, running: make(map[tenancy.ProjectID]int)}
			for range c.admitted {
				if err := p.enter("a", begin); err != nil {
					t.Fatal(err)
				}
			}
			now := begin.Add(time.Second)
			p.total = p.size
			scheduled := make(map[time.Duration]int)
			limit := time.Duration(0)
			for range c.refused {
				if err := p.enter("a", now); err == nil {
					t.Fatal("a full pool admitted a request")
				}
				wait := p.wait()
				scheduled[wait]++
				limit = max(limit, wait)
			}
			if want := time.Duration(c.most) * time.Second; limit != want {
				t.Errorf("the longest wait is %v, want %v: %v", limit, want, scheduled)
			}
			if scheduled[time.Second] > max(c.admitted/minAdmittedPerRetry, c.size/turnoverDivisor, 1) {
				t.Errorf("%d retries are scheduled for the next second", scheduled[time.Second])
			}
			// After an idle period, the schedule starts over.
			if err := p.enter("a", now.Add(2*maxRetryAfter*time.Second)); err == nil {
				t.Fatal("a full pool admitted a request")
			}
			if wait := p.wait(); wait != time.Second {
				t.Errorf("after an idle period the wait is %v, want 1s", wait)
			}
		})
	}
}

// One second of high throughput does not predict the next.
func TestRetryScheduleFollowsTheAverageRate(t *testing.T) {
	p := &pool{size: 16, share: 16, running: make(map[tenancy.ProjectID]int)}
	now := time.Unix(1_700_000_000, 0)
	for _, admitted := range []int{100, 100, 100, 500} {
		for range admitted {
			if err := p.enter("a", now); err != nil {
				t.Fatal(err)
			}
			p.leave("a")
		}
		now = now.Add(time.Second)
	}
	p.total = p.size
	next := 0
	for range 1000 {
		if err := p.enter("a", now); err == nil {
			t.Fatal("a full pool admitted a request")
		}
		if p.wait() == time.Second {
			next++
		}
	}
	if next < 50 || next > 100 {
		t.Errorf("%d retries are scheduled for the next second, want 50 to 100", next)
	}
}

// simulate simulates callers of a pool that completes pace requests per second. A rejected caller retries after its Retry-After. If
// returning is set, a served caller sends its next request immediately.
func simulate(t *testing.T, callers, pace int, returning bool, seconds int) (served, rejected []int) {
	const slots = 100 // per second
	begin := time.Unix(1_700_000_000, 0)
	p := &pool{size: 256, share: 256, running: make(map[tenancy.ProjectID]int)}
	arrivals := make([]int, (seconds+maxRetryAfter+1)*slots) // by slot
	for i := range callers {
		arrivals[i%slots]++
	}
	served, rejected = make([]int, seconds), make([]int, seconds)
	for slot := range seconds * slots {
		second := slot / slots
		// Storage confirms many at a time.
		if slot%(slots/2) == slots/2-1 {
			for range min(pace/2, p.total) {
				p.leave("a")
				served[second]++
				if returning {
					arrivals[slot]++
				}
			}
		}
		for range arrivals[slot] {
			if p.enter("a", begin.Add(time.Duration(slot)*time.Second/slots)) != nil {
				rejected[second]++
				arrivals[slot+int(p.wait()/time.Second)*slots]++
			}
		}
	}
	return served, rejected
}

// A burst is served almost as fast as possible: rejected callers do not wait while the pool is idle.
func TestBurstIsServedPromptly(t *testing.T) {
	const pace, within = 200, 10
	for _, callers := range []int{300, 600, 1000} {
		served, rejected := simulate(t, callers, pace, false, within)
		if got := sum(served); got != callers {
			t.Errorf("%d of %d are served within %ds, where %d can be in one; rejected: %v", got, callers, within, pace, rejected)
		}
	}
}

// Served callers that return immediately leave no slots for others. Scheduling early retries would only cause more rejections.
func TestFewRetriesAreRejectedAgain(t *testing.T) {
	const pace, long = 200, 3 * maxRetryAfter
	served, rejected := simulate(t, 1000, pace, true, long)
	if done, wasted := sum(served[maxRetryAfter:]), sum(rejected[maxRetryAfter:]); done < pace*(long-maxRetryAfter)*9/10 || wasted > done/4 {
		t.Errorf("%d are served and %d rejected, want at most a quarter; by second: %v", done, wasted, rejected)
	}
}

func sum(all []int) (n int) {
	for _, k := range all {
		n += k
	}
	return n
}
