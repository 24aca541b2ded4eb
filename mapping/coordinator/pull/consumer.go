package pull

import (
	"context"
	"time"

	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/tenancy/storage/jsclient"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

const (
	// NamePrefix starts the name of every such consumer.
	NamePrefix = "r_"

	// JetStream deletes a consumer that had no pull for inactiveAfter, counted at the earliest from the end of its last
	// ackWait. That cleans up after idle groups, crashes and rollbacks alike.
	inactiveAfter = 2 * time.Minute
	ackWait       = 5 * time.Minute
	// AckWindow is how many deliveries may stay unacknowledged behind an unsettled message.
	AckWindow = 10_000
)

// Consumer addresses the durable consumer of one group. It has no state of its own.
type Consumer struct {
	Conn         *nats.Conn
	JS           jetstream.JetStream
	Stream, Name string
	Creating     *Throttle // the project's share
}

func Name(group domain.GroupID) string { return NamePrefix + schema.GroupToken(group) }

func (c Consumer) Config() jetstream.ConsumerConfig {
	return jetstream.ConsumerConfig{
		Durable: c.Name, Replicas: 1, MemoryStorage: true, InactiveThreshold: inactiveAfter,
		AckPolicy: jetstream.AckAllPolicy, AckWait: ackWait, MaxAckPending: 2 * AckWindow,
	}
}

func (c Consumer) api(verb string) string {
	return "$JS.API.CONSUMER." + verb + "." + c.Stream + "." + c.Name
}

// Create succeeds if the consumer exists. With replace it deletes the consumer first, so that JetStream chooses a node again.
func (c Consumer) Create(ctx context.Context, replace bool) error {
	_, err := c.create(ctx, replace)
	return err
}

func (c Consumer) create(ctx context.Context, replace bool) (jetstream.Consumer, error) {
	if err := c.Creating.Acquire(ctx); err != nil {
		return nil, err
	}
	defer c.Creating.Release()
	if replace {
		c.Delete(ctx)
	}
	return c.JS.CreateConsumer(ctx, c.Stream, c.Config())
}

// Delete ignores errors: it takes effect without a reply if the consumer's node is down, and an unused consumer expires anyway.
func (c Consumer) Delete(ctx context.Context) { _ = c.JS.DeleteConsumer(ctx, c.Stream, c.Name) }

// Reset makes the consumer continue at seq, and returns how many messages it has from there on. It retries quickly,
// because a new consumer may miss the first request.
func (c Consumer) Reset(ctx context.Context, seq uint64) (pending uint64, err error) {
	for timeout := 100 * time.Millisecond; timeout < jsclient.AttemptFor && ctx.Err() == nil; timeout *= 2 {
		attempt, cancel := context.WithTimeout(ctx, timeout)
		var reply *nats.Msg
		if reply, err = c.Conn.RequestWithContext(attempt, c.api("RESET"), jsclient.JSON(map[string]uint64{"seq": seq})); err != nil {
			<-attempt.Done()
		}
		cancel()
		if err == nil {
			var info jetstream.ConsumerInfo
			err = jsclient.Reply(reply, &info)
			return info.NumPending, err
		}
	}
	if err == nil {
		err = context.Cause(ctx)
	}
	return 0, err
}

// Ack acknowledges all deliveries up to the given one. The next acknowledgement makes up for a lost one.
func (c Consumer) Ack(seq, delivery uint64) {
	_ = c.Conn.Publish(schema.AckSubject(c.Stream, c.Name, seq, delivery), nil)
}

// KeepAlive postpones the consumer's expiry with a pull that no message fits into.
func (c Consumer) KeepAlive() {
	_ = c.Conn.PublishRequest(c.api("MSG.NEXT"), c.Conn.NewInbox(), []byte(`{"batch":1,"max_bytes":1,"no_wait":true}`))
}
