package jsclient

import (
	"strings"
	"testing"
	"time"

	"dms/deploy/engine/enginetest"

	"github.com/nats-io/nats.go"
)

// The period is so long that only the end of gathering releases the writes. Each case makes some writes to the gathered stream
// "a" and to the stream "b", and then ends the gathering.
func TestGatheredWrites(t *testing.T) {
	const forever = 1000 * time.Hour
	message := func(subject string) *nats.Msg { return &nats.Msg{Subject: subject, Data: []byte(subject)} }
	put := func(w *Client, subject string) *Call {
		c := w.Expect()
		if err := c.Put(message(subject)); err != nil {
			t.Error(err)
		}
		return c
	}
	batch := func(c *Call, subjects ...string) {
		var all []*nats.Msg
		for _, s := range subjects {
			all = append(all, message(s))
		}
		if err := c.PutTogether(all); err != nil {
			t.Error(err)
		}
	}
	for name, c := range map[string]struct {
		write func(*Client)
		want  string
	}{
		"other streams are not delayed": {func(w *Client) { put(w, "a.1"); put(w, "b.1"); put(w, "a.2") }, "b.1 end a.1 a.2"},
		"a batch stays together":        {func(w *Client) { put(w, "a.1"); batch(w.Expect(), "a.2", "a.3"); put(w, "a.4") }, "end a.1 a.2 a.3 a.4"},
		"an abandoned write is not sent": {func(w *Client) {
			abandoned, whole := put(w, "a.1"), w.Expect()
			batch(whole, "a.2", "a.3")
			put(w, "a.4")
			abandoned.Cancel()
			whole.Cancel()
		}, "end a.4"},
		"a retry takes the place of its write": {func(w *Client) {
			first := w.Expect()
			batch(first, "a.1", "a.2")
			put(w, "a.3")
			batch(first, "a.1", "a.2")
			if first.puts != 1 {
				t.Errorf("the call expects %d replies, want 1", first.puts)
			}
		}, "end a.1 a.2 a.3"},
		"the caller may reuse its message": {func(w *Client) {
			m := message("a.1")
			_ = w.Expect().Put(m)
			copy(m.Data, "xxx")
		}, "end a.1"},
		"a probe is not delayed": {func(w *Client) { put(w, "a.1"); _, _ = w.Start(message("a.2")) }, "a.2 end a.1"},
		"deletes and purges are writes": {func(w *Client) {
			for _, subject := range []string{msgDeletePrefix + "a", purgePrefix + "a", infoPrefix + "a", purgePrefix + "b"} {
				_, _ = w.Start(message(subject))
			}
		}, infoPrefix + "a " + purgePrefix + "b end " + msgDeletePrefix + "a " + purgePrefix + "a"},
		"the limit in bytes releases in order": {func(w *Client) {
			for _, subject := range []string{"a.1", "a.2", "a.3"} {
				_ = w.Expect().Put(&nats.Msg{Subject: subject, Data: []byte(subject + strings.Repeat(" ", maxCoalescedBytes/3))})
			}
			put(w, "a.4")
		}, "a.1 a.2 a.3 end a.4"},
	} {
		t.Run(name, func(t *testing.T) {
			w, sent := gatheringClient(t)
			w.CoalesceWrites("a", forever)
			w.coalesced.streams["a"].expiry.Stop()
			c.write(w)
			put(w, "end")
			w.CoalesceWrites("a", 0)
			var got []string
			for len(sent) > 0 {
				got = append(got, <-sent)
			}
			if got := strings.Join(got, " "); got != c.want || w.coalesced.bytes != 0 || w.coalesced.delay() != 0 {
				t.Errorf("sent %q, want %q; %d bytes are still held", got, c.want, w.coalesced.bytes)
			}
		})
	}
}

func TestGatheredWritesLeaveWithoutFurtherNotice(t *testing.T) {
	for name, period := range map[string]time.Duration{"at the end of the period": 20 * time.Millisecond, "when the leader fails": 1000 * time.Hour} {
		w, sent := gatheringClient(t)
		w.CoalesceWrites("a", period)
		if period < coalesceExpiry {
			w.coalesced.streams["a"].expiry.Stop()
		}
		if err := w.Expect().Put(&nats.Msg{Subject: "a.1"}); err != nil {
			t.Fatal(err)
		}
		select {
		case <-sent:
		case <-time.After(time.Minute):
			t.Errorf("%s: the write is still held", name)
		}
	}
}

// gatheringClient returns a client whose streams are named by the first token of a subject, and the bodies that it has sent.
func gatheringClient(t *testing.T) (*Client, <-chan string) {
	nc := cluster.ConnVia(t, 0, enginetest.NewProject().ID)
	w, err := NewClient(nc, nc.NewInbox()+".", func(subject string) string { stream, _, _ := strings.Cut(subject, "."); return stream })
	if err != nil {
		t.Fatal(err)
	}
	sent := make(chan string, 100)
	w.Published = func(m *nats.Msg) { sent <- strings.TrimSpace(string(m.Data)) }
	return w, sent
}
