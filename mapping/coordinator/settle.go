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

func (w SettleRequest) retry(elapsed time.Duration, mayBeApplied bool) SettleRequest {
	w.Again, w.Ago = w.Again || mayBeApplied, elapsed
	return w
}

// Delivery identifies one delivery of a message, and says what the client did with it.
type Delivery struct {
	Batch   []byte        `json:"batch"`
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
}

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

// errHandleReset rejects a receipt handle from before a seek.
var errHandleReset = errcode.Errorf(errcode.HandleInvalid, "the consumer group's position was reset after the message was delivered")

// checkDelivery reports whether a delivery is still in flight, and why it must be rejected. A delivery that its own receipt
// handle has settled is neither in flight nor rejected, so a retried acknowledgement succeeds.
func (v *readBuffer) checkDelivery(o Delivery, requested time.Time) (inFlight bool, cause rejection) {
	if o.Until <= requested.UnixMilli() {
		return false, handleExpired
	}
	if o.Gen != v.Gen() && !(o.Gen == 0 && v.Knows(batchNumber(o.Batch))) { // receipt handles of earlier versions have no generation
		return false, positionReset
	}
	if o.Success && v.CanSettleUnknown(batchNumber(o.Batch), o.Seq) && (o.Count == 0 || v.FailuresOf(o.Seq) < int(o.Count)) {
		return true, accepted
	}
	switch v.Fate(batchNumber(o.Batch), o.Seq) {
	case groupstate.Held:
		return true, accepted
	case groupstate.Failed:
		return false, alreadyFailed
	case groupstate.Ended:
		return false, deliveryEnded
	}
	if !o.Success && !v.Withdrawn(batchNumber(o.Batch), o.Seq) { // a rejection would strand the rest of the batch
		return false, handleUsed
	}
	return false, accepted
}

// settle applies a request, and responds once the journal has it.
func (h *Coordinator) settle(w SettleRequest, respond func(settleResults, error)) {
	g := h.group(w.Group)
	v := g.buffer(w.Kind)
	g.applySettings(v)
	v.Tick(time.Now().UnixMilli(), reasonExpired)
	out := settleResults{Rejected: make([]rejection, len(w.All))}
	inFlight := make([]bool, len(w.All))
	ordered := v.kind != domain.Live || h.Q.Mode != domain.Normal
	valid := true
	for i, o := range w.All {
		inFlight[i], out.Rejected[i] = v.checkDelivery(o, time.Now().Add(-w.Ago))
		valid = valid && (out.Rejected[i] == accepted || w.Again && v.endedByFirstAttempt(w, i, out.Rejected[i], ordered))
	}
	h.writeBeforeRejecting(out)
	if w.Again && valid && !w.Each {
		clear(out.Rejected)
	}
	switch {
	case w.Each:
		var failures []Delivery
		for i, o := range w.All {
			switch {
			case inFlight[i] && o.Success:
				v.Settle(batchNumber(o.Batch), o.Seq)
			case inFlight[i]:
				failures = append(failures, o)
			case !o.Success && out.Rejected[i] == alreadyFailed:
				out.Rejected[i] = accepted // a retry; the failure has been counted
			}
		}
		v.fail(failures)
	case !valid:
	case !ordered:
		out.Settled = v.settleUpToFailure(w, inFlight)
	default:
		out.Settled = v.settleInOrder(w, inFlight)
	}
	for i, o := range w.All {
		if !w.Again && o.Success && !inFlight[i] && out.Rejected[i] == accepted && (w.Each || i < out.Settled) {
			out.Repeated++
		}
	}
	h.changed[v.name] = v.State
	g.recordSettled(v)
	g.startDeadLettering(v)
	h.respondAfterDeadLetters(v, w, func(err error) { respond(out, err) })
	g.serve()
}

// endedByFirstAttempt reports whether the first attempt of a retried request may have caused the rejection of delivery i. A
// group state keeps every batch with a requeued message, so an unknown batch was never journaled, and neither was that attempt.
func (v *readBuffer) endedByFirstAttempt(w SettleRequest, i int, cause rejection, ordered bool) bool {
	requeued := cause == deliveryEnded && v.Knows(batchNumber(w.All[i].Batch))
	if slices.ContainsFunc(w.All[:i+1], func(o Delivery) bool { return !o.Success }) {
		return requeued || cause == alreadyFailed || cause == positionReset
	}
	return requeued && i >= w.consecutive(ordered)
}

