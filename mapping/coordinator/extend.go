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

func (x ExtendRequest) retry(elapsed time.Duration, mayBeApplied bool) ExtendRequest {
	x.Again, x.Ago = x.Again || mayBeApplied, elapsed
	return x
}

// extend applies the request to all its deliveries, or to none.
func (h *Coordinator) extend(x ExtendRequest, respond func(settleResults, error)) {
	g := h.group(x.Group)
	v := g.buffer(x.Kind)
	out, valid := settleResults{Rejected: make([]rejection, len(x.All))}, true
	for i, o := range x.All {
		inFlight, cause := v.checkDelivery(o, time.Now().Add(-x.Ago))
		switch {
		case x.Again && cause == deliveryEnded && v.Knows(batchNumber(o.Batch)) && x.Until[i] <= time.Now().UnixMilli():
			cause = accepted // the timeout that the first attempt set has expired
		case !inFlight && cause == accepted && !v.Withdrawn(batchNumber(o.Batch), o.Seq): // a rejection would let the rest time out
			cause = deliveryEnded
		case inFlight && x.Until[i] > v.Given(batchNumber(o.Batch), o.Seq)+domain.MaxHold.Milliseconds():
			cause = inFlightTooLong
		}
		out.Rejected[i], valid = cause, valid && cause == accepted
	}
	if valid {
		for i, o := range x.All {
			v.Extend(batchNumber(o.Batch), o.Seq, x.Until[i])
		}
		h.changed[v.name] = v.State
		g.startDeadLettering(v)
	}
	h.writeBeforeRejecting(out)
	h.whenJournaled(func(err error) { respond(out, err) })
	g.setTimer(time.Now())
}
