package facade

import (
	"fmt"
	"net/http"
	"strconv"
	"time"

	"dms/facade/limit"
	"dms/mapping/dms"
	"dms/tenancy"
)

// Limits keep callers from taking more than their share of this node. 0 means no limit.
type Limits struct {
	RequestsPerSecond int // of a project; as many at once
	BytesPerSecond    int // of a project, requests and answers together
	FailuresPerSecond int // refused credentials of an address; five seconds' worth at once
	PollsPerSource    int // requests of an address that wait for messages
	PollsPerProject   int // requests of a project that do; 0 means three quarters of Capacity.Polls
	UploadsPerSource  int // bytes of requests from an address that are on their way and have no place yet
	StreamsPerSource  int // streams of events to an address
	StreamsPerProject int // streams of events of a project; 0 means three quarters of Capacity.Streams
}

func (l Limits) validate() error {
	if min(l.RequestsPerSecond, l.BytesPerSecond, l.FailuresPerSecond, l.PollsPerSource, l.PollsPerProject, l.UploadsPerSource, l.StreamsPerSource, l.StreamsPerProject) < 0 {
		return fmt.Errorf("limits %+v: a limit is negative", l)
	}
	return nil
}

// limiters count requests, failures and bytes for Limits.
type limiters struct {
	projects *limit.Projects
	failures *limit.Failures
	polls    *limit.Counts
	uploads  *limit.Counts // of bytes
	streams  *limit.Counts
}

func newLimiters(l Limits) limiters {
	return limiters{
		projects: limit.NewProjects(l.RequestsPerSecond, l.BytesPerSecond),
		failures: limit.NewFailures(l.FailuresPerSecond),
		polls:    limit.NewCounts(l.PollsPerSource),
		uploads:  limit.NewCounts(l.UploadsPerSource),
		streams:  limit.NewCounts(l.StreamsPerSource),
	}
}

// checkFailures refuses addresses that have sent too many wrong credentials. It is asked before a
// credential is verified.
func (a *API) checkFailures(c *call) error {
	wait, ok := a.limiters.failures.Allowed(eventOf(c.ctx()).source, a.o.Now())
	if ok {
		return nil
	}
	c.retryAfter(wait)
	return dms.Errorf(dms.TooManyRequests, "too many authentication failures from this address (limits.failures_per_second); retry later")
}

// checkRate counts the request for the rate limit of the project, and refuses it above the limit.
func (a *API) checkRate(c *call, project tenancy.ProjectID) error {
	v := a.limiters.projects.Admit(project, a.o.Now())
	if policy := a.limiters.projects.Policy(); policy != "" {
		h := c.w.Header()
		h["Ratelimit-Policy"] = []string{policy}
		h["Ratelimit"] = []string{a.limiters.projects.Field(v)}
	}
	if v.OK {
		return nil
	}
	c.retryAfter(v.Wait)
	return dms.Errorf(dms.TooManyRequests, "the project exceeded its rate limit (limits.requests_per_second or limits.bytes_per_second); retry later")
}

// readBodyFirst reads the body before the request enters a pool. The sender may be unknown, or
// slow, so the bytes that one address can have on their way like this are limited.
func (a *API) readBodyFirst(c *call) error {
	size := c.r.ContentLength
	if c.read || size == 0 {
		return c.readBody()
	}
	if size < 0 || size > c.route.body {
		size = c.route.body
	}
	source := eventOf(c.ctx()).source
	if !a.limiters.uploads.Take(source, int(size)) {
		return dms.Errorf(dms.TooManyRequests, "too many concurrent uploads from this address (limits.uploads_per_source); retry later")
	}
	defer a.limiters.uploads.Return(source, int(size))
	return c.readBody()
}

func (c *call) retryAfter(wait time.Duration) {
	c.w.Header().Set("Retry-After", strconv.FormatInt(max(limit.Seconds(wait), 1), 10))
}

// chargeRequest counts an answered request: a wrong credential for its address, and its bytes for
// its project.
func (a *API) chargeRequest(ev *event, status int, sent int64) {
	// A request without a credential is no attempt to guess one.
	if status == http.StatusUnauthorized && !ev.bare {
		a.limiters.failures.Failed(ev.source, a.o.Now())
	}
	if ev.member {
		a.limiters.projects.Charge(ev.project, ev.received+sent, a.o.Now())
	}
}
