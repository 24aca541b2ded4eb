package coordinator

import (
	"context"
	"slices"
	"time"

	"dms/mapping/coordinator/peer"
	"dms/mapping/domain"
	"dms/mapping/groupstate"
	"dms/tenancy/storage/jsclient"
)

// poll is a ConsumeRequest that waits for messages.
type poll struct {
	request   ConsumeRequest
	arrivedAt time.Time
	until     time.Time
	respond   func(LeasedBatch, error)
}

// ConsumeRequest polls a coordinator for messages.
type ConsumeRequest struct {
	Group     domain.GroupID       `json:"group"`
	Kind      domain.Kind          `json:"kind"`
	Batch     BatchID              `json:"batch"` // a retry with the same batch ID gets the same messages
	Limit     int                  `json:"most"`  // the most messages in the batch
	Wait      time.Duration        `json:"wait"`
	AckWait   time.Duration        `json:"ack_wait"`
	TagFilter groupstate.TagFilter `json:"labels,omitzero"`
	Redriven  bool                 `json:"lane,omitempty"`  // the group has redriven dead letters
	SQS       bool                 `json:"sqs,omitempty"`   // SQS clients receive from the group
	Start     uint64               `json:"start,omitempty"` // the first sequence for the group, if it has not begun yet
	Since     uint64               `json:"since,omitempty"` // without Start: the first sequence that the group counts
	// Check requests only the status of the poll. It must not start a second poll, whose response would have no receiver.
	Check bool `json:"check,omitempty"`
	// Filter, Delivery and Revision are from the sender's record, which the coordinator may not have seen yet.
	Filter       string                `json:"filter,omitempty"`
	Delivery     domain.DeliveryPolicy `json:"delivery,omitzero"`
	Revision     uint32                `json:"revision,omitempty"`
	IgnorePolicy bool                  `json:"ignore_policy,omitempty"` // a job that moves messages bypasses the delivery policy
	// Bulk is only received, from nodes of 0.8.0. They cap Limit at domain.MaxBatch, and send the whole limit here.
	Bulk int `json:"bulk,omitempty"`
	// Attempt is the hash of domain.Receive.Attempt and its caller, or 0.
	Attempt uint64 `json:"attempt,omitempty"`
	// ReleaseOnTimeout makes the end of AckWait a release instead of a failed attempt.
	ReleaseOnTimeout bool `json:"release_on_timeout,omitempty"`
	// Binary asks for the binary encoding of the response.
	Binary bool `json:"binary,omitempty"`
	// Bare lets the response omit the subjects and headers of messages, except for their trace context.
	Bare bool `json:"bare,omitempty"`

	sender context.Context // at the coordinator: ends when the sending node is down; nil for this node
}

// retry returns a poll that waits for the rest of its time.
func (r ConsumeRequest) retry(elapsed time.Duration, _ bool) ConsumeRequest {
	r.Wait = max(r.Wait-elapsed, 0)
	return r
}

// limit returns the most messages that the poll accepts.
func (r ConsumeRequest) limit() int { return min(max(r.Limit, r.Bulk), groupstate.MaxLease) }

// LeasedBatch is a batch that a coordinator delivers.
type LeasedBatch struct {
	Kind     domain.Kind `json:"Kind"`
	Gen      uint32      `json:"Gen"`
	Deadline int64       `json:"Deadline"` // Unix milliseconds
	// Late means that the deadline passed before the lease was journaled. The poll must be retried with a new batch ID.
	Late     bool            `json:"Late"`
	Messages []leasedMessage `json:"Messages"`
	// Origin is set if the poll has an attempt, and the coordinator supports that.
	Origin LeaseOrigin `json:"Origin,omitzero"`
}

// LeaseOrigin identifies a lease. It is the same in the responses to all polls that repeat an attempt.
type LeaseOrigin struct {
	Batch uint64 `json:"batch"`
	At    int64  `json:"at"` // Unix milliseconds
}

