package backup

import (
	"encoding/json"
	"slices"
	"strings"

	"dms/mapping/dms"
	"dms/mapping/layout"
	"dms/tenancy/streams"
)

// A restore moves the stored times of messages, but must not change the IDs that derive from them. See DESIGN.md.

const newIDsWarning = "a node is down or runs a version before 0.6.0, so messages that are past half of their retention get a new Webhook-Id"

// hasTargets reports whether any group of the project has a target.
func (v *Verified) hasTargets() bool {
	for _, q := range v.queues {
		if q.record.HasTargets() {
			return true
		}
	}
	return false
}

// drainedQueue returns the source queue if a record is that of a running SQS move task.
func drainedQueue(record streams.Message) (dms.QueueID, bool) {
	var job layout.Job
	if !strings.HasPrefix(record.Subject, layout.CtlPrefix+"job.") || json.Unmarshal(record.Payload, &job) != nil {
		return "", false
	}
	return job.Queue, job.Request.Queued && !job.Ended()
}

// recordTime adds the headers that keep the IDs of a message when its time moves.
func (v *Verified) recordTime(m *streams.Message) {
	q := v.queues[ownerOf(m.Subject)]
	if q == nil || v.only != nil { // a single queue gets new IDs anyway
		return
	}
	_, queued := layout.QueueOfSubject(m.Subject)
	if q.record.HasTargets() && (queued || layout.RedrivenGroup(m.Subject) != "") {
		m.Header[layout.HeaderFirstStored] = layout.OriginHeader(layout.FirstStored(*m))
	}
	if q.draining && queued {
		m.Header[layout.HeaderOrigin] = layout.OriginHeader(layout.OriginOf(*m))
	}
}

// moveTime keeps a message of a stream with a retention period from expiring on arrival.
func (r *rewriter) moveTime(s *Stream, m *streams.Message) {
	r.recordTime(m)
	first := layout.FirstStored(*m)
	m.Stored = m.Stored.Add(r.age)
	if r.upgraded {
		return
	}
	// Earlier versions derive IDs from the stored time alone. The times of a stream stay in order.
	m.Header.Del(layout.HeaderFirstStored)
	switch halfExpired := r.now.Add(-s.Config.MaxAge / 2); {
	case !r.feedsTargets(s):
	case first.After(halfExpired):
		m.Stored = first
	case m.Stored.After(halfExpired):
		m.Stored = halfExpired
	}
}

// feedsTargets reports whether a stream can hold messages whose IDs a target has seen.
func (r *rewriter) feedsTargets(s *Stream) bool {
	if r.only != nil {
		return false
	}
	if id, isQueue := layout.ParseStreamName(s.Config.Name); isQueue {
		return r.queues[id].record.HasTargets()
	}
	return r.redrivenToTarget
}

// hasRedrivenTarget reports whether dead letters were ever redriven to a group with a target.
func (q *savedQueue) hasRedrivenTarget() bool {
	return slices.ContainsFunc(q.record.Groups, func(g layout.Group) bool { return g.Redriven && g.Target != nil })
}
