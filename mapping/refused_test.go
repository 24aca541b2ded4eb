package mapping

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"

	"dms/deploy/engine/enginetest"
	"dms/mapping/dms"
	"dms/mapping/layout"
	"dms/tenancy/seal"
	"dms/tenancy/testkit"

	"github.com/nats-io/nats.go/jetstream"
)

// lines is a log whose lines can be counted.
type lines struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (l *lines) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(b)
}

func (l *lines) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

// How many delayed messages there are is the tenant's choice, and so is whether its
// project has room for them.
func TestDelayedMessagesThatHaveNoRoomAreOneLineOfTheLog(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	log := &lines{}
	b, err := New(Options{
		Tenants: tenants{cluster.Accounts(), p}, SealingKeys: []seal.Key{{ID: 1, Secret: [32]byte{1}}}, Log: slog.New(slog.NewTextHandler(log, nil)),
	})
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := b.Close(context.WithoutCancel(t.Context())); err != nil {
			t.Error(err)
		}
	}()
	queue, group := newQueue(t, b, p, dms.NewQueue{})
	s, release, err := b.session(t.Context(), p.ID)
	if err != nil {
		t.Fatal(err)
	}
	defer release()
	room := func(messages int64) {
		t.Helper()
		info, err := s.Info(t.Context(), layout.StreamName(queue.Queue), nil)
		if err != nil {
			t.Fatal(err)
		}
		c := info.Config
		c.MaxMsgs, c.Discard = messages, jetstream.DiscardNew
		if _, err := s.JS.UpdateStream(testkit.Context(t), c); err != nil {
			t.Fatal(err)
		}
	}
	room(1)
	const sent = 10
	var req dms.Send
	for range sent {
		req.Messages = append(req.Messages, dms.Message{Payload: payload("x"), Delay: time.Second})
	}
	if _, err := b.Send(t.Context(), queue, req); err != nil {
		t.Fatal(err)
	}
	for moved := range int64(3) { // at every try there is room for one more
		room(moved + 1)
		enginetest.Wait(t, func() string {
			if n := counters(t, b, group).Produced; n <= moved {
				return fmt.Sprint(n, " messages were moved")
			}
			return ""
		})
	}
	if n := strings.Count(log.String(), "\n"); n != 1 {
		t.Errorf("%d lines, want 1:\n%.3000s", n, log)
	}
	room(-1)
	enginetest.Wait(t, func() string {
		if n := counters(t, b, group).Produced; n < sent {
			return fmt.Sprint(n, " messages were moved when there was room")
		}
		return ""
	})
}
