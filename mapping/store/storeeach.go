package store

import (
	"context"
	"errors"
	"slices"

	"dms/tenancy/storage/jsclient"

	"github.com/nats-io/nats.go"
)

// firstRepeatWindow is how many unconfirmed messages a retry publishes again before it waits for their responses.
const firstRepeatWindow = 16

// StoreEach individually publishes the messages that are neither stored nor rejected, in order, and records their results. The caller
// must eventually call Cancel(out), to stop listening for late responses.
//
// The first attempt publishes all messages at once. A missing response more often means a slow leader than a lost message, and
// repeating everything would make that leader slower still. A retry therefore repeats a small window, and doubles it only after
// the whole window is confirmed. It skips the messages whose responses have arrived meanwhile.
func (s *Project) StoreEach(ctx context.Context, out []*Outgoing) {
	pending := slices.DeleteFunc(slices.Clone(out), (*Outgoing).isResolved)
	window := len(pending)
	if slices.ContainsFunc(pending, func(o *Outgoing) bool { return o.call != nil }) {
		window = firstRepeatWindow
	}
	for ; len(pending) > 0; window *= 2 {
		some := pending[:min(window, len(pending))]
		pending = pending[len(some):]
		s.storeWindow(ctx, some)
		if err := Unknown(some); err != nil {
			for _, o := range pending {
				o.Last = err
			}
			return
		}
	}
}

func (o *Outgoing) isResolved() bool { return o.Stored || o.Err != nil }

// storeWindow publishes unresolved messages, and waits for their responses.
func (s *Project) storeWindow(ctx context.Context, out []*Outgoing) {
	for _, o := range out {
		o.Last = s.put(o)
	}
	for _, o := range out {
		if o.Last == nil && !o.ack.Duplicate {
			s.awaitStored(ctx, o)
		}
	}
	s.compareDuplicates(ctx, out)
}

// put publishes a message, unless JetStream has responded to an earlier attempt.
func (s *Project) put(o *Outgoing) error {
	switch {
	case o.ack.Duplicate: // only its comparison is missing
		return nil
	case o.call == nil:
		o.call = s.Account.Calls.Expect()
		o.call.Immediate = o.isProbe || o.likelyDuplicate
	case o.call.HasReply():
		return nil
	}
	return o.call.Put(o.Message)
}

// awaitStored waits for the response to a message. A duplicate with an Idempotency-Key stays unresolved until compareDuplicates.
func (s *Project) awaitStored(ctx context.Context, o *Outgoing) {
	var ack jsclient.Ack
	err := o.call.Committed(ctx, &ack)
	if err == nil && o.fingerprint != "" {
		o.ack = ack
	}
	switch {
	case o.ack.Duplicate:
		return
	case o.needsSequence:
		o.Sequence = ack.Sequence
	default:
		o.storedBy = ack.Sequence
	}
	if !o.isProbe && isOutdated(err, o) {
		err = jsclient.MarkTransient(err)
	}
	o.recordResult(ctx, err)
}

// recordResult marks the message as stored, as rejected, or as unconfirmed if a retry may change the error.
func (o *Outgoing) recordResult(ctx context.Context, err error) {
	probeRejected := o.isProbe && jsclient.Code(err) == jsclient.CodeOtherStream
	switch {
	case err == nil, probeRejected:
		o.Stored = true
	case mayBeStored(ctx, err):
		o.Last = err
	default:
		o.Err = ToError(err)
	}
}

// mayBeStored reports whether the result is unknown despite err, as during shutdown. Only a rejection by JetStream is definite.
func mayBeStored(ctx context.Context, err error) bool {
	interrupted := ctx.Err() != nil && errors.Is(err, context.Cause(ctx))
	return interrupted || jsclient.IsTransient(err) || errors.Is(err, nats.ErrConnectionClosed)
}

// Cancel stops listening for late responses to the messages.
func Cancel(out []*Outgoing) {
	for _, o := range out {
		if o.call != nil {
			o.call.Cancel()
			o.call = nil
		}
	}
}
