package jsclient

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

type Message struct {
	Seq     uint64      `json:"Seq"`
	Subject string      `json:"Subject"`
	Header  nats.Header `json:"Header"`
	Stored  time.Time   `json:"Stored"` // when it was stored
	Payload []byte      `json:"Payload"`
}

// replyHeaders are the headers that JetStream adds to a message that it returns.
var replyHeaders = []string{jetstream.StreamHeader, jetstream.SubjectHeader, jetstream.SequenceHeader, jetstream.TimeStampHeaer, "Nats-Num-Pending", "Nats-Last-Sequence"}

// StoredHeader is the header as it was stored, in the form of the protocol. Without one it is empty.
func (m Message) StoredHeader() []byte {
	var b []byte
	for _, name := range slices.Sorted(maps.Keys(m.Header)) {
		if slices.Contains(replyHeaders, name) {
			continue
		}
		for _, value := range m.Header[name] {
			b = fmt.Appendf(b, "%s: %s\r\n", name, value)
		}
	}
	if b == nil {
		return nil
	}
	return slices.Concat([]byte("NATS/1.0\r\n"), b, []byte("\r\n"))
}

// StoredSize returns what the message adds to the size of its stream.
// Source: nats-server v2.15.4, server/filestore.go, fileStoreMsgSizeRaw.
func (m Message) StoredSize() int64 {
	const framing, headerFraming = 30, 4 + len("NATS/1.0\r\n") + len("\r\n")
	header := 0
	for name, values := range m.Header {
		if slices.Contains(replyHeaders, name) {
			continue
		}
		for _, value := range values {
			header += len(name) + len(value) + len(": \r\n")
		}
	}
	if header > 0 {
		header += headerFraming
	}
	return int64(framing + len(m.Subject) + header + len(m.Payload))
}

// Scan reads up to batch messages that match the filter, beginning with the sequence from. It stops
// at the byte limit, but always reads one message. Any replica may respond; it can be behind the leader.
func (a *Account) Scan(ctx context.Context, stream, filter string, from uint64, batch, limit int) (got []Message, err error) {
	stream = a.present(stream)
	request := map[string]any{"seq": from, "next_by_subj": filter}
	if batch > 1 { // JetStream counts the remaining messages for each request that has a batch size
		request["batch"], request["max_bytes"] = batch, limit
	}
	replies, err := a.readBatch(ctx, stream, JSON(request), batch <= 1)
	got = slices.Grow(got, len(replies))
	for _, m := range replies {
		seq, err := strconv.ParseUint(m.Header.Get(jetstream.SequenceHeader), 10, 64)
		if err != nil {
			return nil, fmt.Errorf("read %s: sequence: %w", stream, err)
		}
		sent, err := time.Parse(time.RFC3339Nano, m.Header.Get(jetstream.TimeStampHeaer))
		if err != nil {
			return nil, fmt.Errorf("read %s: time: %w", stream, err)
		}
		got = append(got, Message{Seq: seq, Subject: m.Header.Get(jetstream.SubjectHeader), Header: m.Header, Stored: sent, Payload: m.Data})
	}
	return got, err
}

// ScanToEnd is Scan that returns no message only if the leader has none either.
func (a *Account) ScanToEnd(ctx context.Context, stream, filter string, from uint64, batch, limit int) ([]Message, error) {
	got, err := a.Scan(ctx, stream, filter, from, batch, limit)
	if err != nil || len(got) > 0 {
		return got, err
	}
	next, err := a.Next(ctx, stream, filter, from)
	if err != nil || next == nil {
		return nil, err
	}
	return []Message{*next}, nil
}

// batchReply is all that a replica sends for one request: messages, and then a status.
type batchReply struct {
	messages []*nats.Msg
	status   nats.Header
}

// expectBatch collects the replies to a subject, and sends them to whole with their status. No status follows a single message.
func (w *Client) expectBatch(whole chan<- batchReply, single bool) (reply string, forget func()) {
	var messages []*nats.Msg
	return w.expect(func(m *nats.Msg) {
		if m.Header.Get(statusHeader) == "" {
			if messages = append(messages, m); !single {
				return
			}
		}
		select {
		case whole <- batchReply{messages, m.Header}:
		default: // another attempt got its response first
		}
	})
}

