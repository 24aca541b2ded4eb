package migrate

import (
	"context"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"time"

	"dms/mapping/domain"
	"dms/mapping/groupstate"
	"dms/mapping/schema"
	"dms/mapping/store"
	"dms/tenancy/base/tick"
	"dms/tenancy/storage/jsclient"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

const (
	fetchBatch = 500
	fetchWait  = 300 * time.Millisecond
	// consumerAckWait is the AckWait of the consumers of version 0.1.0.
	consumerAckWait = domain.DefaultAckWait + time.Second
)

func consumerName(at schema.GroupGeneration) string {
	return "g_" + schema.GroupToken(at.Group) + at.Suffix("_")
}

func failuresKey(at schema.GroupGeneration, seq uint64) string {
	return fmt.Sprintf("tally.%s.%s.%d%s", schema.QueueToken(at.Queue), schema.GroupToken(at.Group), seq, at.Suffix("-"))
}

type failureRecord struct {
	Failed []uint32 `json:"charged"`
	Reason string   `json:"reason"` // of the last failure
	First  int64    `json:"first"`  // time of the first delivery, Unix milliseconds; 0 if unknown
}

func readConsumer(ctx context.Context, p *store.Project, q *store.Queue, at schema.GroupGeneration) (s groupstate.EarlierState, found bool, err error) {
	info, found, err := findConsumer(ctx, consumerName(at),
		func() (jetstream.ConsumerInfo, error) {
			return p.Account.ConsumerInfo(ctx, schema.StreamName(at.Queue), consumerName(at))
		},
		func() ([]string, error) { return consumerNames(ctx, p, at.Queue) })
	if err != nil || !found {
		return s, false, err
	}
	s = groupstate.EarlierState{Gen: at.Gen, Floor: info.AckFloor.Stream}
	inFlight, err := findInFlight(ctx, p, at, info)
	if err != nil {
		return s, false, err
	}
	next := s.Floor + 1
	// JetStream does not report when these deliveries expire. A later acknowledgement still succeeds unless the message has
	// been redelivered. A delivery that had reached its client was recorded as a failure when its node stopped.
	batch := groupstate.Handed{Until: time.Now().Add(consumerAckWait).UnixMilli(), Seqs: inFlight}
	for _, seq := range inFlight {
		s.Done.Add(next, seq-1)
		next = seq + 1
		if !q.DeadLetters() {
			continue
		}
		var r failureRecord
		value, revision, err := p.Records.Get(ctx, failuresKey(at, seq))
		if err == nil && revision > 0 {
			err = p.Read("record "+failuresKey(at, seq), value, &r)
		}
		if err != nil {
			return s, false, err
		}
		if n := len(r.Failed); n > 0 {
			s.Failed = append(s.Failed, groupstate.Failures(seq, n, r.First, r.Reason))
		}
	}
	s.Done.Add(next, info.Delivered.Stream)
	s.Out = []groupstate.Handed{batch}
	return s, true, nil
}

// findConsumer returns the state of the named consumer, if it exists. A NATS server that has just started reports "not
// found" until it has loaded the consumer, so only the list of consumers proves absence.
func findConsumer(ctx context.Context, name string, get func() (jetstream.ConsumerInfo, error), list func() ([]string, error)) (info jetstream.ConsumerInfo, found bool, err error) {
	for {
		info, err = get()
		if jsclient.Code(err) != jsclient.CodeNoConsumer {
			return info, err == nil, err
		}
		names, err := list()
		if err != nil || !slices.Contains(names, name) {
			return info, false, err
		}
		if !tick.Sleep(ctx, jsclient.FirstPause) {
			return info, false, context.Cause(ctx)
		}
	}
}

func consumerNames(ctx context.Context, p *store.Project, queue domain.QueueID) (all []string, err error) {
	stream, err := p.JS.Stream(ctx, schema.StreamName(queue))
	if err != nil {
		return nil, err
	}
	names := stream.ConsumerNames(ctx)
	for name := range names.Name() {
		all = append(all, name)
	}
	return all, names.Err()
}

// findInFlight returns the messages that a consumer has delivered and that are not settled, in order. JetStream reports
// only their number, so it negatively acknowledges every candidate. JetStream ignores that for settled messages, and
// redelivers the others, usually before any new ones.
func findInFlight(ctx context.Context, p *store.Project, at schema.GroupGeneration, info jetstream.ConsumerInfo) ([]uint64, error) {
	if info.NumAckPending == 0 {
		return nil, nil
	}
	stream, last := schema.StreamName(at.Queue), info.Delivered.Stream
	c, err := p.JS.Consumer(ctx, stream, consumerName(at))
	if err != nil {
		return nil, err
	}
	found := make(map[uint64]bool, info.NumAckPending)
	for {
		for seq := info.AckFloor.Stream + 1; seq <= info.Delivered.Stream; seq++ {
			if found[seq] {
				continue
			}
			nak := &nats.Msg{Subject: schema.AckSubject(stream, consumerName(at), seq, info.Delivered.Consumer), Data: []byte("-NAK")}
			if err := p.Account.Conn.PublishMsg(nak); err != nil {
				return nil, err
			}
		}
		for progressed := true; progressed && len(found) < info.NumAckPending; {
			batch, err := c.Fetch(min(info.NumAckPending, fetchBatch), jetstream.FetchMaxWait(fetchWait))
			if err != nil {
				return nil, err
			}
			progressed = false
			for m := range batch.Messages() {
				if d, err := m.Metadata(); err == nil && !found[d.Sequence.Stream] {
					found[d.Sequence.Stream], progressed = true, true
				}
			}
		}
		// The number falls if messages have expired meanwhile.
		if info, err = p.Account.ConsumerInfo(ctx, stream, consumerName(at)); err != nil {
			return nil, err
		}
		if len(found) >= info.NumAckPending {
			maps.DeleteFunc(found, func(seq uint64, _ bool) bool { return seq > last }) // first delivered by the fetch above
			return slices.Sorted(maps.Keys(found)), ctx.Err()
		}
		p.LimitedLog.Warn(ctx, "migration is still identifying a consumer group's in-flight messages",
			slog.String("group", string(at.Group)), slog.Int("found", len(found)), slog.Int("in_flight", info.NumAckPending))
	}
}

// cursor is the stored state of a group that reads in order.
type cursor struct {
	Floor    uint64         `json:"floor"`    // all messages up to here are settled
	Head     uint64         `json:"head"`     // the message that Failures, Reason and First describe
	Failures int            `json:"failures"` // failed attempts, including timeouts
	Reason   string         `json:"reason"`   // of the last failure
	First    int64          `json:"first"`    // time of the first delivery, Unix milliseconds; 0 if unknown
	Gen      uint32         `json:"gen"`      // number of seeks
	Lease    *lease         `json:"lease"`
	Job      domain.JobID   `json:"job"`   // the redrive that is moving dead letters
	Others   []messageState `json:"fates"` // messages above the floor other than the head, ascending
}

type lease struct {
	Batch   string        `json:"batch"`
	AckWait time.Duration `json:"ack_wait"`
	Seqs    []uint64      `json:"seqs"`
	Pause   bool          `json:"pause"` // the messages are not in flight, but hidden for AckWait
}

type messageState struct {
	Seq      uint64 `json:"seq"`
	Settled  bool   `json:"settled"`
	Returned bool   `json:"back"` // its consumer has failed it
	Failures int    `json:"failures"`
	Reason   string `json:"reason"`
}

// inFlight returns the messages that are in flight, in order.
func (c cursor) inFlight() (seqs []uint64) {
	if c.Lease == nil || c.Lease.Pause {
		return nil
	}
	for _, seq := range c.Lease.Seqs {
		if !slices.ContainsFunc(c.Others, func(m messageState) bool { return m.Seq == seq && (m.Settled || m.Returned) }) {
			seqs = append(seqs, seq)
		}
	}
	return seqs
}

// redriveBatchTime is how long a redrive of version 0.1.0 may take for one batch.
const redriveBatchTime = 9 * time.Second

// state converts a cursor. Its lease may have just begun, so it gets its full visibility timeout.
func (c cursor) state(now time.Time) groupstate.EarlierState {
	s := groupstate.EarlierState{Gen: c.Gen, Floor: c.Floor}
	for _, m := range c.Others {
		switch {
		case m.Settled:
			s.Done.Add(m.Seq, m.Seq)
		case m.Failures > 0:
			s.Failed = append(s.Failed, groupstate.Failures(m.Seq, m.Failures, 0, m.Reason))
		}
	}
	if c.Head != 0 && c.Failures > 0 {
		s.Failed = append(s.Failed, groupstate.Failures(c.Head, c.Failures, c.First, c.Reason))
	}
	if seqs := c.inFlight(); len(seqs) > 0 {
		s.Out = []groupstate.Handed{{Batch: batchNumber(c.Lease.Batch), Seqs: seqs, Until: now.Add(c.Lease.AckWait + time.Second).UnixMilli(), DeliveryConfirmed: true}}
	}
	switch {
	case c.Job != "":
		s.Pause = groupstate.Pause{For: string(c.Job), Until: now.Add(redriveBatchTime).UnixMilli()}
	case c.Lease != nil && c.Lease.Pause:
		s.Pause = groupstate.Pause{For: "delay", Until: now.Add(c.Lease.AckWait).UnixMilli()}
	}
	return s
}

// batchNumber returns the first half of a 16-byte batch ID, as a coordinator does for a handle, or 0 for a form that no handle has.
func batchNumber(hexID string) uint64 {
	if id, _ := hex.DecodeString(hexID); len(id) == 16 {
		return binary.BigEndian.Uint64(id)
	}
	return 0
}
