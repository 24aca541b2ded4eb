package trail

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"math/rand/v2"
	"strconv"
	"sync"
	"time"

	"dms/tenancy"
	"dms/tenancy/audit"
	"dms/tenancy/storage/jsclient"

	"github.com/nats-io/nats.go"
)

// Nodes that race for the end of a chain store one record with each write, and the one with the highest latency starves. So a node hands
// its record over to the writer, the node that has just written, which stores it together with its own.
//
// A handover names a sequence that was stored before it. The writer takes the record only while all later records are its
// own. So a node that gets no response reads the records stored since; if its record is missing, it appends the record itself, which
// ends the writer's run.

const (
	// A node receives records under writerPrefix and its name. For responses to the node, answersInfix and two tokens follow.
	writerPrefix = "node.audit."
	answersInfix = ".answers."

	writerHeader   = "Writer"   // of a stored record: the node that wrote it, if that takes records of others
	handoverHeader = "Handover" // the id, if it was handed over

	writerHolds    = 500 * time.Millisecond // for how long a node counts as the writer after its last record
	handoverWithin = time.Second
	maxHandovers   = 4 // rounds for one record; then its own node appends it
	// handoverReach is how far behind the sequence of its handover a record may be stored, and so how many are read to find it.
	handoverReach = 3 * maxTogether
)

// Responses to a handover. Any other response leaves the record's outcome unknown.
const (
	answerStored   = "stored"
	answerRejected = "refused" // it is not stored, and will not be
)

// errOtherWriter means that a record is not stored, and that this node should not store it now.
var errOtherWriter = errors.New("another node writes the trail")

// handover is a record that one node asks another to store.
type handover struct {
	ID      string            `json:"id"`
	Project tenancy.ProjectID `json:"project"`
	After   uint64            `json:"after"`
	Record  audit.Record      `json:"record"`
}

// unanswered is a handover whose record may have been stored, or may still be.
type unanswered struct {
	id, writer string
	read, last uint64 // it is not stored up to the one sequence, and never behind the other
}

// run is a piece of the chain that this node has written alone.
type run struct {
	after uint64
	end   chainEnd
}

type otherNodes struct {
	calls *jsclient.Client
	sub   *nats.Subscription

	mu     sync.Mutex
	closed bool
	taking sync.WaitGroup
}

// randomID is short, since it is stored with a record.
func randomID() string { return strconv.FormatUint(rand.Uint64(), 36) }

// joinNodes lets the trail hand over records, and take those of other nodes.
func (t *Trail) joinNodes(conn *nats.Conn) (err error) {
	n := &otherNodes{}
	// A stalled writer responds late, perhaps after this node has restarted.
	if n.calls, err = jsclient.NewClient(conn, writerPrefix+t.o.Node+answersInfix+randomID()+".", nil); err != nil {
		return err
	}
	t.nodes = n
	n.sub, err = conn.Subscribe(writerPrefix+t.o.Node, func(m *nats.Msg) {
		n.mu.Lock()
		defer n.mu.Unlock()
		if !n.closed {
			n.taking.Go(func() { _ = m.Respond([]byte(t.take(m.Data))) }) // without a response, the sender reads the trail
		}
	})
	if err != nil {
		n.calls.Close()
	}
	return err
}

// close waits for the records that are being taken.
func (n *otherNodes) close() {
	_ = n.sub.Unsubscribe() // it fails only when the connection is closed
	n.mu.Lock()
	n.closed = true
	n.mu.Unlock()
	n.taking.Wait()
	n.calls.Close()
}

// take stores the record of a handover, and returns the response.
func (t *Trail) take(request []byte) string {
	var h handover
	d := json.NewDecoder(bytes.NewReader(request))
	d.DisallowUnknownFields() // those of a later version would be lost
	if d.Decode(&h) != nil {
		return answerRejected
	}
	l, err := t.acquire(h.Project)
	if err != nil {
		return answerRejected
	}
	defer t.release(l)
	ctx, cancel := context.WithTimeout(t.base, handoverWithin)
	defer cancel()
	switch err := l.appendInTurn(ctx, &pendingRecord{record: h.Record, taken: &h}); {
	case err == nil:
		return answerStored
	case errors.Is(err, errOtherWriter):
		return answerRejected
	}
	return ""
}

// mayTake reports whether this node may store the record of a handover at a sequence, in a batch that follows the end.
func (l *projectTrail) mayTake(h *handover, sequence uint64) bool {
	inRun := l.run.end.is(l.end) && l.run.after <= h.After && h.After < l.end.sequence
	return (h.After == l.end.sequence || inRun) && sequence-h.After <= handoverReach
}

// writerFor returns the latest record of the node that a record should be handed over to; nil if there is none.
func (l *projectTrail) writerFor(p *pendingRecord) *announcement {
	a := l.announced.Load()
	if l.t.nodes == nil || p.handoversLeft == 0 || p.unanswered != nil || a == nil || a.conn.IsClosed() {
		return nil
	}
	w := a.latest.Load()
	if w == nil || w.writer() == "" || w.writer() == l.t.o.Node || w.sequence <= p.handedAfter || time.Since(w.heard) > writerHolds {
		return nil
	}
	return w
}

// handOver asks the writer to store a record, and reports whether the writer confirmed it.
func (l *projectTrail) handOver(ctx context.Context, p *pendingRecord, w *announcement) (stored bool) {
	ctx, cancel := context.WithTimeout(ctx, handoverWithin)
	defer cancel()
	h := handover{ID: randomID(), Project: l.project, After: w.sequence, Record: p.record}
	var response *nats.Msg
	c, err := l.t.nodes.calls.Start(&nats.Msg{Subject: writerPrefix + w.writer(), Data: jsclient.JSON(h)})
	if err == nil {
		response, err = c.Wait(ctx)
	}
	switch p.handedAfter = h.After; {
	case err == nil && string(response.Data) == answerStored:
		return true
	case err == nil && string(response.Data) == answerRejected, errors.Is(err, nats.ErrNoResponders):
	default:
		p.unanswered = &unanswered{id: h.ID, writer: w.writer(), read: h.After, last: h.After + handoverReach}
	}
	return false
}

// findUnanswered reads up to the end of the chain whether the writer has stored a record.
func (l *projectTrail) findUnanswered(ctx context.Context, p *pendingRecord) error {
	for u := p.unanswered; u != nil && u.read < l.end.sequence; {
		records, err := l.recordsBehind(ctx, u.read)
		if err != nil {
			return err
		}
		for _, m := range records {
			switch {
			case m.Header.Get(handoverHeader) == u.id:
				p.sealed = &sealedBatch{stored: true}
				return nil
			case m.Seq >= u.last, m.Payload != nil && m.Header.Get(writerHeader) != u.writer:
				p.unanswered = nil // the writer cannot take it any more
				return nil
			}
			u.read = m.Seq
		}
	}
	return nil
}

// recordsBehind returns at least the record behind a sequence, which is not the end, and perhaps those that follow it without a gap.
func (l *projectTrail) recordsBehind(ctx context.Context, sequence uint64) ([]jsclient.Message, error) {
	if l.end.sequence-sequence > announcementsKept {
		got, err := l.account.Scan(ctx, streamName, subject, sequence+1, handoverReach, handoverReach<<10)
		if err == nil && len(got) > 0 && got[len(got)-1].Seq == sequence+uint64(len(got)) {
			return got, nil
		}
	}
	m, err := l.storedAt(ctx, sequence+1)
	return []jsclient.Message{m}, err
}
