package store

import (
	"cmp"
	"context"
	"slices"

	"dms/mapping/domain"
	"dms/tenancy/base/panics"
	"dms/tenancy/storage/jsclient"
)

// A client repeats a request because the service is slow, so recognizing the repeat must cost less than storing the request did.
// Reading each stored message on its own would cost several times as much.

const (
	// ParallelReads limits the concurrent lookups of one send. In series, those of a bulk send could exceed the time limit of every retry.
	ParallelReads = 32
	// duplicateScanBytes limits one read of a request's stored messages. It covers the largest bulk request with its headers.
	duplicateScanBytes = 4 << 20
)

// compareDuplicates resolves the messages with an Idempotency-Key that JetStream has reported as duplicates. Each is stored if the
// same request has stored its deduplication ID, and otherwise rejected with KeyReused.
func (p *Publisher) compareDuplicates(ctx context.Context, out []*flight) {
	var unproven []*flight
	for _, o := range out {
		switch {
		case !o.ack.Duplicate:
		case o.followsClaim():
			o.result.Stored = true
		default:
			unproven = append(unproven, o)
		}
	}
	var reads panics.Group
	reads.SetLimit(ParallelReads)
	for _, o := range p.compareInRanges(ctx, unproven) {
		reads.Go(func() error {
			o.recordResult(ctx, p.compareStored(ctx, o, o.ack.Stream, o.ack.Sequence))
			return nil
		})
	}
	_ = reads.Wait() // the messages have the errors
}

// followsClaim reports whether a duplicate is known to belong to its request without a read. The request's first message has claimed the
// key, and no other request stores a message under a claimed key. So a later message in the same stream is this request's.
func (o *flight) followsClaim() bool {
	first := o.claim
	return first != nil && first.result.Stored && first.ack.Stream == o.ack.Stream && first.ack.Sequence < o.ack.Sequence
}

// compareInRanges resolves duplicates with reads of many messages each, and returns the others. It stops when a read finds few,
// because their stored messages were removed, or lie far apart.
func (p *Publisher) compareInRanges(ctx context.Context, duplicates []*flight) (rest []*flight) {
	slices.SortFunc(duplicates, func(a, b *flight) int {
		return cmp.Or(cmp.Compare(a.ack.Stream, b.ack.Stream), cmp.Compare(a.ack.Sequence, b.ack.Sequence))
	})
	for len(duplicates) > domain.MaxBatch {
		from, before := duplicates[0].ack, len(duplicates)
		stored, err := p.project.Account.Scan(ctx, from.Stream, ">", from.Sequence, len(duplicates), duplicateScanBytes)
		if err != nil {
			break // the single reads report it
		}
		for _, o := range duplicates {
			i, found := slices.BinarySearchFunc(stored, o.ack.Sequence, func(m jsclient.Message, seq uint64) int { return cmp.Compare(m.Seq, seq) })
			if found && o.ack.Stream == from.Stream {
				o.recordResult(ctx, o.adoptStored(stored[i]))
			}
		}
		duplicates = slices.DeleteFunc(duplicates, (*flight).isResolved)
		if before-len(duplicates) < domain.MaxBatch {
			break
		}
	}
	return duplicates
}

// findStored marks those of the messages as stored whose deduplication IDs the stream knows, and sets their sequences. It looks them up
// concurrently, because an ordered send publishes one at a time. After an error, the others stay unresolved.
func (p *Publisher) findStored(ctx context.Context, out []*flight) {
	lookups, ctx := panics.WithContext(ctx)
	lookups.SetLimit(ParallelReads)
	for _, o := range out {
		lookups.Go(func() error {
			return jsclient.RetryDuringElection(ctx, func(ctx context.Context) (err error) {
				o.result.Sequence, err = p.lookupDeduplicationID(ctx, o.Message.Subject, o.deduplicationID())
				o.result.Stored = o.result.Sequence > 0
				return err
			})
		})
	}
	_ = lookups.Wait() // publishing the unresolved messages reports the error
}