type leasedMessage struct {
	groupstate.Delivery
	Found jsclient.Message `json:"Found"`
}

// consume responds with messages as soon as there are some, or with none when the poll times out.
func (c *Coordinator) consume(request ConsumeRequest, respond func(LeasedBatch, error)) {
	g := c.group(request.Group)
	g.hasRedriven = g.hasRedriven || request.Redriven
	changed := g.setRoute(request.Revision, domain.Routing{Filter: request.Filter, Delivery: request.Delivery}, nil)
	g.addPoll(request, respond)
	if changed {
		g.serve() // the new policy may allow waiting polls
	}
}

// addPoll starts a poll, or continues the one that the request repeats. The caller holds Coordinator.mu.
func (g *servedGroup) addPoll(request ConsumeRequest, respond func(LeasedBatch, error)) {
	if request.SQS && !g.forSQS {
		g.serveSQS()
	}
	if i := g.indexOfPoll(request.Kind, request.Batch); i >= 0 {
		p := g.polls[request.Kind][i]
		p.respond, p.request.sender = respond, request.sender // the earlier attempt may have been abandoned
		respond(LeasedBatch{}, peer.ErrStillWaiting)
		return
	}
	now, id := time.Now(), request.Batch.number()
	p := &poll{request: request, arrivedAt: now, until: now.Add(request.Wait), respond: respond}
	for _, buf := range g.buffersFor(p) {
		buf.begin(origin{Start: request.Start, Since: request.Since})
		if all, _ := buf.Leased(id); len(all) > 0 {
			g.repeatBatch(buf, p, id)
			return
		}
		if buf.Knows(id) { // the batch has ended, and its receipt handles must not apply to a new one
			respond(LeasedBatch{Late: true}, nil)
			return
		}
	}
	if request.Check {
		respond(LeasedBatch{}, peer.ErrNotApplied)
		return
	}
	live := g.buffer(domain.Live)
	if request.Kind == domain.Live {
		if request.TagFilter.Revision < live.TagFilter().Revision { // the sender has not seen the latest seek
			respond(LeasedBatch{}, ErrMoved)
			return
		}
		live.adoptTagFilter(request.TagFilter)
		if !g.paused() {
			g.useFeed(now)
		}
	}
	g.polls[request.Kind] = append(g.polls[request.Kind], p)
	g.recheck() // a short poll sets no timer that would do so
}

// indexOfPoll returns the position of the waiting poll with a batch ID, or -1.
func (g *servedGroup) indexOfPoll(kind domain.Kind, id BatchID) int {
	return slices.IndexFunc(g.polls[kind], func(p *poll) bool { return p.request.Batch == id })
}

// adoptTagFilter replaces the group's tag filter with that of a poll, if that is newer.
func (buf *readBuffer) adoptTagFilter(filter groupstate.TagFilter) {
	if filter.Revision <= buf.TagFilter().Revision {
		return
	}
	buf.SetTagFilter(filter)
	if len(filter.Tags) > 0 {
		buf.dropCache() // polls that left the filter open may have read messages that it rejects
	}
}

// isLate reports whether the visibility timeout has expired before the response can be sent. Both times are in Unix milliseconds.
func (p *poll) isLate(deadline, now int64) bool { return p.request.AckWait > 0 && now >= deadline }

// Batch identifies the batch of a poll.
type Batch struct {
	Group domain.GroupID `json:"group"`
	Kind  domain.Kind    `json:"kind"`
	Batch BatchID        `json:"batch"`
}

// cancel ends a poll. If the poll has leased a batch, that is requeued, because it has reached no client.
func (c *Coordinator) cancel(b Batch, respond func(struct{}, error)) {
	c.group(b.Group).cancel(b.Kind, b.Batch)
	c.whenJournaled(func(err error) { respond(struct{}{}, err) })
}
