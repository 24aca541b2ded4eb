//go:build perf

package enginetest

import (
	"fmt"
	"testing"
	"time"

	"github.com/nats-io/nats.go/jetstream"
)

func TestANewStreamDoesNotWaitForTheElectionTimer(t *testing.T) {
	_, _, js := startWithStream(t)
	const timer = 50 * time.Millisecond
	fastest := time.Hour
	for i := 0; i < 50 && fastest >= timer; i++ {
		begin := time.Now()
		if _, err := js.CreateStream(t.Context(), jetstream.StreamConfig{Name: fmt.Sprint("new", i), Replicas: 3}); err != nil {
			t.Fatal(err)
		}
		fastest = min(fastest, time.Since(begin))
	}
	if fastest >= timer {
		t.Errorf("the fastest creation took %v", fastest)
	}
}
