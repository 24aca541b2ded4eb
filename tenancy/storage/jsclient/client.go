package jsclient

import (
	"context"
	"errors"
	"iter"
	"maps"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/nats-io/nats.go"
)

// Client sends requests on one connection. All replies share one subscription, so a caller can send many before it waits.
type Client struct {
	Conn *nats.Conn
	// Published, if set before the client is used, is called with each message that it sends. It must not block.
	Published func(*nats.Msg)

	prefix    string
	sub       *nats.Subscription
	next      atomic.Uint64
	leaders   leaderChanges
	coalesced coalescer

	mu      sync.Mutex
	waiting map[string]func(*nats.Msg) // by token, until removed
}

var ErrClosed = errors.New("the connection is closed")

// NewClient returns a client whose reply subjects have the prefix. streamOf, if set, returns the stream that stores a subject.
func NewClient(conn *nats.Conn, prefix string, streamOf func(string) string) (*Client, error) {
	w := &Client{Conn: conn, prefix: prefix, waiting: make(map[string]func(*nats.Msg)), leaders: leaderChanges{streamOf: streamOf}}
	sub, err := conn.Subscribe(w.prefix+"*", w.handOver)
	if err != nil {
		return nil, err
	}
	// Callers limit their requests, so the subscription needs no limit and never drops a reply.
	if err := sub.SetPendingLimits(-1, -1); err != nil {
		return nil, errors.Join(err, sub.Unsubscribe())
	}
	w.sub = sub
	return w, nil
}

func (w *Client) Close() { _ = w.sub.Unsubscribe() } // which fails only when the connection is gone

func (w *Client) handOver(m *nats.Msg) {
	w.mu.Lock()
	f := w.waiting[m.Subject[strings.LastIndexByte(m.Subject, '.')+1:]]
	w.mu.Unlock()
	if f != nil {
		f(m)
	}
}

// expect registers f for the replies to a subject until forget is called. f runs on the connection's reader and must not block.
func (w *Client) expect(f func(*nats.Msg)) (reply string, forget func()) {
	token := strconv.FormatUint(w.next.Add(1), 36)
	w.mu.Lock()
	w.waiting[token] = f
	w.mu.Unlock()
	return w.prefix + token, func() {
		w.mu.Lock()
		delete(w.waiting, token)
		w.mu.Unlock()
	}
}

// Call is a request that can be sent several times. The first reply counts, also a late one to an earlier attempt.
type Call struct {
	client  *Client
	subject string // of the replies
	reply   chan *nats.Msg
	Cancel  func()
	// Immediate exempts the call from CoalesceWrites. Set it if a rejection is likely, which creates no Raft log entry.
	Immediate bool
	held      atomic.Pointer[heldWrite] // changed under coalescer.mu
	newLeader <-chan struct{}           // closed when the stream gets another leader than it had at the last Put
	puts      int64
	answers   atomic.Int64 // replies so far; only the latest are kept
}

// Expect prepares a call without sending anything. The caller must call Cancel or Wait.
func (w *Client) Expect() *Call {
	c := &Call{client: w, reply: make(chan *nats.Msg, 2)} // a retried request gets two replies
	var forget func()
	c.Cancel = func() {
		w.coalesced.withdraw(c)
		forget()
	}
	c.subject, forget = w.expect(func(m *nats.Msg) {
		defer c.answers.Add(1)
		for {
			select {
			case c.reply <- m:
				return
			default: // the channel is full
			}
			select {
			case <-c.reply: // a later reply replaces an earlier one, which may only say "in progress"
			default:
			}
		}
	})
	return c
}

// Put sends or repeats the request. A write can leave the node after Put has returned; see Client.CoalesceWrites.
func (c *Call) Put(m *nats.Msg) error {
	m.Reply = c.subject
	return c.send(m.Subject, func(yield func(*nats.Msg) bool) { yield(m) })
}

// send makes one attempt with messages for one stream. Only the last message has a reply subject.
func (c *Call) send(subject string, messages iter.Seq[*nats.Msg]) error {
	c.puts++
	c.newLeader = c.client.leaders.nextChange(subject)
	if c.client.coalesced.hold(c, messages, subject) {
		return nil
	}
	for m := range messages {
		if err := c.client.publish(m); err != nil {
			return err
		}
	}
	return nil
}

