package coordinator

import (
	"cmp"
	"context"
	"math/rand/v2"
	"slices"
	"time"

	"dms/mapping/domain"
	"dms/mapping/groupstate"
	"dms/tenancy/base/errcode"
)

// SettleRequest acknowledges, fails or releases deliveries.
type SettleRequest struct {
	Group   domain.GroupID `json:"group"`
	Kind    domain.Kind    `json:"kind"`
	Each    bool           `json:"each,omitempty"`    // the deliveries succeed or fail independently
	Stopped bool           `json:"stopped,omitempty"` // an earlier delivery has failed, so all of these are requeued
	All     []Delivery     `json:"all"`
	// Again marks a retry of a request that may have been applied. Ago is the time since its first attempt.
	Again bool          `json:"again,omitempty"`
	Ago   time.Duration `json:"ago,omitempty"`
}

func (request SettleRequest) retry(elapsed time.Duration, mayBeApplied bool) SettleRequest {
	request.Again, request.Ago = request.Again || mayBeApplied, elapsed
	return request
}

// Delivery identifies one delivery of a message, and says what the client did with it.
type Delivery struct {
	Batch   BatchID       `json:"batch"`
	Index   int           `json:"place"`
	Seq     uint64        `json:"seq"`
	Count   uint32        `json:"count,omitempty"` // the message's delivery count, from 1; 0 if unknown
	Gen     uint32        `json:"gen,omitempty"`
	Until   int64         `json:"until,omitempty"` // when its receipt handle expires, Unix milliseconds
	Success bool          `json:"success,omitempty"`
	Release bool          `json:"release,omitempty"`
	Delay   time.Duration `json:"delay,omitempty"`
	Reason  string        `json:"reason,omitempty"`
}

type settleResults struct {
	Settled  int         `json:"settled"`
	Rejected []rejection `json:"refused,omitempty"` // one for each delivery
	// Repeated counts the accepted acknowledgements of messages that an earlier request of a client had settled.
	Repeated int `json:"repeated,omitempty"`
	// Binary is set only between nodes. It offers to accept the binary encoding of further requests.
	Binary bool `json:"binary,omitempty"`
	// Retried is set by Call if it has repeated the request, and an earlier attempt may have been applied.
	Retried bool `json:"-"`
}

// Err returns the client's error for delivery i, or nil if it was accepted. A coordinator may reject a delivery because an earlier
// attempt has settled it, so after a retry only the client's next request gets a final error.
func (r *settleResults) Err(i int) error {
	if r.Retried && r.Rejected[i] != accepted {
		return errMayBeApplied
	}
	return r.Rejected[i].Error()
}

func (r *settleResults) binaryOffer() *bool { return &r.Binary }

// rejection is why a delivery cannot be settled, extended or failed. Other nodes receive the numbers.
type rejection int

const (
	accepted rejection = iota
	handleUsed
	alreadyFailed
	deliveryEnded
	positionReset
	handleExpired
	inFlightTooLong
)

// Error returns the error for the client, or nil if the delivery was accepted.
func (r rejection) Error() error {
	switch r {
	case handleUsed:
		return errHandleUsed
	case alreadyFailed:
		return errAlreadyFailed
	case deliveryEnded:
		return errHandleEnded
	case positionReset:
		return errHandleReset
	case handleExpired:
		return ErrHandleExpired
	case inFlightTooLong:
		return errcode.Errorf(errcode.BadAckWait, "a message can stay in flight for at most %d hours per delivery", int(domain.MaxHold.Hours()))
	}
	return nil
}

var (
	ErrHandleExpired = errcode.Errorf(errcode.HandleInvalid, "the receipt handle (handler) has expired")
	errHandleUsed    = errcode.Errorf(errcode.HandleInvalid, "the receipt handle (handler) was already used")
	errAlreadyFailed = errcode.Errorf(errcode.HandleInvalid, "the handler has already been used to fail or release the message")
	errHandleEnded   = errcode.Errorf(errcode.HandleInvalid, "the receipt handle (handler) was already used, or the message is no longer in flight")
)

var errMayBeApplied = errcode.Errorf(errcode.Unavailable, "the request was interrupted, and may have been applied; send it again")

// errHandleReset rejects a receipt handle from before a seek.
var errHandleReset = errcode.Errorf(errcode.HandleInvalid, "the consumer group's position was reset after the message was delivered")

