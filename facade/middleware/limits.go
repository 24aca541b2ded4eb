package middleware

import (
	"cmp"
	"fmt"
	"net/http"
	"strconv"
	"sync"
	"time"

	"dms/tenancy"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/ratelimit"
)

// Limits keep callers from using more than their share of this node. 0 means no limit.
type Limits struct {
	RequestsPerSecond int // per project; also the burst size
	BytesPerSecond    int // per project, requests and responses together
	FailuresPerSecond int // authentication failures per address; the burst is five seconds' worth
	PollsPerSource    int // concurrent long polls of a project per address
	PollsPerProject   int // concurrent long polls per project; 0 means three quarters of Capacity.Polls
	UploadsPerSource  int // bytes per address of bodies that are being read before their request is admitted
	StreamsPerSource  int // event streams of a project per address
	StreamsPerProject int // event streams per project; 0 means three quarters of Capacity.Streams
}

func (l Limits) validate() error {
	if min(l.RequestsPerSecond, l.BytesPerSecond, l.FailuresPerSecond, l.PollsPerSource, l.PollsPerProject, l.UploadsPerSource, l.StreamsPerSource, l.StreamsPerProject) < 0 {
		return fmt.Errorf("limits %+v: a limit is negative", l)
	}
	return nil
}

// limiters count requests, failures and bytes for Limits.
type limiters struct {
	projects *ratelimit.Projects
	failures *ratelimit.Failures
	verified *verifiedClients
	uploads  *uploads
	polls    *sourceCounts
	streams  *sourceCounts
	delayed  *sourceCounts // see delayRejection
	// sharedFrom limits the audit records that one project writes to the trail of another, and sharedInto those of all projects.
	sharedFrom, sharedInto *ratelimit.Pairs
}

func newLimiters(l Limits, memory *tenancy.MemoryLedger) limiters {
	budget := memory.Account(tenancy.Control).Pool(tenancy.MemoryStorage) // this pool is the node's whole budget
	return limiters{
		projects: ratelimit.NewProjects(l.RequestsPerSecond, l.BytesPerSecond),
		failures: ratelimit.NewFailures(l.FailuresPerSecond),
		verified: newVerifiedClients(),
		uploads:  newUploads(budget, int64(l.UploadsPerSource)),
		polls:    &sourceCounts{limit: l.PollsPerSource},
		streams:  &sourceCounts{limit: l.StreamsPerSource},
		delayed:  &sourceCounts{limit: maxDelayedRejections},

		sharedFrom: ratelimit.NewPairs(10*time.Minute, 100), sharedInto: ratelimit.NewPairs(5*time.Minute, 1000),
	}
}

// sourceCounts limits concurrent requests per address. Each project has its own count, because projects can share an address.
type sourceCounts struct {
	limit     int      // 0 means none
	byProject sync.Map // of *ratelimit.Counts
}

func (s *sourceCounts) of(project tenancy.ProjectID) *ratelimit.Counts {
	counts, ok := s.byProject.Load(project)
	if !ok {
		counts, _ = s.byProject.LoadOrStore(project, ratelimit.NewCounts(s.limit))
	}
	return counts.(*ratelimit.Counts)
}

// DeferAuthFailures marks a call whose handler finds the credential, and then calls CheckAuthFailures. If the call fails before
// that, the limit of its address applies.
func (c *Call) DeferAuthFailures() { c.checkPending = true }

// RecordIssued records a credential that the call has issued as verified from the caller's address.
func (g *Gate) RecordIssued(c *Call, issued Credential) { g.recordVerified(c, issued, c.Info.caller) }

func (g *Gate) recordVerified(c *Call, credential Credential, caller tenancy.Identity) {
	var project tenancy.ProjectID // the same one for every request of a caller with several
	for id := range caller.Grants {
		project = max(project, id)
	}
	if keep, ok := c.Context().Value(authenticatedKey{}).(func(tenancy.ProjectID)); ok {
		keep(project)
	}
	g.limiters.verified.add(c.Info.source, credential, project, g.deps.Now())
}

// CheckAuthFailures rejects an address with too many authentication failures, unless the credential was recently verified from
// there. Call it before verifying that credential.
func (g *Gate) CheckAuthFailures(c *Call, presented Credential) error {
	now := g.deps.Now()
	c.checkPending = false
	wait, ok := g.limiters.failures.Allowed(c.Info.source, now)
	if ok || g.limiters.verified.exempt(c.Info.source, presented, now) {
		c.Info.credential = presented
		return nil
	}
	c.retryAfter(wait)
	return errcode.Errorf(errcode.TooManyRequests, "too many authentication failures from this address (limits.failures_per_second); retry later")
}

// checkRate applies the project's rate limit.
func (g *Gate) checkRate(c *Call, project tenancy.ProjectID) error {
	v := g.limiters.projects.Admit(project, g.deps.Now())
	if policy := g.limiters.projects.Policy(); policy != "" {
		h := c.Writer.Header()
		h["Ratelimit-Policy"] = []string{policy}
		h["Ratelimit"] = []string{g.limiters.projects.Field(v)}
	}
	if v.OK {
		return nil
	}
	c.retryAfter(v.Wait)
	return errcode.Errorf(errcode.TooManyRequests, "the project exceeded its rate limit (limits.requests_per_second or limits.bytes_per_second); retry later")
}

func (c *Call) retryAfter(wait time.Duration) {
	c.Writer.Header().Set("Retry-After", strconv.FormatInt(max(ratelimit.Seconds(wait), 1), 10))
}

// chargeRequest charges an authentication failure to the address, and the bytes of a completed request to its project.
func (g *Gate) chargeRequest(info *Info, status int, sent int64) {
	// A request without a credential is not an attempt to guess one.
	if status == http.StatusUnauthorized && !info.anonymous {
		g.limiters.failures.Failed(info.source, g.deps.Now())
		g.limiters.verified.record(info.source, info.credential, false)
	} else if info.authenticated && status < http.StatusBadRequest {
		g.limiters.verified.record(info.source, info.credential, true)
	}
	if info.member {
		g.countTraffic(info, status)
	}
	// The project's consumers share the node's limit, so a request beyond a rate quota must not use it up. SQS and SNS have read
	// the body of such a request already.
	if info.member && !info.rateLimited {
		g.limiters.projects.Charge(info.project, info.received+sent, g.deps.Now())
	}
}

const (
	// maxRetryAfter is the longest Retry-After, in seconds.
	maxRetryAfter = 30
	// minAdmittedPerRetry is the number of admissions for each retry that is scheduled in a second. Rejections also cost time.
	minAdmittedPerRetry = 2
	// maxAdmittedPerRetry applies while most retries are rejected again, because served callers return at once and take the slots.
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
		c.admittedPerSecond = cmp.Or(c.admittedPerSecond, c.admitted)
		// An average, because storage confirms many messages at once and then none for a while.
		c.admittedPerSecond += (c.admitted - c.admittedPerSecond) / 4
	}
	for s := max(c.second, next-int64(len(c.scheduled))); s < next; s++ {
		*c.scheduledFor(s) = 0 // these callers have tried again, or never will
	}
	c.second, c.admitted, c.rejected = next, 0, 0
}

// nextRetry returns how long a rejected caller should wait, assuming at least minimum admissions per second.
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
