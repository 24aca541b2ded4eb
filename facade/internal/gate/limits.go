package gate

import (
	"fmt"
	"net/http"
	"strconv"
	"time"

	"dms/facade/limit"
	"dms/mapping/dms"
	"dms/tenancy"
)

// Limits keep callers from using more than their share of this node. 0 means no limit.
type Limits struct {
	RequestsPerSecond int // per project; also the burst size
	BytesPerSecond    int // per project, requests and responses together
	FailuresPerSecond int // authentication failures per address; the burst is five seconds' worth
	PollsPerSource    int // concurrent long polls per address
	PollsPerProject   int // concurrent long polls per project; 0 means three quarters of Capacity.Polls
	UploadsPerSource  int // bytes per address of bodies that are being read before their request is admitted
	StreamsPerSource  int // event streams per address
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
	projects *limit.Projects
	failures *limit.Failures
	polls    *limit.Counts
	uploads  *limit.Counts // counts bytes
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

// CheckAuthFailures rejects an address with too many authentication failures. Call it before verifying a credential.
func (g *Gate) CheckAuthFailures(c *Call) error {
	wait, ok := g.limiters.failures.Allowed(c.Info.source, g.o.Now())
	if ok {
		return nil
	}
	c.retryAfter(wait)
	return dms.Errorf(dms.TooManyRequests, "too many authentication failures from this address (limits.failures_per_second); retry later")
}

// checkRate applies the project's rate limit.
func (g *Gate) checkRate(c *Call, project tenancy.ProjectID) error {
	v := g.limiters.projects.Admit(project, g.o.Now())
	if policy := g.limiters.projects.Policy(); policy != "" {
		h := c.Writer.Header()
		h["Ratelimit-Policy"] = []string{policy}
		h["Ratelimit"] = []string{g.limiters.projects.Field(v)}
	}
	if v.OK {
		return nil
	}
	c.retryAfter(v.Wait)
	return dms.Errorf(dms.TooManyRequests, "the project exceeded its rate limit (limits.requests_per_second or limits.bytes_per_second); retry later")
}

func (c *Call) retryAfter(wait time.Duration) {
	c.Writer.Header().Set("Retry-After", strconv.FormatInt(max(limit.Seconds(wait), 1), 10))
}

// chargeRequest charges an authentication failure to the address, and the bytes of a completed request to its project.
func (g *Gate) chargeRequest(info *Info, status int, sent int64) {
	// A request without a credential is not an attempt to guess one.
	if status == http.StatusUnauthorized && !info.anonymous {
		g.limiters.failures.Failed(info.source, g.o.Now())
	}
	if info.member {
		g.limiters.projects.Charge(info.project, info.received+sent, g.o.Now())
	}
}
