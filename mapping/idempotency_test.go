package mapping

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"dms/deploy/engine/enginetest"
	"dms/mapping/domain"
	"dms/mapping/store"
	"dms/tenancy/base/errcode"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/nats.go/jetstream"
)

// messagesOf parses messages written as "a b:tag c+3". A colon adds a tag, and a plus adds a delay in seconds.
func messagesOf(text string) (all []domain.Message) {
	for _, word := range strings.Fields(text) {
		word, delay, _ := strings.Cut(word, "+")
		body, label, labelled := strings.Cut(word, ":")
		m := domain.Message{Payload: payload(body)}
		if labelled {
			m.MessageTags = []string{label}
			m.Payload = []byte(`{"body":"` + body + `","tags":["` + label + `"]}`)
		}
		if delay != "" {
			m.Delay, _ = time.ParseDuration(delay + "s")
		}
		all = append(all, m)
	}
	return all
}

// Any node rejects a different request with the same Idempotency-Key entirely, and the original request can still be
// retried.
func TestIdempotencyKeyRejectsADifferentRequest(t *testing.T) {
	t.Parallel()
	modes(t, func(t *testing.T, mode domain.Mode) {
		a, b, queue, _ := twoNodes(t, domain.NewQueue{Mode: mode})
		want := 0
		for _, c := range []struct {
			request string
			others  []string
		}{
			{"a", []string{"b", "a:l", "a a", "a b", "b a", "a+600", "b+600", "b+600 a"}},
			{"a b c", []string{"a", "a b", "b a c", "a b d", "a b c d", "a b c+600", "a b+600", "a+600 b c", "d"}},
			{"a:l b", []string{"a b", "a:m b", "a:l b:l"}},
			{"a+600", []string{"a", "a b", "a+601", "b+600", "a+600 b", "a+600 b+600", "a:l+600"}},
			{"a+600 b", []string{"a b", "a+600", "a+600 c", "b", "a+600 b c", "a+600 b+600"}},
			{"a b+600 c", []string{"a", "a b c", "a b+601 c", "a c", "a c+600 b"}},
		} {
			req := domain.Send{Key: c.request, Messages: messagesOf(c.request)}
			first, err := a.Send(t.Context(), queue, req)
			if err != nil {
				t.Fatal(err)
			}
			for _, m := range req.Messages {
				if m.Delay == 0 {
					want++
				}
			}
			for i, other := range c.others {
				node := []*Broker{a, b}[i%2]
				sent, err := node.Send(t.Context(), queue, domain.Send{Key: c.request, Messages: messagesOf(other)})
				if !store.Has(err, errcode.KeyReused) {
					t.Errorf("%q under the key of %q: %v, %v", other, c.request, sent, err)
				}
				repeated := domain.Send{Key: c.request, Messages: messagesOf(c.request)}
				repeated.Messages[0].Trace = fmt.Sprintf("00-%032d-%016d-01", i+1, i+1) // each retry has a different trace context
				again, err := node.Send(t.Context(), queue, repeated)
				if d := cmp.Diff(first, again); d != "" || err != nil {
					t.Errorf("%q after %q (-first +again): %v\n%s", c.request, other, err, d)
				}
			}
		}
		for source, want := range map[domain.Source]int{domain.InQueue: want, domain.InDelay: 3} {
			page, err := b.Peek(t.Context(), queue, domain.Peek{Source: source, Limit: 100})
			if err != nil || len(page.Messages) != want {
				t.Errorf("%s holds %d messages, want %d: %v", source, len(page.Messages), want, err)
			}
		}
	})
}

// If two different requests race with the same Idempotency-Key, exactly one is stored, in full.
func TestOneOfTwoRacingRequestsClaimsIdempotencyKey(t *testing.T) {
	t.Parallel()
	modes(t, func(t *testing.T, mode domain.Mode) {
		a, b, queue, group := twoNodes(t, domain.NewQueue{Mode: mode})
		var want []string
		for i := range 20 {
			texts := [2]string{fmt.Sprintf("x%d y%d", i, i), fmt.Sprintf("z%d", i)}
			var errs [2]error
			var both sync.WaitGroup
			for k, node := range []*Broker{a, b} {
				both.Go(func() {
					_, errs[k] = node.Send(t.Context(), queue, domain.Send{Key: fmt.Sprint(i), Messages: messagesOf(texts[k])})
				})
			}
			both.Wait()
			for k, err := range errs {
				if err == nil {
					want = append(want, strings.Fields(texts[k])...)
				}
			}
			if (errs[0] == nil) == (errs[1] == nil) || !store.Has(errors.Join(errs[:]...), errcode.KeyReused) {
				t.Errorf("the requests end with %v", errs)
			}
		}
		var got []string
		for len(got) < len(want) {
			ds := receiveExactly(t, a, group, 1)
			acknowledge(t, a, group, domain.Live, acks(ds), 1)
			got = append(got, bodies(ds)...)
		}
		slices.Sort(want)
		slices.Sort(got)
		if d := cmp.Diff(want, got); d != "" {
			t.Errorf("stored are (-want +got):\n%s", d)
		}
	})
}

