package trail

import (
	"context"
	"crypto/hmac"
	"fmt"
	"slices"
	"strconv"
	"time"

	"dms/tenancy/audit"
	"dms/tenancy/streams"

	"github.com/google/uuid"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// Each record names the one before it, so a project has one write on its way at a time. The records that come meanwhile go with the
// next one, as an atomic batch.

const (
	mostTogether = 100
	// largestTogether keeps a record that the stream may refuse from taking others with it.
	largestTogether = maxRecord / 2
	// longestYield bounds how long a node leaves the end of the chain to others.
	longestYield = 500 * time.Millisecond
)

// pendingRecord is a record that is to be added to the chain. It belongs to whoever has the lock of the project's trail.
type pendingRecord struct {
	record audit.Record
	sealed *sealedBatch // in which it was sent last
}

// needsPlace reports whether the record is certain not to be stored, nor on its way.
func (p *pendingRecord) needsPlace() bool { return p.sealed == nil || p.sealed.displaced }

func (p *pendingRecord) isStored() bool { return p.sealed != nil && p.sealed.stored }

// sealedBatch has records that were sealed for one place of the chain. They are stored there together or not at all.
type sealedBatch struct {
	id        string
	after     uint64 // the sequence before the first record
	records   [][]byte
	end       chainEnd
	stored    bool
	displaced bool // another record has taken the place
}

// append stores the record once, at the end of the chain.
func (l *projectTrail) append(ctx context.Context, p *pendingRecord) error {
	return retry(ctx, func(ctx context.Context) error {
		for !p.isStored() {
			err := l.tryAppend(ctx, p)
			if streams.WrongSequence(err) {
				err = l.yield(ctx, p.sealed.after)
			}
			if err != nil {
				return err
			}
		}
		return nil
	})
}

// yield waits for the records of another node that has taken the place behind a sequence. Until they are stored they cannot be
// read, and every attempt would be refused again. If they are not announced, the end has to be read.
func (l *projectTrail) yield(ctx context.Context, after uint64) error {
	l.endKnown = l.announced.Load().await(ctx, after, min(2*l.writeTook+streams.FirstPause, longestYield))
	return context.Cause(ctx)
}

func (l *projectTrail) tryAppend(ctx context.Context, p *pendingRecord) error {
	upgradedByAnother := !l.streamMade && l.justStored()
	if !l.endKnown || !l.connected() || upgradedByAnother {
		if err := l.refresh(ctx); err != nil {
			return err
		}
	}
	l.followAnnouncements()
	if !p.needsPlace() {
		if err := l.learnOutcome(ctx, p.sealed); err != nil || p.isStored() {
			return err
		}
	}
	if p.needsPlace() {
		if err := l.seal(p); err != nil {
			return err
		}
	}
	l.endKnown = false // until JetStream has confirmed the records
	begun := time.Now()
	if err := publish(ctx, l.account, p.sealed); err != nil {
		if streams.Code(err) == streams.CodeNoBatches {
			l.streamMade = false // its configuration is looked at again
		}
		return err
	}
	l.end, l.endKnown, p.sealed.stored, l.writeTook = p.sealed.end, true, true, time.Since(begun)
	return nil
}

// seal seals a record for the end of the chain, and behind it those that others wait for.
func (l *projectTrail) seal(first *pendingRecord) error {
	b := &sealedBatch{id: uuid.NewString(), after: l.end.sequence, end: l.end}
	l.t.mu.Lock()
	all := slices.Concat([]*pendingRecord{first}, l.writing)
	l.t.mu.Unlock()
	for _, p := range all {
		if !p.needsPlace() {
			continue
		}
		data, hash, err := l.chain.Seal(b.end.sequence+1, b.end.hash, p.record)
		large := len(data) > largestTogether
		if p != first && (err != nil || large) {
			continue // it is left to its own caller
		}
		if err != nil {
			return err
		}
		p.sealed, b.records, b.end = b, append(b.records, data), chainEnd{b.end.sequence + 1, hash}
		if large || !l.batches || len(b.records) == mostTogether {
			break
		}
	}
	return nil
}

// learnOutcome finds out what has become of a batch whose attempt has failed. While its place is free it is neither stored nor
// displaced, and has to be sent again as it is.
func (l *projectTrail) learnOutcome(ctx context.Context, b *sealedBatch) error {
	if l.end.sequence <= b.after {
		return nil
	}
	there, err := l.hashAt(ctx, b.end.sequence)
	if err != nil {
		return err
	}
	b.stored = hmac.Equal(there, b.end.hash)
	b.displaced = !b.stored
	return nil
}

// hashAt returns the hash of the record at a sequence; nil if there is none, or it is not one of this chain.
func (l *projectTrail) hashAt(ctx context.Context, sequence uint64) ([]byte, error) {
	if sequence == l.end.sequence {
		return l.end.hash, nil
	}
	if data, ok := l.announced.Load().recordAt(sequence); ok {
		return l.chain.HashOf(sequence, data), nil
	}
	get := l.account.Get
	if sequence < l.end.sequence {
		get = l.account.GetStored
	}
	m, err := get(ctx, streamName, sequence)
	if streams.Code(err) == streams.CodeNoMessage {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return l.chain.HashOf(m.Seq, m.Payload), nil
}

// publish stores a batch if the stream ends just before its place.
func publish(ctx context.Context, a *streams.Account, b *sealedBatch) error {
	all := make([]*nats.Msg, len(b.records))
	for i, data := range b.records {
		all[i] = &nats.Msg{Subject: subject, Data: data, Header: nats.Header{jetstream.ExpectedStreamHeader: {streamName}}}
	}
	all[0].Header.Set(jetstream.ExpectedLastSeqHeader, strconv.FormatUint(b.after, 10))
	if len(all) > 1 {
		all[0].Header.Set(jetstream.MsgIDHeader, b.id)
		return a.PublishTogether(ctx, all)
	}
	ack, err := a.Publish(ctx, all[0], b.id)
	if err == nil && ack.Sequence != b.end.sequence {
		return fmt.Errorf("the record was stored at %d instead of %d", ack.Sequence, b.end.sequence)
	}
	return err
}