// checkDelivery reports whether a delivery is still in flight, and why it must be rejected. A delivery that its own receipt
// handle has settled is neither in flight nor rejected, so a retried acknowledgement succeeds.
func (buf *readBuffer) checkDelivery(o Delivery, requested time.Time) (inFlight bool, cause rejection) {
	if o.Until <= requested.UnixMilli() {
		return false, handleExpired
	}
	if o.Gen != buf.Gen() && !(o.Gen == 0 && buf.Knows(o.Batch.number())) { // receipt handles of earlier versions have no generation
		return false, positionReset
	}
	if o.Success && buf.CanSettleUnknown(o.Batch.number(), o.Seq) && (o.Count == 0 || buf.FailuresOf(o.Seq) < int(o.Count)) {
		return true, accepted
	}
	switch buf.Fate(o.Batch.number(), o.Seq) {
	case groupstate.Held:
		return true, accepted
	case groupstate.Failed:
		return false, alreadyFailed
	case groupstate.Ended:
		return false, deliveryEnded
	}
	if !o.Success && !buf.Withdrawn(o.Batch.number(), o.Seq) { // a rejection would strand the rest of the batch
		return false, handleUsed
	}
	return false, accepted
}

// settle applies a request, and responds once the journal has it.
func (c *Coordinator) settle(request SettleRequest, respond func(settleResults, error)) {
	g := c.group(request.Group)
	buf := g.buffer(request.Kind)
	g.applySettings(buf)
	buf.Tick(time.Now().UnixMilli(), reasonExpired)
	out := settleResults{Rejected: make([]rejection, len(request.All))}
	inFlight := make([]bool, len(request.All))
	ordered := buf.kind != domain.Live || c.Queue.Mode != domain.Normal
	valid := true
	for i, o := range request.All {
		inFlight[i], out.Rejected[i] = buf.checkDelivery(o, time.Now().Add(-request.Ago))
		valid = valid && (out.Rejected[i] == accepted || request.Again && buf.endedByFirstAttempt(request, i, out.Rejected[i], ordered))
	}
	c.writeBeforeRejecting(out)
	if request.Again && valid && !request.Each {
		clear(out.Rejected)
	}
	switch {
	case request.Each:
		var failures []Delivery
		for i, o := range request.All {
			switch {
			case inFlight[i] && o.Success:
				buf.Settle(o.Batch.number(), o.Seq)
			case inFlight[i]:
				failures = append(failures, o)
			case !o.Success && out.Rejected[i] == alreadyFailed:
				out.Rejected[i] = accepted // a retry; the failure has been counted
			}
		}
		buf.fail(failures)
	case !valid:
	case !ordered:
		out.Settled = buf.settleUpToFailure(request, inFlight)
	default:
		out.Settled = buf.settleInOrder(request, inFlight)
	}
	for i, o := range request.All {
		if !request.Again && o.Success && !inFlight[i] && out.Rejected[i] == accepted && (request.Each || i < out.Settled) {
			out.Repeated++
		}
	}
	c.changed[buf.name] = buf.State
	g.recordSettled(buf)
	g.startDeadLettering(buf)
	c.respondAfterDeadLetters(buf, request, func(err error) { respond(out, err) })
	g.serve()
}

// endedByFirstAttempt reports whether the first attempt of a retried request may have caused the rejection of delivery i. A
// group state keeps every batch with a requeued message, so an unknown batch was never journaled, and neither was that attempt.
func (buf *readBuffer) endedByFirstAttempt(request SettleRequest, i int, cause rejection, ordered bool) bool {
	requeued := cause == deliveryEnded && buf.Knows(request.All[i].Batch.number())
	if slices.ContainsFunc(request.All[:i+1], func(o Delivery) bool { return !o.Success }) {
		return requeued || cause == alreadyFailed || cause == positionReset
	}
	return requeued && i >= request.consecutive(ordered)
}

// consecutive counts the leading acknowledgements that follow each other in their batches. The request never requeues
// these. With fromStart, each batch must also begin with its first message.
func (request SettleRequest) consecutive(fromStart bool) (n int) {
	next := make(map[uint64]int, 1)
	for ; n < len(request.All) && !request.Stopped && request.All[n].Success; n++ {
		o := request.All[n]
		id := o.Batch.number()
		if want, seen := next[id]; (seen || fromStart) && o.Index != want {
			break
		}
		next[id] = o.Index + 1
	}
	return n
}

