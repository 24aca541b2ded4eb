package trail

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"
	"uuid"

	"dms/tenancy/audit"
	"dms/tenancy/storage/jsclient"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// Each record names its predecessor, so a project has one write in flight. Records that arrive meanwhile form the next atomic batch.

const (
	maxTogether = 100
	// largestTogether keeps a record that the stream may reject from failing a whole batch.
	largestTogether = maxRecord / 2
	// longestYield bounds how long a node leaves the end of the chain to others.
	longestYield = 500 * time.Millisecond
)

// pendingRecord is a record that is to be added to the chain. It belongs to the holder of the project's trail lock.
type pendingRecord struct {
	record audit.Record
	sealed *sealedBatch // in which it was sent last

	taken         *handover // if it is another node's
	handoversLeft int
	handedAfter   uint64 // the sequence of its last handover
	unanswered    *unanswered
}

// needsPlace reports whether the record is certain not to be stored, nor on its way.
func (p *pendingRecord) needsPlace() bool { return p.sealed == nil || p.sealed.displaced }

func (p *pendingRecord) isStored() bool { return p.sealed != nil && p.sealed.stored }

// sealedBatch has records that were sealed for one position in the chain. They are stored there together or not at all.
type sealedBatch struct {
	id        string
	after     uint64 // the sequence before the first record
	previous  []byte // and the hash there
	records   []*nats.Msg
	end       chainEnd
	stored    bool
	displaced bool // another record has taken the position
}

// appendInTurn appends a record, unless a call that came before has taken it along.
func (l *projectTrail) appendInTurn(ctx context.Context, p *pendingRecord) error {
	l.t.mu.Lock()
	l.writing = append(l.writing, p)
	l.t.mu.Unlock()
	leave := func() {
		l.t.mu.Lock()
		defer l.t.mu.Unlock()
		l.writing = slices.DeleteFunc(l.writing, func(other *pendingRecord) bool { return other == p })
	}
	defer leave()
	return l.t.with(ctx, l.project, func(ctx context.Context, l *projectTrail) error {
		defer leave() // so that the next lock holder does not store records that are left to another node
		return l.append(ctx, p)
	})
}

// append stores the record once, at the end of the chain, or returns errOtherWriter.
func (l *projectTrail) append(ctx context.Context, p *pendingRecord) error {
	err := retry(ctx, func(ctx context.Context) error {
		for !p.isStored() {
			err := l.tryAppend(ctx, p)
			if errors.Is(err, errOtherWriter) {
				break
			}
			if jsclient.WrongSequence(err) {
				err = l.yield(ctx, p.sealed.after)
			}
			if err != nil {
				return err
			}
		}
		return nil
	})
	if err == nil && !p.isStored() {
		return errOtherWriter
	}
	return err
}

// yield waits for the records of another node that has taken the position after a sequence. Until they are stored they cannot be
// read, and every attempt would be rejected again. If they are not announced, the end has to be read.
func (l *projectTrail) yield(ctx context.Context, after uint64) error {
	l.endKnown = l.announced.Load().await(ctx, after, min(2*l.writeTook+jsclient.FirstPause, longestYield))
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
		if err := l.findUnanswered(ctx, p); err != nil || p.isStored() {
			return err
		}
		if l.writerFor(p) != nil || p.taken != nil && !l.mayTake(p.taken, l.end.sequence+1) {
			return errOtherWriter
		}
		if err := l.seal(p); err != nil {
			return err
		}
	}
	l.endKnown = false // until JetStream has confirmed the records
	started := time.Now()
	if err := publish(ctx, l.account, p.sealed); err != nil {
		if jsclient.Code(err) == jsclient.CodeNoBatches {
			l.streamMade = false // its configuration is looked at again
		}
		return err
	}
	if !l.run.end.is(chainEnd{p.sealed.after, p.sealed.previous}) {
		l.run.after = p.sealed.after
	}
	l.end, l.run.end = p.sealed.end, p.sealed.end
	l.endKnown, p.sealed.stored, l.writeTook = true, true, time.Since(started)
	return nil
}

// seal seals a record for the end of the chain, and behind it those that others wait for.
func (l *projectTrail) seal(first *pendingRecord) error {
	b := &sealedBatch{id: uuid.New().String(), after: l.end.sequence, previous: l.end.hash, end: l.end}
	l.t.mu.Lock()
	all := slices.Concat([]*pendingRecord{first}, l.writing)
	l.t.mu.Unlock()
	for _, p := range all {
		if !p.needsPlace() || p != first && p.unanswered != nil || p.taken != nil && !l.mayTake(p.taken, b.end.sequence+1) {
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
		p.sealed, b.records, b.end = b, append(b.records, l.message(p, data)), chainEnd{b.end.sequence + 1, hash}
		if large || !l.batches || len(b.records) == maxTogether {
			break
		}
	}
	return nil
}

func (l *projectTrail) message(p *pendingRecord, data []byte) *nats.Msg {
	m := &nats.Msg{Subject: subject, Data: data, Header: nats.Header{jetstream.ExpectedStreamHeader: {streamName}}}
	if l.t.nodes != nil {
		m.Header.Set(writerHeader, l.t.o.Node)
	}
	if p.taken != nil {
		m.Header.Set(handoverHeader, p.taken.ID)
	}
	return m
}

// learnOutcome resolves a failed batch. While its position is free it is neither stored nor displaced, and must be resent unchanged.
func (l *projectTrail) learnOutcome(ctx context.Context, b *sealedBatch) error {
	if l.end.sequence <= b.after {
		return nil
	}
	if l.end.sequence == b.end.sequence {
		b.stored = l.end.is(b.end)
	} else {
		at := min(l.end.sequence, b.end.sequence) // the rest of the batch may have yet to be announced
		there, err := l.storedAt(ctx, at)
		if err != nil {
			return err
		}
		// A writer and the node that has handed it a record may begin their batches alike.
		sent := b.records[at-b.after-1]
		b.stored = bytes.Equal(there.Payload, sent.Data) && (at == b.end.sequence || there.Header.Get(writerHeader) == sent.Header.Get(writerHeader))
	}
	b.displaced = !b.stored
	return nil
}

// storedAt returns the record at a sequence that is not behind the end. It is empty if it has expired.
func (l *projectTrail) storedAt(ctx context.Context, sequence uint64) (jsclient.Message, error) {
	if m, ok := l.announced.Load().recordAt(sequence); ok {
		return m, nil
	}
	m, err := l.account.GetStored(ctx, streamName, sequence)
	if jsclient.Code(err) == jsclient.CodeNoMessage {
		return jsclient.Message{Seq: sequence}, nil
	}
	return m, err
}

// publish stores a batch if the stream ends just before its position.
func publish(ctx context.Context, a *jsclient.Account, b *sealedBatch) error {
	all := b.records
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