// readBatch requests several messages from any replica. The first complete reply counts, also if it is a late one to an earlier attempt.
func (a *Account) readBatch(ctx context.Context, stream string, request []byte, single bool) (got []*nats.Msg, err error) {
	whole := make(chan batchReply, 1)
	var attempts []func()
	defer func() {
		for _, forget := range attempts {
			forget()
		}
	}()
	err = RetryDuringElection(ctx, func(ctx context.Context) error {
		if len(whole) == 0 {
			inbox, forget := a.Calls.expectBatch(whole, single)
			attempts = append(attempts, forget)
			if err := a.Conn.PublishMsg(&nats.Msg{Subject: directPrefix + stream, Reply: inbox, Data: request}); err != nil {
				return err
			}
		}
		select {
		case r := <-whole:
			switch status := r.status.Get(statusHeader); status {
			case "", "204", "404":
				got = r.messages
				return nil
			case "503": // no replica serves the stream: is it there at all?
				_, err := a.Info(ctx, stream, nil)
				return cmp.Or(err, nats.ErrNoResponders)
			default:
				return fmt.Errorf("read %s: %s %s", stream, status, r.status.Get("Description"))
			}
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	})
	return got, err
}

// Next reads from the leader the first message at or after from that matches the filter, or nil if there is none.
func (a *Account) Next(ctx context.Context, stream, filter string, from uint64) (*Message, error) {
	f, err := a.Find(ctx, stream, map[string]any{"seq": from, "next_by_subj": filter})
	if Absent(err) {
		return nil, nil
	}
	return &f, err
}

// Get reads the message with the sequence from the leader of the stream.
func (a *Account) Get(ctx context.Context, stream string, seq uint64) (Message, error) {
	return a.Find(ctx, stream, map[string]any{"seq": seq})
}

var errBehind = MarkTransient(errors.New("the responding leader lacks a committed message"))

// GetStored is Get for a sequence at which a message is known to have been stored. A stalled or partitioned leader responds
// until it learns of its successor, and lacks the successor's writes. So its "not found" is not conclusive.
func (a *Account) GetStored(ctx context.Context, stream string, seq uint64) (m Message, err error) {
	confirmed := false
	err = retryWith(ctx, untilResponded, func(ctx context.Context) (gone error) {
		if m, gone = a.Get(ctx, stream, seq); Code(gone) != CodeNoMessage {
			return gone
		}
		info, err := a.Info(ctx, stream, nil)
		switch {
		case err != nil:
			return err
		case seq < info.State.FirstSeq:
			return gone
		case seq > info.State.LastSeq:
			return errBehind
		}
		next, err := a.Next(ctx, stream, ">", seq)
		switch hasGaps := info.State.Msgs <= info.State.LastSeq-info.State.FirstSeq; {
		case err != nil:
			return err
		case next == nil && !hasGaps:
			return errBehind
		case next == nil && !confirmed: // a removed end looks the same as one that a former leader lacks
			if err := a.ConfirmLeader(ctx, stream); err != nil {
				return err
			}
			confirmed = true
			return errBehind
		case next == nil || next.Seq > seq:
			return gone
		}
		m = *next
		return nil
	})
	return m, err
}

// NoSequence is one that no stream will ever come to.
const NoSequence uint64 = 1e15

// ConfirmLeader has a quorum commit a no-op write. A former leader that still responds proposes it too, and so learns
// of its successor. A stream that denies the removal of messages is not confirmed.
func (a *Account) ConfirmLeader(ctx context.Context, stream string) error {
	request := JSON(map[string]any{"seq": NoSequence, "no_erase": true})
	return a.Calls.read(ctx, msgDeletePrefix+a.present(stream), request, func(_ context.Context, response *nats.Msg) error {
		if err := Reply(response, nil); Code(err) != CodeDeleteFailed {
			return err
		}
		return nil
	})
}

// Find reads one message from the leader of the stream. The request is that of JetStream's API.
func (a *Account) Find(ctx context.Context, stream string, request map[string]any) (f Message, err error) {
	err = a.Calls.read(ctx, msgGetPrefix+a.present(stream), JSON(request), func(_ context.Context, response *nats.Msg) (err error) {
		var m struct {
			Message struct {
				Subject string    `json:"subject"`
				Seq     uint64    `json:"seq"`
				Header  []byte    `json:"hdrs"`
				Data    []byte    `json:"data"`
				Time    time.Time `json:"time"`
			} `json:"message"`
		}
		if err := Reply(response, &m); err != nil {
			return err
		}
		f = Message{Seq: m.Message.Seq, Subject: m.Message.Subject, Header: nats.Header{}, Stored: m.Message.Time, Payload: m.Message.Data}
		if len(m.Message.Header) > 0 {
			if f.Header, err = nats.DecodeHeadersMsg(m.Message.Header); err != nil {
				return fmt.Errorf("message %d: headers: %w", f.Seq, err)
			}
		}
		return nil
	})
	return f, err
}

// CountToEnd reads at most this many messages and bytes to find the last one that a replica has.
const (
	countedMessages = 64
	countedBytes    = 64 << 10
)

// Count is how many messages from the sequence on match the filter. Any replica may respond; it can be behind the leader.
func (a *Account) Count(ctx context.Context, stream, filter string, from uint64) (n uint64, err error) {
	n, _, err = a.countAtReplica(ctx, stream, filter, from, 1, 1)
	return n, err
}

// CountToEnd is Count with the messages that the leader has beyond the replica. A replica reveals where its count ends only by
// sending its last message, so of more than countedMessages or countedBytes the newest may still be left out.
func (a *Account) CountToEnd(ctx context.Context, stream, filter string, from uint64) (total uint64, err error) {
	for total <= countedMessages { // which also ends it while messages keep coming
		n, next, err := a.countAtReplica(ctx, stream, filter, from, countedMessages, countedBytes)
		if err != nil {
			return 0, err
		}
		if total += n; next == 0 {
			break
		}
		more, err := a.Next(ctx, stream, filter, next)
		if err != nil && !NoStream(err) {
			return 0, err
		}
		if err != nil || more == nil {
			break
		}
		total, from = total+1, more.Seq+1
	}
	return total, nil
}

// countAtReplica reads up to batch messages within the byte limit, and counts them with those that follow. If the replica has sent
// all it has, next is the sequence to continue from; otherwise it is 0.
func (a *Account) countAtReplica(ctx context.Context, stream, filter string, from uint64, batch, limit int) (n, next uint64, err error) {
	from = max(from, 1)
	replies, err := a.readBatch(ctx, a.present(stream), JSON(map[string]any{"seq": from, "next_by_subj": filter, "batch": batch, "max_bytes": limit}), false)
	if NoStream(err) {
		return 0, 0, nil
	}
	if len(replies) == 0 {
		return 0, from, err
	}
	last := replies[len(replies)-1].Header
	pending, err := strconv.ParseUint(last.Get("Nats-Num-Pending"), 10, 64)
	if err != nil || pending > 0 {
		return uint64(len(replies)) + pending, 0, err
	}
	seq, err := strconv.ParseUint(last.Get(jetstream.SequenceHeader), 10, 64)
	if err != nil {
		return 0, 0, fmt.Errorf("count %s: sequence: %w", stream, err)
	}
	return uint64(len(replies)), seq + 1, nil
}

// JetStream empties a stream by renaming a directory. If even one message remains, it instead reads every purged block while
// holding the stream's lock, on all replicas at once. Health checks and statistics of the whole node wait for that lock.
// Source: nats-server v2.15.4, server/filestore.go, compact.

const (
	purgeStepBytes = 64 << 20
	// After quietFor without a new message, it is unlikely that one overtakes a purge request.
	quietFor = 2 * time.Second
)

// PurgeFront removes all messages before a sequence, in steps that lock the stream only briefly. After an error, some of
// the oldest messages may be gone. It is no error if the stream does not exist.
func (a *Account) PurgeFront(ctx context.Context, stream string, before uint64) error {
	return a.purgeFront(ctx, stream, before, purgeStepBytes)
}

func (a *Account) purgeFront(ctx context.Context, stream string, before, stepBytes uint64) error {
	for next := uint64(0); next < before; {
		info, err := a.Info(ctx, stream, nil)
		if NoStream(err) {
			return nil
		}
		if err != nil {
			return err
		}
		if s := info.State; s.Bytes <= stepBytes || before > s.LastSeq && info.TimeStamp.Sub(s.LastTime) >= quietFor {
			next = before
		} else {
			next = min(before, max(next, s.FirstSeq)+max(stepBytes*s.Msgs/s.Bytes, 1))
		}
		if err := a.Purge(ctx, stream, "", next); err != nil {
			return err
		}
	}
	return nil
}
