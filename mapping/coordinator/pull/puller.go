package pull

import (
	"strings"
	"sync/atomic"
	"time"

	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/tenancy/storage/jsclient"

	"github.com/nats-io/nats.go"
)

// Expiry limits how long a pull stays outstanding, and so how long that of a former coordinator can take messages.
const Expiry = 30 * time.Second

// MaxBatch is the most messages that the embedded servers allow in one pull.
const MaxBatch = 1000

// Result is what a pull delivered until it ended or the consumer had no more messages.
type Result struct {
	Messages    []jsclient.Message
	Delivery    uint64 // consumer sequence of the last message
	Pending     uint64 // number of messages behind it
	Redelivered bool   // the consumer's ack wait expired for some messages; they are omitted
	Ended       bool   // the pull is not outstanding any more
	TooLarge    bool   // the first message exceeded the pull's byte limit
	Failed      bool   // the consumer was deleted, moved or stopped
}

// A Puller runs one pull at a time.
type Puller struct {
	consumer Consumer
	sub      *nats.Subscription
	receive  func(*Puller, Result)
	limit    atomic.Int64 // bytes of the current pull

	// Only the subscription's goroutine uses these.
	got   Result
	bytes int64
}

// Subscribe returns a puller that calls receive with each result, from one goroutine. The caller closes it.
// If that goroutine panics, it calls panicked with the result of recover.
func (c Consumer) Subscribe(receive func(*Puller, Result), panicked func(any)) (p *Puller, err error) {
	p = &Puller{consumer: c, receive: receive}
	p.sub, err = c.Conn.Subscribe(c.Conn.NewInbox(), func(m *nats.Msg) {
		defer func() {
			if v := recover(); v != nil {
				panicked(v)
			}
		}()
		p.handle(m)
	})
	return p, err
}

// Close abandons the outstanding pull.
func (p *Puller) Close() { _ = p.sub.Unsubscribe() } // fails only on a closed connection

// Pull requests up to n messages, of at most domain.MaxMessageSize bytes together. The caller must detect a lost pull.
func (p *Puller) Pull(n int) { p.request(int64(n), domain.MaxMessageSize) }

// PullOne requests one message of any size.
func (p *Puller) PullOne() { p.request(1, 2*schema.MaxStored) }

func (p *Puller) request(batch, bytes int64) {
	p.limit.Store(bytes)
	request := jsclient.JSON(map[string]int64{"batch": batch, "max_bytes": bytes, "expires": int64(Expiry)})
	_ = p.consumer.Conn.PublishRequest(p.consumer.api("MSG.NEXT"), p.sub.Subject, request)
}

func (p *Puller) handle(m *nats.Msg) {
	if p.collect(m); p.got.Ended {
		p.bytes = 0
	} else if p.got.Pending > 0 {
		return
	}
	p.receive(p, p.got)
	p.got = Result{}
}

// collect adds a delivery or status. Every pull ends with a status, unless it uses up its bytes exactly.
// Source: nats-server v2.15.4, server/consumer.go, nextWaiting and loopAndGatherMsgs.
func (p *Puller) collect(m *nats.Msg) {
	meta, err := m.Metadata()
	if err != nil {
		status := m.Header.Get("Description")
		full := strings.Contains(status, "Exceeds MaxBytes")
		p.got.Ended, p.got.TooLarge = true, full && p.bytes == 0
		p.got.Failed = !full && status != "Batch Completed" && status != "Request Timeout"
		return
	}
	p.bytes += int64(m.Size())
	p.got.Ended, p.got.Pending, p.got.Delivery = p.bytes == p.limit.Load(), meta.NumPending, meta.Sequence.Consumer
	if meta.NumDelivered > 1 {
		p.got.Redelivered = true
		return
	}
	p.got.Messages = append(p.got.Messages, jsclient.Message{
		Seq: meta.Sequence.Stream, Subject: m.Subject, Header: m.Header, Stored: meta.Timestamp.UTC(), Payload: m.Data,
	})
}