// fail fails or releases deliveries in the order of the queue, so that they become dead letters in that order.
func (buf *readBuffer) fail(all []Delivery) {
	slices.SortFunc(all, func(a, b Delivery) int { return cmp.Compare(a.Seq, b.Seq) })
	now, random := time.Now(), rand.Float64() // the same for all, so that a snapshot can merge their states
	for _, o := range all {
		if o.Release {
			buf.Release(o.Batch.number(), o.Seq, now.Add(o.Delay).UnixMilli())
		} else {
			buf.Fail(o.Batch.number(), o.Seq, buf.retryAt(o.Seq, now, o.Delay, random), cmp.Or(o.Reason, reasonFailed))
		}
	}
}

// settleUpToFailure acknowledges deliveries of an unordered state, up to the first that the client has failed or that does not follow the
// previous one in its batch. The rest are requeued, and only those that the client has failed count as failures.
func (buf *readBuffer) settleUpToFailure(request SettleRequest, inFlight []bool) (n int) {
	n = request.consecutive(false)
	for _, o := range request.All[:n] {
		buf.Settle(o.Batch.number(), o.Seq)
	}
	var failures []Delivery
	for i, o := range request.All[n:] {
		switch {
		case !inFlight[n+i]:
		case o.Success:
			buf.Return(o.Batch.number(), o.Seq)
		default:
			failures = append(failures, o)
		}
	}
	buf.fail(failures)
	return n
}

// settleInOrder acknowledges deliveries of an ordered group state from the start of their batch, up to the first one that the
// client has failed or that is out of order. The batch then ends, and its unsettled messages are redelivered in order. A
// failure does not count if an earlier message was left out.
func (buf *readBuffer) settleInOrder(request SettleRequest, inFlight []bool) (n int) {
	for ; n < len(request.All) && !request.Stopped; n++ {
		o := request.All[n]
		if !o.Success {
			break
		}
		if !inFlight[n] {
			if buf.Fate(o.Batch.number(), o.Seq) != groupstate.Settled {
				break // the first attempt of a retry has requeued it
			}
			continue
		}
		if !buf.First(o.Batch.number(), o.Seq) {
			break
		}
		buf.Settle(o.Batch.number(), o.Seq)
	}
	rest := request.All[n:]
	isNext := len(rest) > 0 && inFlight[n] && buf.First(rest[0].Batch.number(), rest[0].Seq)
	if len(rest) > 0 && !isNext && !request.Stopped {
		buf.OutOfTurn(rest[0].Batch.number(), rest[0].Seq)
	}
	var failures []Delivery
	for i, o := range rest {
		if isNext && inFlight[n+i] && !o.Success {
			failures = append(failures, o)
		}
	}
	buf.fail(failures)
	for i, o := range rest {
		if inFlight[n+i] || buf.Withdrawn(o.Batch.number(), o.Seq) {
			buf.ReturnAll(o.Batch.number(), o.Seq)
		}
	}
	return n
}

// respondAfterDeadLetters responds once the journal has the request, and its exhausted messages have been dead-lettered. It
// waits at most deadLetterWait for the latter. The caller holds Coordinator.mu.
func (c *Coordinator) respondAfterDeadLetters(buf *readBuffer, request SettleRequest, respond func(error)) {
	left := 0
	done := make(chan struct{}, len(request.All))
	for _, o := range request.All {
		if !o.Success && buf.IsDying(o.Seq) {
			left++
			buf.onDeadLettered[o.Seq] = append(buf.onDeadLettered[o.Seq], func() { done <- struct{}{} })
		}
	}
	c.whenJournaled(func(err error) {
		if err != nil || left == 0 {
			respond(err)
			return
		}
		c.spawn(func() {
			ctx, cancel := context.WithTimeout(c.store.Base, deadLetterWait)
			defer cancel()
			for range left {
				select {
				case <-done:
				case <-ctx.Done():
				}
			}
			respond(nil)
		})
	})
}

// deadLetterWait is how long a response waits for dead letters to be stored.
const deadLetterWait = 3 * time.Second
