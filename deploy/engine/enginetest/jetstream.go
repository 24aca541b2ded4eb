package enginetest

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"dms/tenancy/base/tick"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// JetStream returns a client that retries placement errors, as the service does. They occur briefly after a route reconnects.
func JetStream(t testing.TB, nc *nats.Conn) jetstream.JetStream {
	t.Helper()
	js, err := jetstream.New(nc)
	if err != nil {
		t.Fatal(err)
	}
	return retryingJetStream{js}
}

type retryingJetStream struct{ jetstream.JetStream }

// noPeers is JetStream's error code for a stream that cannot be placed on any server.
const noPeers = 10005

func repeated[T any](ctx context.Context, do func() (T, error)) (created T, err error) {
	for end := time.Now().Add(5 * time.Second); ; {
		created, err = do()
		api, ok := errors.AsType[*jetstream.APIError](err)
		if !ok || api.ErrorCode != noPeers || time.Now().After(end) || !tick.Sleep(ctx, 20*time.Millisecond) {
			return created, err
		}
	}
}

func (p retryingJetStream) CreateStream(ctx context.Context, c jetstream.StreamConfig) (jetstream.Stream, error) {
	return repeated(ctx, func() (jetstream.Stream, error) { return p.JetStream.CreateStream(ctx, c) })
}

func (p retryingJetStream) CreateKeyValue(ctx context.Context, c jetstream.KeyValueConfig) (jetstream.KeyValue, error) {
	return repeated(ctx, func() (jetstream.KeyValue, error) { return p.JetStream.CreateKeyValue(ctx, c) })
}

// Fetch receives n messages. It retries, because requests get no response until all servers know a new consumer.
func Fetch(t testing.TB, c jetstream.Consumer, n int) (got []jetstream.Msg) {
	t.Helper()
	Wait(t, func() string {
		batch, err := c.Fetch(n-len(got), jetstream.FetchMaxWait(20*time.Second))
		if err != nil {
			t.Fatal(err)
		}
		for m := range batch.Messages() {
			got = append(got, m)
		}
		if len(got) < n {
			return fmt.Sprintf("%d of %d messages are handed out: %v", len(got), n, batch.Error())
		}
		return ""
	})
	return got
}
