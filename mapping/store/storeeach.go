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

// storeEach individually publishes the messages that are neither stored nor rejected, in order, and records their results. The caller
// must eventually call stopListening(out), to stop listening for late responses.
//
// The first attempt publishes all messages at once. A missing response more often means a slow leader than a lost message, and
// repeating everything would make that leader slower still. A retry therefore repeats a small window, and doubles it only after
// the whole window is confirmed. It skips the messages whose responses have arrived meanwhile.
func (p *Publisher) storeEach(ctx context.Context, out []*flight) {
	pending := slices.DeleteFunc(slices.Clone(out), (*flight).isResolved)
	window := len(pending)
	if slices.ContainsFunc(pending, func(o *flight) bool { return o.call != nil }) {
		window = firstRepeatWindow
	}
	for ; len(pending) > 0; window *= 2 {
		some := pending[:min(window, len(pending))]
		pending = pending[len(some):]
		p.storeWindow(ctx, some)
		if err := unresolved(some); err != nil {
			for _, o := range pending {
				o.last = err
			}
			return
		}
	}
}

// storeWindow publishes unresolved messages, and waits for their responses.
func (p *Publisher) storeWindow(ctx context.Context, out []*flight) {
	for _, o := range out {
		o.last = p.put(o)
	}
	for _, o := range out {
		if o.last == nil && !o.ack.Duplicate {
			p.awaitStored(ctx, o)
		}
	}
	p.compareDuplicates(ctx, out)
}

// put publishes a message, unless JetStream has responded to an earlier attempt.
func (p *Publisher) put(o *flight) error {
	switch {
	case o.ack.Duplicate: // only its comparison is missing
		return nil
	case o.call == nil:
		o.call = p.project.Account.Calls.Expect()
		o.call.Immediate = o.isProbe || o.likelyDuplicate
	case o.call.HasReply():
		return nil
	}
	return o.call.Put(o.Message)
}

// awaitStored waits for the response to a message. A duplicate with an Idempotency-Key stays unresolved until compareDuplicates.
func (p *Publisher) awaitStored(ctx context.Context, o *flight) {
	var ack jsclient.Ack
	err := o.call.Committed(ctx, &ack)
	if err == nil && o.fingerprint != "" {
		o.ack = ack
	}
	if o.ack.Duplicate {
		return
	}
	o.result.upTo, o.isOriginal = ack.Sequence, err == nil && !ack.Duplicate
	if !o.isProbe && isOutdated(err, o) {
		err = jsclient.MarkTransient(err)
	}
	o.recordResult(ctx, err)
}

// recordResult marks the message as stored, as rejected, or as unconfirmed if a retry may change the error.
func (o *flight) recordResult(ctx context.Context, err error) {
	probeRejected := o.isProbe && jsclient.Code(err) == jsclient.CodeOtherStream
	switch {
	case err == nil, probeRejected:
		o.result.Stored = true
	case mayBeStored(ctx, err):
		o.last = err
	default:
		o.result.Err = ToError(err)
	}
}

// mayBeStored reports whether the result is unknown despite err, as during shutdown. Only a rejection by JetStream is definite.
func mayBeStored(ctx context.Context, err error) bool {
	interrupted := ctx.Err() != nil && errors.Is(err, context.Cause(ctx))
	return interrupted || jsclient.IsTransient(err) || errors.Is(err, nats.ErrConnectionClosed)
}