// The new leader reports a duplicate, but a stale leader that lacks the message responds first when it is read.
func TestRetryIsNotRejectedByStaleLeader(t *testing.T) {
	t.Parallel()
	f := newFixture(t, domain.NewQueue{})
	s, _ := f.opened(t)
	former := jetstream.StreamConfig{Name: "former", Subjects: []string{"q.former"}, Replicas: 3}
	if _, err := enginetest.JetStream(t, s.store.Account.Conn).CreateStream(t.Context(), former); err != nil {
		t.Fatal(err)
	}
	var responses atomic.Int64 // number of responses that the stale leader has yet to give
	present := s.store.Account.Present
	s.store.Account.Present = func(stream string) string {
		if responses.Add(-1) >= 0 {
			return former.Name
		}
		return present(stream)
	}
	for _, text := range []string{"a", "a b", "a+600"} {
		req := domain.Send{Key: text, Messages: messagesOf(text)}
		first, err := f.b.Send(t.Context(), f.queue, req)
		if err != nil {
			t.Fatal(err)
		}
		responses.Store(2)
		if again, err := f.b.Send(t.Context(), f.queue, req); err != nil || !cmp.Equal(first, again) {
			t.Errorf("%q again: %+v, %v; want %+v", text, again, err, first)
		}
		responses.Store(0)
	}
}

// With 20 ms for each read, a retry that reads its stored messages in series exceeds the time limit of a send. The test is not
// parallel, because the requests of other tests would count against that limit, too.
func TestRetryOfADelayedBulkSendSucceedsWithSlowReads(t *testing.T) {
	f := newFixture(t, domain.NewQueue{})
	s, _ := f.opened(t)
	present := s.store.Account.Present
	s.store.Account.Present = func(stream string) string {
		time.Sleep(20 * time.Millisecond)
		return present(stream)
	}
	req := domain.Send{Key: "bulk", Messages: numberedMessages(domain.MaxBulkSend, func(_ int, m *domain.Message) { m.Delay = time.Hour })}
	first := sendAll(t, f.b, f.queue, req)
	if d := cmp.Diff(first, sendAll(t, f.b, f.queue, req)); d != "" {
		t.Errorf("the retry (-first +again):\n%s", d)
	}
}

// An idempotent request can be retried after its delayed message has come due.
func TestIdempotencyKeyOutlivesDelay(t *testing.T) {
	t.Parallel()
	a, b, queue, group := twoNodes(t, domain.NewQueue{})
	req := domain.Send{Key: "soon", Messages: messagesOf("a+1 b+1")}
	first, err := a.Send(t.Context(), queue, req)
	if err != nil {
		t.Fatal(err)
	}
	ds := receiveExactly(t, b, group, 2)
	for _, node := range []*Broker{a, b} {
		again, err := node.Send(t.Context(), queue, req)
		if d := cmp.Diff(first, again); d != "" || err != nil {
			t.Errorf("the repeated request (-first +again): %v\n%s", err, d)
		}
		for _, other := range []string{"b+1", "a", "a+1"} {
			_, err = node.Send(t.Context(), queue, domain.Send{Key: "soon", Messages: messagesOf(other)})
			wantCode(t, err, errcode.KeyReused)
		}
	}
	acknowledge(t, a, group, domain.Live, acks(ds), 2)
	enginetest.Wait(t, func() string {
		return cmp.Diff(domain.Counters{Produced: 2, Consumed: 2}, counters(t, a, group))
	})
}

// Older versions store no request fingerprint, so their requests are compared message by message.
func TestIdempotencyKeyOfOlderNodeIsRecognized(t *testing.T) {
	t.Parallel()
	modes(t, func(t *testing.T, mode domain.Mode) {
		f := newFixture(t, domain.NewQueue{Mode: mode})
		s, q := f.opened(t)
		if err := s.coordinators.PrepareDelay(t.Context(), q); err != nil {
			t.Fatal(err)
		}
		for _, text := range []string{"a", "a:l b", "a+600", "a+600 b"} {
			out := store.NewBatch(q, domain.Send{Key: text, Messages: messagesOf(text)}, "").Messages
			if _, err := s.store.Publisher.Publish(t.Context(), q, store.Batch{Messages: out}); err != nil {
				t.Fatal(err)
			}
			again, err := f.b.Send(t.Context(), f.queue, domain.Send{Key: text, Messages: messagesOf(text)})
			if err != nil {
				t.Errorf("%q again: %v", text, err)
			}
			for i, m := range again {
				if m.ID != out[i].ID || m.Err != nil {
					t.Errorf("%q again: %+v, want the id %s", text, m, out[i].ID)
				}
			}
			_, err = f.b.Send(t.Context(), f.queue, domain.Send{Key: text, Messages: messagesOf("c")})
			wantCode(t, err, errcode.KeyReused)
			_, err = f.b.Send(t.Context(), f.queue, domain.Send{Key: text, Messages: messagesOf("c+600")})
			wantCode(t, err, errcode.KeyReused)
		}
		if c := counters(t, f.b, f.group); c.Produced != 4 {
			t.Errorf("%d messages are stored, want 4", c.Produced)
		}
	})
}

