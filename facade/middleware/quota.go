package middleware

import (
	"math/rand/v2"
	"net/http"
	"time"

	"dms/tenancy/base/errcode"
	"dms/tenancy/base/ratelimit"
	"dms/tenancy/base/tick"
)

const (
	// The response to a request beyond a rate quota waits for a time between these two. A client that retries at once would otherwise
	// keep the node as busy with rejections as it was with requests. The time is random, so that the retries do not arrive together.
	minRejectionDelay, maxRejectionDelay = 250 * time.Millisecond, 950 * time.Millisecond
	// The time is multiplied by a factor. It starts at 1, grows by 1 for every delayStep responses that are waiting, and ends at
	// maxDelayFactor. Twice as many senders therefore cause much less than twice as many rejections.
	delayStep, maxDelayFactor = 8, 5
	// maxDelayedRejections limits the responses of one project and address that wait.
	maxDelayedRejections = 1024
)

// quotaKind says which of the project's rate quotas apply to the route.
func (rt Route) quotaKind() ratelimit.Kind {
	switch {
	case rt.Class == Sends:
		return ratelimit.Send
	case rt.Class == Polls, rt.Class == Acks, rt.Action == "GetQueueUrl": // some consumers look up their queue before each poll
		return ratelimit.Exempt
	}
	return ratelimit.Other
}

// checkQuota applies the rate quotas of the caller's project.
func (g *Gate) checkQuota(c *Call) error {
	if c.Project.ID == "" {
		return nil
	}
	kind, size := c.Route.quotaKind(), max(min(c.Request.ContentLength, c.Route.MaxBody), int64(len(c.Body)))
	exceeded := g.config.Quotas.Admit(c.Project, kind, size, g.deps.Now())
	if exceeded == ratelimit.None {
		c.Info.admittedSend, c.Info.charged = kind == ratelimit.Send, size
		return nil
	}
	c.Info.rateLimited = true
	g.limiters.projects.Refund(c.Project.ID, g.deps.Now()) // the project's consumers share that limit
	const advice = "; retry later, or ask the operator to raise the quota"
	switch l := c.Project.Limits; exceeded {
	case ratelimit.SendRequests:
		return errcode.Errorf(errcode.TooManyRequests, "the project exceeded its rate quota of %d sends per second"+advice, l.RequestsPerSecond)
	case ratelimit.SendBytes:
		return errcode.Errorf(errcode.TooManyRequests, "the project exceeded its rate quota of %d bytes per second"+advice, l.BytesPerSecond)
	}
	return errcode.Errorf(errcode.TooManyRequests, "the project exceeded its rate quota of requests that do not move messages"+advice)
}

// delayRejection waits before the response to a request beyond a rate quota. The request must hold no memory and no slot.
func (g *Gate) delayRejection(c *Call) {
	c.Info.bodyEnded = c.Info.bodyEnded || c.Body != nil
	c.Body, c.Route.Handler = nil, nil
	if waiting := g.limiters.delayed.of(c.Project.ID); waiting.Enter(c.Info.source) {
		defer waiting.Leave(c.Info.source)
		factor := min(1+waiting.Of(c.Info.source)/delayStep, maxDelayFactor)
		tick.Sleep(c.Context(), time.Duration(factor)*(minRejectionDelay+rand.N(maxRejectionDelay-minRejectionDelay)))
	}
}

// countTraffic counts a finished request of a project's member.
func (g *Gate) countTraffic(info *Info, status int) {
	now := g.deps.Now()
	size := info.received // more than was declared if the body was chunked or compressed
	if status >= http.StatusBadRequest && status < http.StatusInternalServerError {
		size = 0 // a send that is too large, or not permitted, must not hold up the others
	}
	if info.admittedSend && size != info.charged {
		g.config.Quotas.ChargeBytes(info.project, size-info.charged, now)
	}
	result := ratelimit.Served
	switch {
	case info.rateLimited:
		result = ratelimit.RateLimited
	case info.overLimit:
		result = ratelimit.Rejected
	}
	g.config.Quotas.Count(info.project, result, now)
}
