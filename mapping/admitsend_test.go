package mapping

import (
	"fmt"
	"reflect"
	"testing"
	"time"

	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/mapping/store"
	"dms/tenancy/base/errcode"
)

func numberedMessages(n int, change func(i int, m *domain.Message)) []domain.Message {
	all := make([]domain.Message, n)
	for i := range all {
		all[i].Payload = payload(fmt.Sprint(i))
		change(i, &all[i])
	}
	return all
}

func sendAll(t *testing.T, b *Broker, queue domain.QueueRef, req domain.Send) []domain.Sent {
	t.Helper()
	sent, err := b.Send(t.Context(), queue, req)
	for _, s := range sent {
		if s.Err != nil {
			err = s.Err
		}
	}
	if err != nil {
		t.Fatal(err)
	}
	return sent
}

func TestTheRetryOfAStoredSendSucceedsInAFullProject(t *testing.T) {
	t.Parallel()
	p := projectWithQuota(t, 1<<20)
	b := newBroker(t, p, 0, 1)
	nodeOf(b).hibernates = true
	queue, _ := newQueue(t, b, p, domain.NewQueue{Mode: domain.FIFO})
	unused, _ := newQueue(t, b, p, domain.NewQueue{Name: "unused"})
	plain := func(int, *domain.Message) {}
	delayedFrom := func(first int) func(int, *domain.Message) {
		return func(i int, m *domain.Message) {
			if i >= first {
				m.Delay = time.Hour
			}
		}
	}
	requests := map[string]func(id string) domain.Send{
		"one":   func(id string) domain.Send { return domain.Send{Key: id, Messages: numberedMessages(1, plain)} },
		"small": func(id string) domain.Send { return domain.Send{Key: id, Messages: numberedMessages(3, plain)} },
		"bulk":  func(id string) domain.Send { return domain.Send{Key: id, Messages: numberedMessages(50, plain)} },
		"delayed": func(id string) domain.Send {
			return domain.Send{Key: id, Messages: numberedMessages(2, delayedFrom(0))}
		},
		"partly delayed": func(id string) domain.Send {
			return domain.Send{Key: id, Messages: numberedMessages(20, delayedFrom(15))}
		},
		"deduplication IDs": func(id string) domain.Send {
			return domain.Send{InOrder: true, Messages: numberedMessages(3, func(i int, m *domain.Message) { m.Once = fmt.Sprint(id, i) })}
		},
	}
	first := make(map[string][]domain.Sent)
	for name, request := range requests {
		first[name] = sendAll(t, b, queue, request(name))
	}
	s, q := (&fixture{b: b, p: p, queue: queue}).opened(t)
	filler := store.NewOutgoing(q, domain.Message{Payload: payload(largeBody + largeBody)}, "filler")
	if results, err := s.store.Publisher.Publish(t.Context(), q, store.Batch{Messages: []*store.Outgoing{filler}}); err != nil || results[0].Err != nil {
		t.Fatal(err, results[0].Err)
	}
	if err := s.store.StoreDeadLetter(t.Context(), schema.DeadLetter{At: schema.GroupGeneration{GroupRef: addGroup(t, b, queue, "filler")}, Seq: 1, Payload: payload(largeBody)}); err != nil {
		t.Fatal(err)
	}
	stored := func() (n uint64) {
		for _, stream := range []string{schema.StreamName(queue.Queue), schema.DelayStream} {
			info, err := s.store.Account.Info(t.Context(), stream, nil)
			if err != nil {
				t.Fatal(err)
			}
			n += info.State.Msgs
		}
		return n
	}
	for err := error(nil); !store.Has(err, errcode.QuotaExceeded) && t.Context().Err() == nil; {
		_, err = b.Send(t.Context(), queue, domain.Send{Messages: numberedMessages(1, plain)})
	}
	before := stored()

	for code, rejection := range map[errcode.Code]error{errcode.QuotaExceeded: nil, errcode.Unavailable: errcode.Errorf(errcode.Unavailable, "the disks are full")} {
		for name, request := range requests {
			retry, fresh := request(name), request("new "+name)
			retry.Rejection, fresh.Rejection = rejection, rejection
			if again := sendAll(t, b, queue, retry); !reflect.DeepEqual(again, first[name]) {
				t.Errorf("%s: the retry got %v, want %v", name, again, first[name])
			}
			for _, to := range []domain.QueueRef{queue, queue, unused} { // a rejected request does not use up its deduplication ID
				_, err := b.Send(t.Context(), to, fresh)
				wantCode(t, err, code)
			}
		}
	}
	_, err := b.Send(t.Context(), queue, requests["bulk"]("small"))
	wantCode(t, err, errcode.KeyReused)
	mixed := requests["deduplication IDs"]("deduplication IDs")
	mixed.Messages[1].Once = "new"
	sent, err := b.Send(t.Context(), queue, mixed)
	if err != nil || sent[2] != first["deduplication IDs"][2] || !store.Has(sent[1].Err, errcode.QuotaExceeded) {
		t.Errorf("a batch with one new message got %v, %v", sent, err)
	}
	if after := stored(); after != before || len(streamsOf(t, b, unused)) > 0 {
		t.Errorf("%d messages are stored, want %d; the unused queue has the streams %v", after, before, streamsOf(t, b, unused))
	}
}
