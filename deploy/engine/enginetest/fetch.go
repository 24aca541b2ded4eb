package enginetest

import (
	"fmt"
	"testing"
	"time"

	"github.com/nats-io/nats.go/jetstream"
)

// Fetch takes n messages from a consumer. It asks until it has them: for a moment not all members
// know a new consumer, and then nobody answers.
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
