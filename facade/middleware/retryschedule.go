package middleware

import "time"

const (
	// maxRetryAfter is the longest Retry-After, in seconds.
	maxRetryAfter = 30
	// minAdmittedPerRetry is the number of admitted requests for each retry that is scheduled in the same second. Rejecting also
	// costs time, so there should be fewer rejections than admissions.
	minAdmittedPerRetry = 2
	// maxAdmittedPerRetry is that number while most retries are rejected again, which happens when served callers return
	// immediately and take the free slots.
	maxAdmittedPerRetry = 8
	// A pool is assumed to admit at least its size divided by turnoverDivisor requests per second.
	turnoverDivisor = 16
)

// retrySchedule chooses the Retry-After of rejected requests. It spreads the retries, so that each second gets only as many as the
// pool can serve. The more callers are waiting, the longer the next delay.
type retrySchedule struct {
	second             int64                  // the current second, in Unix time
	admitted, rejected int                    // requests in the current second
	admittedPerSecond  int                    // average of the last seconds
	admittedPerRetry   int                    // from minAdmittedPerRetry to maxAdmittedPerRetry
	scheduled          [maxRetryAfter + 1]int // scheduled retries, by second
}

// scheduledFor returns the counter of the retries that are scheduled for a second.
func (c *retrySchedule) scheduledFor(second int64) *int {
	return &c.scheduled[second%int64(len(c.scheduled))]
}

// advance moves the schedule to the current second.
func (c *retrySchedule) advance(now time.Time) {
	next := now.Unix()
	if next <= c.second {
		return
	}
	switch due := *c.scheduledFor(c.second); {
	case next > c.second+1: // there were no requests for more than a second
		c.admittedPerSecond, c.admittedPerRetry = 0, minAdmittedPerRetry
	case due > 0 && c.rejected > due/2:
		c.admittedPerRetry = min(2*c.admittedPerRetry, maxAdmittedPerRetry)
	default:
		c.admittedPerRetry = max(c.admittedPerRetry/2, minAdmittedPerRetry)
	}
	if next == c.second+1 {
		if c.admittedPerSecond == 0 {
			c.admittedPerSecond = c.admitted
		}
		// An average, because storage confirms many messages at once and then none for a while.
		c.admittedPerSecond += (c.admitted - c.admittedPerSecond) / 4
	}
	for s := max(c.second, next-int64(len(c.scheduled))); s < next; s++ {
		*c.scheduledFor(s) = 0 // these callers have tried again, or never will
	}
	c.second, c.admitted, c.rejected = next, 0, 0
}

// nextRetry returns how long a rejected caller should wait. minimum is the assumed admission rate per second, even if the recent
// rate was lower.
func (c *retrySchedule) nextRetry(minimum int) time.Duration {
	c.rejected++
	// The first second of a burst has no average yet, only the admissions so far.
	room := max(1, max(c.admittedPerSecond, c.admitted, minimum)/c.admittedPerRetry)
	wait := int64(1)
	for wait < maxRetryAfter && *c.scheduledFor(c.second + wait) >= room {
		wait++
	}
	*c.scheduledFor(c.second + wait)++
	return time.Duration(wait) * time.Second
}
