package jsclient

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/nats-io/nats.go"
)

// deafClient is a client without a connection; what arrives is up to the test.
func deafClient() *Client {
	return &Client{prefix: "replies.", waiting: make(map[string]func(*nats.Msg)), leaders: leaderChanges{streamOf: func(subject string) string { return subject[:1] }}}
}

func (w *Client) answer(c *Call, text string) {
	w.handOver(&nats.Msg{Subject: c.subject, Data: []byte(text)})
}

const (
	isStored  = `{"stream":"q","seq":7}`
	isInWork  = `{"error":{"code":409,"err_code":10158,"description":"duplicate message id is in process"}}`
	isRefused = `{"error":{"code":503,"err_code":10008,"description":"jetstream system temporarily unavailable"}}`
)

// Whoever waits for many answers in turn has no time left for the last ones, which may
// have come meanwhile.
func TestAnAnswerThatHasComeIsHeardAfterTheTime(t *testing.T) {
	over, end := context.WithCancel(t.Context())
	end()
	for range 100 { // a choice between two that are ready is made at random
		w := deafClient()
		c := w.Expect()
		w.answer(c, isStored)
		if m, err := c.Wait(over); err != nil || string(m.Data) != isStored {
			t.Fatalf("heard %v, %v", m, err)
		}
	}
	c := deafClient().Expect()
	if _, err := c.Wait(over); !errors.Is(err, context.Canceled) {
		t.Errorf("without an answer it ends with %v", err)
	}
}

// What is put again while it is being stored is answered with that, as often as it is
// put; the one answer that counts comes in between, or last.
func TestThatItIsBeingStoredIsNoAnswer(t *testing.T) {
	over, end := context.WithCancel(t.Context())
	end()
	for name, c := range map[string]struct {
		puts    int64
		answers []string
		want    any // what is stored, or an error
	}{
		"stored":                      {1, []string{isStored}, uint64(7)},
		"then stored":                 {2, []string{isInWork, isStored}, uint64(7)},
		"stored after many":           {5, []string{isInWork, isInWork, isInWork, isInWork, isStored}, uint64(7)},
		"stored, then asked for late": {5, []string{isInWork, isInWork, isStored, isStored, isStored}, uint64(7)},
		"never answered":              {3, []string{isInWork, isInWork}, context.Canceled},
		"refused":                     {2, []string{isInWork, isRefused}, "10008"},
		"being stored for another":    {1, []string{isInWork}, "10158"},
	} {
		t.Run(name, func(t *testing.T) {
			w := deafClient()
			c1 := w.Expect()
			c1.puts = c.puts
			for _, a := range c.answers {
				w.answer(c1, a)
			}
			var ack Ack
			err := c1.Committed(over, &ack)
			switch want := c.want.(type) {
			case uint64:
				if err != nil || ack.Sequence != want {
					t.Errorf("heard %+v, %v", ack, err)
				}
			case error:
				if !errors.Is(err, want) {
					t.Errorf("heard %v, want %v", err, want)
				}
			case string:
				if fmt.Sprint(Code(err)) != want {
					t.Errorf("heard %v, want %v", err, want)
				}
			}
			c1.Cancel()
			if len(w.waiting) > 0 {
				t.Error("what is forgotten is still waited for")
			}
		})
	}
}