// consecutive counts the leading acknowledgements that follow each other in their batches. The request never requeues
// these. With fromStart, each batch must also begin with its first message.
func (w SettleRequest) consecutive(fromStart bool) (n int) {
	next := make(map[uint64]int, 1)
	for ; n < len(w.All) && !w.Stopped && w.All[n].Success; n++ {
		o := w.All[n]
		id := batchNumber(o.Batch)
		if want, seen := next[id]; (seen || fromStart) && o.Index != want {
			break
		}
		next[id] = o.Index + 1
	}
	return n
}

// fail fails or releases deliveries in the order of the queue, so that they become dead letters in that order.
func (v *readBuffer) fail(all []Delivery) {
	slices.SortFunc(all, func(a, b Delivery) int { return cmp.Compare(a.Seq, b.Seq) })
	now, random := time.Now(), rand.Float64() // the same for all, so that a snapshot can merge their states
	for _, o := range all {
		if o.Release {
			v.Release(batchNumber(o.Batch), o.Seq, now.Add(o.Delay).UnixMilli())
		} else {
			v.Fail(batchNumber(o.Batch), o.Seq, v.retryAt(o.Seq, now, o.Delay, random), cmp.Or(o.Reason, reasonFailed))
		}
	}
}

// settleUpToFailure acknowledges deliveries of an unordered state, up to the first that the client has failed or that does not follow the
// previous one in its batch. The rest are requeued, and only those that the client has failed count as failures.
func (v *readBuffer) settleUpToFailure(w SettleRequest, inFlight []bool) (n int) {
	n = w.consecutive(false)
	for _, o := range w.All[:n] {
		v.Settle(batchNumber(o.Batch), o.Seq)
	}
	var failures []Delivery
	for i, o := range w.All[n:] {
		switch {
		case !inFlight[n+i]:
		case o.Success:
			v.Return(batchNumber(o.Batch), o.Seq)
		default:
			failures = append(failures, o)
		}
	}
	v.fail(failures)
	return n
}

// settleInOrder acknowledges deliveries of an ordered group state from the start of their batch, up to the first one that the
// client has failed or that is out of order. The batch then ends, and its unsettled messages are redelivered in order. A
// failure does not count if an earlier message was left out.
func (v *readBuffer) settleInOrder(w SettleRequest, inFlight []bool) (n int) {
	for ; n < len(w.All) && !w.Stopped; n++ {
		o := w.All[n]
		if !o.Success {
			break
		}
		if !inFlight[n] {
			if v.Fate(batchNumber(o.Batch), o.Seq) != groupstate.Settled {
				break // the first attempt of a retry has requeued it
			}
			continue
		}
		if !v.First(batchNumber(o.Batch), o.Seq) {
			break
		}
		v.Settle(batchNumber(o.Batch), o.Seq)
	}
	rest := w.All[n:]
	isNext := len(rest) > 0 && inFlight[n] && v.First(batchNumber(rest[0].Batch), rest[0].Seq)
	if len(rest) > 0 && !isNext && !w.Stopped {
		v.OutOfTurn(batchNumber(rest[0].Batch), rest[0].Seq)
	}
	var failures []Delivery
	for i, o := range rest {
		if isNext && inFlight[n+i] && !o.Success {
			failures = append(failures, o)
		}
	}
	v.fail(failures)
	for i, o := range rest {
		if inFlight[n+i] || v.Withdrawn(batchNumber(o.Batch), o.Seq) {
			v.ReturnAll(batchNumber(o.Batch), o.Seq)
		}
	}
	return n
}

// respondAfterDeadLetters responds once the journal has the request, and its exhausted messages have been dead-lettered. It
// waits at most deadLetterWait for the latter. The caller holds h.mu.
func (h *Coordinator) respondAfterDeadLetters(v *readBuffer, w SettleRequest, respond func(error)) {
	left := 0
	done := make(chan struct{}, len(w.All))
	for _, o := range w.All {
		if !o.Success && v.IsDying(o.Seq) {
			left++
			v.onDeadLettered[o.Seq] = append(v.onDeadLettered[o.Seq], func() { done <- struct{}{} })
		}
	}
	h.whenJournaled(func(err error) {
		if err != nil || left == 0 {
			respond(err)
			return
		}
		h.spawn(func() {
			ctx, cancel := context.WithTimeout(h.s.Store.Base, deadLetterWait)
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
