package coordinator

import (
	"time"

	"dms/mapping/domain"
)

// ExtendRequest changes the visibility timeouts of deliveries.
type ExtendRequest struct {
	Group domain.GroupID `json:"group"`
	Kind  domain.Kind    `json:"kind"`
	All   []Delivery     `json:"all"`
	Until []int64        `json:"until"` // Unix milliseconds
	// Again marks a retry of a request that may have been applied. Ago is the time since its first attempt.
	Again bool          `json:"again,omitempty"`
	Ago   time.Duration `json:"ago,omitempty"`
}

func (request ExtendRequest) retry(elapsed time.Duration, mayBeApplied bool) ExtendRequest {
	request.Again, request.Ago = request.Again || mayBeApplied, elapsed
	return request
}

// extend applies the request to all its deliveries, or to none.
func (c *Coordinator) extend(request ExtendRequest, respond func(settleResults, error)) {
	g := c.group(request.Group)
	buf := g.buffer(request.Kind)
	out, valid := settleResults{Rejected: make([]rejection, len(request.All))}, true
	for i, o := range request.All {
		inFlight, cause := buf.checkDelivery(o, time.Now().Add(-request.Ago))
		switch {
		case request.Again && cause == deliveryEnded && buf.Knows(o.Batch.number()) && request.Until[i] <= time.Now().UnixMilli():
			cause = accepted // the timeout that the first attempt set has expired
		case !inFlight && cause == accepted && !buf.Withdrawn(o.Batch.number(), o.Seq): // a rejection would let the rest time out
			cause = deliveryEnded
		case inFlight && request.Until[i] > buf.Given(o.Batch.number(), o.Seq)+domain.MaxHold.Milliseconds():
			cause = inFlightTooLong
		}
		out.Rejected[i], valid = cause, valid && cause == accepted
	}
	if valid {
		for i, o := range request.All {
			buf.Extend(o.Batch.number(), o.Seq, request.Until[i])
		}
		c.changed[buf.name] = buf.State
		g.startDeadLettering(buf)
	}
	c.writeBeforeRejecting(out)
	c.whenJournaled(func(err error) { respond(out, err) })
	now := time.Now()
	g.extendedAt = now.UnixMilli()
	g.setTimer(now)
}
