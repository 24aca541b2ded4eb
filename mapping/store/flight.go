package store

import (
	"slices"

	"dms/mapping/schema"
	"dms/tenancy/storage/jsclient"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// A flight is the state of one message while it is being published, across all attempts.
type flight struct {
	*Outgoing
	result Result

	call *jsclient.Call // receives JetStream's response to any attempt; nil until the message is published on its own
	last error          // the retryable error of the latest attempt
	ack  jsclient.Ack   // JetStream's response to a message with an Idempotency-Key that was published on its own

	claim           *flight // the request's first message, if that can vouch for this one; see followsClaim
	isProbe         bool    // the message only tests whether the queue exists, and the stream's leader must reject it
	likelyDuplicate bool    // an atomic batch with the message was not confirmed
	isOriginal      bool    // JetStream has stored this message, and has not taken it for a duplicate
}

func newFlights(out []*Outgoing) []*flight {
	values, all := make([]flight, len(out)), make([]*flight, len(out))
	for i, o := range out {
		all[i] = &values[i]
		all[i].Outgoing, all[i].result = o, Result{ID: o.ID, delayed: o.Delayed}
		if o.derivedID {
			all[i].claim = all[0]
		}
	}
	return all
}

// newExistenceProbe returns a message that names a wrong stream, so the leader rejects it; a deleted queue has no responders. A stream info
// request takes seconds with many senders, because each server has only two API workers.
func newExistenceProbe(q *Queue) *flight {
	return &flight{isProbe: true, Outgoing: &Outgoing{Message: &nats.Msg{
		Subject: schema.MessageSubject(q.Ref.Queue, nil),
		Header:  nats.Header{jetstream.ExpectedStreamHeader: {"none"}},
	}}}
}

func (o *flight) isResolved() bool { return o.result.Stored || o.result.Err != nil }

// unresolved returns the latest error of the first message that is neither stored nor rejected, or nil if there is none.
func unresolved(out []*flight) error {
	for _, o := range out {
		if !o.isResolved() {
			return o.last
		}
	}
	return nil
}

// stopListening ends the wait for late responses to the messages.
func stopListening(out []*flight) {
	for _, o := range out {
		if o.call != nil {
			o.call.Cancel()
			o.call = nil
		}
	}
}

// splitDelayed divides the messages into those for the queue's stream, and those for the stream of delayed messages.
func splitDelayed(out []*flight) (now, later []*flight) {
	if !slices.ContainsFunc(out, func(o *flight) bool { return o.Delayed }) {
		return out, nil
	}
	for _, o := range out {
		if o.Delayed {
			later = append(later, o)
		} else {
			now = append(now, o)
		}
	}
	return now, later
}

func resultsOf(out []*flight) Results {
	results := make(Results, len(out))
	for i, o := range out {
		results[i] = o.result
	}
	return results
}
