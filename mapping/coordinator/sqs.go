package coordinator

import (
	"math/rand/v2"
	"time"

	"dms/mapping/domain"
	"dms/mapping/groupstate"
)

// Acknowledgements and visibility changes of SQS clients, whose receipt handles stay valid after the visibility timeout.

// UseRequest deletes messages of a group, or changes their visibility. Each entry succeeds or fails independently.
type UseRequest struct {
	Group domain.GroupID `json:"group"`
	Kind  domain.Kind    `json:"kind"`
	All   []Use          `json:"all"`
	// Again marks a retry of a request that may have been applied.
	Again bool `json:"again,omitempty"`
}

func (request UseRequest) retry(_ time.Duration, mayBeApplied bool) UseRequest {
	request.Again = request.Again || mayBeApplied
	return request
}

// Use deletes one message, or hides it for a time.
type Use struct {
	Batch  BatchID       `json:"batch"`
	Seq    uint64        `json:"seq"`
	Gen    uint32        `json:"gen,omitempty"`
	Delete bool          `json:"delete,omitempty"`
	Hide   time.Duration `json:"hide,omitempty"`
}

func (c *Coordinator) use(request UseRequest, respond func(settleResults, error)) {
	g := c.group(request.Group)
	buf := g.buffer(request.Kind)
	now := time.Now()
	g.applySettings(buf)
	buf.Tick(now.UnixMilli(), reasonExpired)
	out := settleResults{Rejected: make([]rejection, len(request.All))}
	for i, u := range request.All {
		if request.Again && !u.Delete && u.Hide == 0 && buf.Fate(u.Batch.number(), u.Seq) == groupstate.Failed {
			continue // the first attempt has requeued the message
		}
		repeated := u.Delete && !request.Again && buf.Done(u.Seq) && buf.Fate(u.Batch.number(), u.Seq) != groupstate.Held
		if out.Rejected[i] = buf.use(u, now); repeated && out.Rejected[i] == accepted {
			out.Repeated++
		}
		if u.Hide > 0 {
			g.extendedAt = now.UnixMilli()
		}
	}
	c.changed[buf.name] = buf.State
	g.recordSettled(buf)
	g.startDeadLettering(buf)
	c.writeBeforeRejecting(out)
	c.whenJournaled(func(err error) { respond(out, err) })
	g.serve()
}

// use deletes or hides one message. An ordered group state requires the handle of the in-flight delivery. Otherwise any handle
// deletes its message, because the client has done its work even if the message was redelivered meanwhile. Likewise, an
// earlier handle changes the visibility of the current delivery.
func (buf *readBuffer) use(u Use, now time.Time) rejection {
	id, until := u.Batch.number(), now.Add(u.Hide).UnixMilli()
	inFlight := buf.Fate(id, u.Seq) == groupstate.Held
	if !inFlight && !u.Delete && !buf.Ordered() {
		id, inFlight = buf.BatchOf(u.Seq)
	}
	switch {
	case u.Gen != buf.Gen():
		return positionReset
	case u.Delete && inFlight:
		buf.Settle(id, u.Seq)
	case u.Delete && buf.Done(u.Seq):
	case u.Delete && buf.Ordered():
		return handleExpired
	case u.Delete:
		buf.Finish(groupstate.SeqRanges{{u.Seq, u.Seq}})
	case buf.Done(u.Seq):
		return handleUsed
	case inFlight && until > buf.Given(id, u.Seq)+domain.MaxHold.Milliseconds():
		return inFlightTooLong
	case inFlight && u.Hide == 0:
		buf.Fail(id, u.Seq, buf.retryAt(u.Seq, now, 0, rand.Float64()), reasonReturned)
	case inFlight:
		buf.Extend(id, u.Seq, until)
	case buf.Ordered() || !buf.Waits(u.Seq):
		return handleExpired
	case u.Hide == 0 && buf.backsOff(): // a repeated or late request must not end the backoff
	default:
		buf.Hide(u.Seq, until)
	}
	return accepted
}

const reasonReturned = "the consumer made it visible again"