func (w *Client) publish(m *nats.Msg) error {
	if w.Published != nil {
		w.Published(m)
	}
	return w.Conn.PublishMsg(m)
}

// Headers of a batch that is stored atomically.
const (
	HeaderBatchID       = "Nats-Batch-Id"
	HeaderBatchSequence = "Nats-Batch-Sequence" // starts at 1
	batchCommit         = "Nats-Batch-Commit"
)

// PutTogether sends messages that JetStream stores atomically. It does not change them.
func (c *Call) PutTogether(all []*nats.Msg) error {
	// The ID is stored with every message, and only has to differ from those of concurrent batches.
	return c.PutBatch(strconv.FormatUint(rand.Uint64(), 36), all)
}

// PutBatch is PutTogether with a batch ID that no other attempt uses.
func (c *Call) PutBatch(batch string, all []*nats.Msg) error {
	if len(all) == 0 {
		return nil
	}
	id := []string{batch}
	return c.send(all[0].Subject, func(yield func(*nats.Msg) bool) {
		m := &nats.Msg{Header: make(nats.Header)} // publishing copies it
		for i, one := range all {
			m.Subject, m.Data = one.Subject, one.Data
			clear(m.Header)
			maps.Copy(m.Header, one.Header)
			m.Header[HeaderBatchID] = id
			m.Header[HeaderBatchSequence] = []string{strconv.Itoa(i + 1)}
			if i == len(all)-1 {
				m.Header[batchCommit], m.Reply = []string{"1"}, c.subject
			}
			if !yield(m) {
				return
			}
		}
	})
}

// Start sends a request and returns at once. The caller must call Wait. Only deletes and purges can be held back by CoalesceWrites.
func (w *Client) Start(m *nats.Msg) (*Call, error) {
	c := w.Expect()
	c.Immediate = streamDeletedFrom(m.Subject) == ""
	if err := c.Put(m); err != nil {
		c.Cancel()
		return nil, err
	}
	return c, nil
}

// NextReply returns the next reply, the cause of ctx, or nats.ErrNoResponders. After errNewLeader, the caller should Put again.
func (c *Call) NextReply(ctx context.Context) (*nats.Msg, error) {
	err := errNewLeader
	select {
	case m := <-c.reply:
		return checkServed(m)
	case <-c.newLeader:
		c.answers.Store(c.puts) // the former leader does not respond any more
	case <-ctx.Done():
		err = context.Cause(ctx)
	}
	select { // the reply may have come at the same moment
	case m := <-c.reply:
		return checkServed(m)
	default:
		return nil, err
	}
}

// HasReply reports whether NextReply would return a reply without waiting.
func (c *Call) HasReply() bool { return len(c.reply) > 0 }

// Wait is NextReply followed by Cancel.
func (c *Call) Wait(ctx context.Context) (*nats.Msg, error) {
	defer c.Cancel()
	return c.NextReply(ctx)
}

// Committed waits until a message is stored, and decodes the reply like Reply. It ignores the response that the same message is being
// stored while a reply to an earlier Put is missing. If none is, another sender has sent the message, and gets the final reply.
func (c *Call) Committed(ctx context.Context, into any) error {
	for {
		m, err := c.NextReply(ctx)
		if err == nil {
			err = Reply(m, into)
		}
		if Code(err) != CodeDuplicateInWork || c.answers.Load() >= c.puts && len(c.reply) == 0 {
			return untilLed(err, c.newLeader)
		}
	}
}

// checkServed returns nats.ErrNoResponders for the server's own reply that a subject has no subscriber.
func checkServed(m *nats.Msg) (*nats.Msg, error) {
	if len(m.Data) == 0 && m.Header.Get(statusHeader) == "503" {
		return nil, nats.ErrNoResponders
	}
	return m, nil
}

func (w *Client) request(ctx context.Context, subject string, data []byte) (*nats.Msg, error) {
	c, err := w.Start(&nats.Msg{Subject: subject, Data: data})
	if err != nil {
		return nil, err
	}
	return c.Wait(ctx)
}

const statusHeader = "Status"
