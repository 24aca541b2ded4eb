package home

import (
	"context"
	"strings"
	"sync/atomic"
	"time"

	"dms/mapping/dms"
	"dms/mapping/layout"
	"dms/tenancy/streams"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// The JetStream protocol of a group's durable consumer. feed.go decides when to use it.

const (
	durablePrefix = "r_"

	// JetStream deletes a consumer that had no pull for inactiveAfter, counted at the earliest from the end of its last durableAckWait.
	// That cleans up after idle groups, crashes and rollbacks alike.
	inactiveAfter  = 2 * time.Minute
	durableAckWait = 5 * time.Minute
	// ackWindow is how many deliveries may stay unacknowledged behind an unsettled message.
	ackWindow = 10_000
	// pullExpiry limits how long the pull of a former coordinator can take messages.
	pullExpiry = 30 * time.Second
)

// durable addresses a group's consumer.
type durable struct {
	s            *Homes
	stream, name string
}

func (s *Homes) durableOf(ref dms.GroupRef) durable {
	return durable{s, s.PresentStream(ref.Queue), durablePrefix + layout.GroupToken(ref.Group)}
}

// DeleteDurable deletes the consumer of a deleted group in the background.
func (s *Homes) DeleteDurable(ref dms.GroupRef) {
	s.Spawn(func() { s.durableOf(ref).delete(s.Base) })
}

func (d durable) config() jetstream.ConsumerConfig {
	return jetstream.ConsumerConfig{
		Durable: d.name, Replicas: 1, MemoryStorage: true, InactiveThreshold: inactiveAfter,
		AckPolicy: jetstream.AckAllPolicy, AckWait: durableAckWait, MaxAckPending: 2 * ackWindow,
	}
}

func (d durable) api(verb string) string {
	return "$JS.API.CONSUMER." + verb + "." + d.stream + "." + d.name
}

// create succeeds if the consumer exists already. With replace it is deleted first, so that JetStream places it anew.
func (d durable) create(ctx context.Context, replace bool) error {
	select {
	case d.s.n.creating <- struct{}{}:
		defer func() { <-d.s.n.creating }()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	if replace {
		d.delete(ctx)
	}
	_, err := d.s.JS.CreateConsumer(ctx, d.stream, d.config())
	return err
}

// delete ignores errors: it takes effect without a reply if the consumer's node is down, and an unused consumer expires anyway.
func (d durable) delete(ctx context.Context) { _ = d.s.JS.DeleteConsumer(ctx, d.stream, d.name) }

// reset makes the consumer continue at a sequence, and returns how many messages it has from there on. A new consumer may miss the
// first request.
func (d durable) reset(ctx context.Context, seq uint64) (pending uint64, err error) {
	for wait := 100 * time.Millisecond; wait < streams.AttemptFor && ctx.Err() == nil; wait *= 2 {
		attempt, cancel := context.WithTimeout(ctx, wait)
		var reply *nats.Msg
		if reply, err = d.s.Conn.RequestWithContext(attempt, d.api("RESET"), streams.JSON(map[string]uint64{"seq": seq})); err != nil {
			<-attempt.Done()
		}
		cancel()
		if err == nil {
			var info jetstream.ConsumerInfo
			err = streams.Reply(reply, &info)
			return info.NumPending, err
		}
	}
	if err == nil {
		err = context.Cause(ctx)
	}
	return 0, err
}

// ack acknowledges all deliveries up to one. The next acknowledgement makes up for a lost one.
func (d durable) ack(seq, delivery uint64) {
	_ = d.s.Conn.Publish(layout.AckSubject(d.stream, d.name, 1, seq, delivery), nil)
}

// keepAlive postpones the consumer's expiry with a pull that no message fits into.
func (d durable) keepAlive() {
	_ = d.s.Conn.PublishRequest(d.api("MSG.NEXT"), d.s.Conn.NewInbox(), []byte(`{"batch":1,"max_bytes":1,"no_wait":true}`))
}

// pulled is what a pull delivered until it ended or the consumer had nothing more.
type pulled struct {
	messages    []streams.Message
	delivery    uint64 // consumer sequence of the last message
	pending     uint64 // messages behind it
	redelivered bool   // durableAckWait has passed for some; they are omitted
	ended       bool
	tooLarge    bool // the first message exceeded the pull's byte limit
	failed      bool // the consumer was deleted, moved or stopped
}

// puller runs one pull at a time.
type puller struct {
	durable
	sub   *nats.Subscription
	limit atomic.Int64 // bytes of the current pull

	// Only the subscription's goroutine uses these.
	got   pulled
	bytes int64
}

func (d durable) subscribe(receive func(*puller, pulled)) (p *puller, err error) {
	p = &puller{durable: d}
	p.sub, err = d.s.Conn.Subscribe(d.s.Conn.NewInbox(), func(m *nats.Msg) {
		if p.collect(m); p.got.ended {
			p.bytes = 0
		} else if p.got.pending > 0 {
			return
		}
		receive(p, p.got)
		p.got = pulled{}
	})
	return p, err
}

// pull requests as much as one direct read returns, or with single one message of any size. A lost pull is noticed as a stall.
func (p *puller) pull(single bool) {
	batch, limit := int64(readAhead), int64(dms.MaxMessageSize)
	if single {
		batch, limit = 1, 2*layout.MaxStored
	}
	p.limit.Store(limit)
	request := streams.JSON(map[string]int64{"batch": batch, "max_bytes": limit, "expires": int64(pullExpiry)})
	_ = p.s.Conn.PublishRequest(p.api("MSG.NEXT"), p.sub.Subject, request)
}

// collect adds a delivery or status. Every pull ends with a status, unless it uses up its bytes exactly.
// Source: nats-server v2.15.3, server/consumer.go, nextWaiting and loopAndGatherMsgs.
func (p *puller) collect(m *nats.Msg) {
	meta, err := m.Metadata()
	if err != nil {
		why := m.Header.Get("Description")
		full := strings.Contains(why, "Exceeds MaxBytes")
		p.got.ended, p.got.tooLarge = true, full && p.bytes == 0
		p.got.failed = !full && why != "Batch Completed" && why != "Request Timeout"
		return
	}
	p.bytes += int64(m.Size())
	p.got.ended, p.got.pending, p.got.delivery = p.bytes == p.limit.Load(), meta.NumPending, meta.Sequence.Consumer
	if meta.NumDelivered > 1 {
		p.got.redelivered = true
		return
	}
	p.got.messages = append(p.got.messages, streams.Message{
		Seq: meta.Sequence.Stream, Subject: m.Subject, Header: m.Header, Stored: meta.Timestamp.UTC(), Payload: m.Data,
	})
}