// A node of an older version may have stored some of the messages, and not the first.
func TestRetryCompletesPartlyStoredRequest(t *testing.T) {
	t.Parallel()
	modes(t, func(t *testing.T, mode domain.Mode) {
		f := newFixture(t, domain.NewQueue{Mode: mode})
		s, q := f.opened(t)
		all := messagesOf("a b c")
		if _, err := s.store.Publisher.Publish(t.Context(), q, store.Batch{Messages: []*store.Outgoing{store.NewOutgoing(q, all[1], store.MessageID(f.queue, "k", 1))}}); err != nil {
			t.Fatal(err)
		}
		for range 2 {
			sent, err := f.b.Send(t.Context(), f.queue, domain.Send{Key: "k", Messages: all})
			if err != nil {
				t.Fatal(err)
			}
			for i, m := range sent {
				if m.ID != store.MessageID(f.queue, "k", i) || m.Err != nil {
					t.Errorf("message %d: %+v", i, m)
				}
			}
		}
		got := bodies(receiveExactly(t, f.b, f.group, 3))
		if d := cmp.Diff([]string{"b", "a", "c"}, got); d != "" {
			t.Errorf("stored are (-want +got):\n%s", d)
		}
	})
}

// Once the stored messages are purged, a retry cannot be compared with the original request.
func TestIdempotencyKeySurvivesPurge(t *testing.T) {
	t.Parallel()
	f := newFixture(t, domain.NewQueue{})
	for _, c := range []struct{ text, code string }{{"a", ""}, {"b", "idempotency_key_reused"}} {
		_, err := f.b.Send(t.Context(), f.queue, domain.Send{Key: "k", Messages: messagesOf(c.text)})
		if c.code != "" {
			wantCode(t, err, errcode.Code(c.code))
		} else if err != nil {
			t.Fatal(err)
		}
		if _, err := f.b.Purge(t.Context(), f.queue, domain.Purge{Source: domain.InQueue}); err != nil {
			t.Fatal(err)
		}
	}
}

func TestIdempotencyKeyOutlivesDelayAfterHibernation(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	nodes := threeNodes(t, p)
	queue, group := newQueue(t, nodes[0], p, domain.NewQueue{Name: "orders"})
	req := domain.Send{Key: "soon", Messages: messagesOf("a+1")}
	first, err := nodes[1].Send(t.Context(), queue, req)
	if err != nil {
		t.Fatal(err)
	}
	receiveExactly(t, nodes[1], group, 1)
	for _, node := range nodes {
		_, err = node.Send(t.Context(), queue, domain.Send{Key: "soon", Messages: messagesOf("b+1")})
		wantCode(t, err, errcode.KeyReused)
		if again, err := node.Send(t.Context(), queue, req); err != nil || !cmp.Equal(first, again) {
			t.Errorf("the repeated request: %+v, %v; want %+v", again, err, first)
		}
	}
}

func TestRetryAfterAChangeOfTheQueueDelay(t *testing.T) {
	t.Parallel()
	f := newFixture(t, domain.NewQueue{Mode: domain.Normal})
	sendWith := func(delay string, req domain.Send) ([]domain.Sent, error) {
		if err := f.b.ChangeSQS(t.Context(), f.queue, func(map[string]string) (domain.SQSChange, error) {
			return domain.SQSChange{Attributes: map[string]string{domain.SQSDelay: delay}}, nil
		}); err != nil {
			t.Fatal(err)
		}
		return f.b.Send(t.Context(), f.queue, req)
	}
	bulk, want := strings.Repeat(" m", domain.MaxBatch+1), 0
	for _, text := range []string{"a", "a b", "a b+600", "a+600 b c", "now b c", bulk, "now" + bulk} {
		for _, delays := range [][2]string{{"0", "900"}, {"900", "0"}} {
			req := domain.Send{Key: text + delays[0], Messages: messagesOf(text)}
			req.Messages[0].NoDelay = strings.HasPrefix(text, "now")
			want += len(req.Messages)
			first, err := sendWith(delays[0], req)
			if err != nil {
				t.Fatal(err)
			}
			for _, rejection := range []error{nil, errcode.Errorf(errcode.QuotaExceeded, "full")} {
				retry := req
				retry.Rejection = rejection
				if again, err := sendWith(delays[1], retry); err != nil || !cmp.Equal(first, again) {
					t.Errorf("%q with the delays %v and the rejection %v: %v, then %v, %v", text, delays, rejection, first, again, err)
				}
			}
			req.Messages[len(req.Messages)-1].Payload = payload("other")
			if _, err := sendWith(delays[1], req); !store.Has(err, errcode.KeyReused) {
				t.Errorf("another request under the key of %q with the delays %v: %v", text, delays, err)
			}
		}
	}
	for _, source := range []domain.Source{domain.InQueue, domain.InDelay} {
		page, err := f.b.Peek(t.Context(), f.queue, domain.Peek{Source: source, Limit: 100})
		if err != nil {
			t.Fatal(err)
		}
		want -= len(page.Messages)
	}
	if want != 0 {
		t.Errorf("%d more messages are stored than were sent", -want)
	}
}
