package coordinator

import (
	"sync"
	"time"

	"dms/mapping/domain"
	"dms/mapping/push"
)

const (
	// A target is failing after failingAfter failures in a row, or after one if it has had no success for failingWithout.
	failingAfter, failingWithout = 5, 5 * time.Second
	// failingLingers is how long a target without a backlog stays failing. An endpoint that rejects every message leaves none.
	failingLingers = time.Minute
)

// failureRun is a target's failures since its last success.
type failureRun struct {
	count       int
	first, last time.Time
}

func (r *failureRun) add(now time.Time) {
	if r.count++; r.count == 1 {
		r.first = now
	}
	r.last = now
}

// failingSince returns since when all attempts have failed, in Unix milliseconds, or 0. The caller holds Coordinator.mu.
func (f *forwarder) failingSince(now time.Time) int64 {
	r := f.failures
	if r.count == 0 || r.count < failingAfter && now.Sub(f.status.LastSuccess) < failingWithout || !f.running && now.Sub(r.last) >= failingLingers {
		return 0
	}
	return r.first.UnixMilli()
}

// lastResponse is the start of the response that caused a target's last error.
type lastResponse struct {
	at       time.Time // of that error
	withheld bool
	text     func() string // hiding the secrets takes time, so it waits for a reader, who does not hold Coordinator.mu
	bytes    int64
}

// newLastResponse returns nil if the result has no response to show.
func newLastResponse(request domain.PushRequest, result domain.PushResult, now time.Time) *lastResponse {
	response := result.Response
	if response == nil {
		return nil
	}
	request.Body = nil
	text := sync.OnceValue(func() string { return push.Excerpt(request, *response) })
	return &lastResponse{at: now, withheld: response.Withheld, text: text, bytes: int64(cap(response.Body))}
}

// reportTargets responds with routeReport and the last responses. The caller does not hold Coordinator.mu.
func (c *Coordinator) reportTargets(respond func(RouteReport, error)) {
	var report RouteReport
	responses := make(map[domain.GroupID]*lastResponse)
	c.locked(func() {
		report = c.routeReport(0)
		for id, g := range c.groups {
			if p := g.pusher(); p != nil && p.response != nil && p.response.at.Equal(p.status.LastErrorAt) {
				responses[id] = p.response
			}
		}
	})
	if len(responses) == 0 {
		respond(report, nil)
		return
	}
	go c.try(func() { // the caller may serve the requests of other projects
		for id, r := range responses {
			t := report.Targets[id]
			t.Status.LastResponse, t.Status.ResponseWithheld = r.text(), r.withheld
			report.Targets[id] = t
		}
		respond(report, nil)
	})
}
