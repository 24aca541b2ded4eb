package store

import (
	"bytes"
	"testing"

	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/tenancy/base/testkit"

	"github.com/nats-io/nats.go"
)

func TestACountByTagReadsOnlyWhatChanged(t *testing.T) {
	t.Parallel()
	s, q := open(t, domain.NewQueue{})
	last := uint64(0)
	send := func(n int) { // messages with even sequences get the tag "red"
		for range n {
			last++
			m := nats.NewMsg(schema.MessageSubject(q.Ref.Queue, []string{[]string{"red", "blue"}[last%2]}))
			m.Data = bytes.Repeat([]byte("x"), 1000)
			m.Header.Set(nats.MsgIdHdr, string(domain.NewQueueID()))
			if _, err := s.Publisher.Publish(t.Context(), q, Batch{Messages: []*Outgoing{{Message: m}}}); err != nil {
				t.Fatal(err)
			}
		}
	}
	// count returns the result and the bytes that the node received for it.
	count := func(from uint64) (n, received uint64) {
		before := s.Account.Conn.Stats().InBytes
		n, err := s.Tags.countCached(t.Context(), q, schema.Group{MessageTags: []string{"red"}, Match: domain.AllTags}, from, 12_000)
		if err != nil {
			t.Fatal(err)
		}
		return n, s.Account.Conn.Stats().InBytes - before
	}
	send(120)
	var cold uint64
	testkit.Eventually(t, func() (string, bool) {
		_, cold = count(41)
		return "the cached count is not exact", q.tagSets.counts.all[0].exact
	})
	for _, step := range []struct {
		sends      int
		from, want uint64
		cached     bool
	}{{0, 41, 40, true}, {2, 41, 41, true}, {0, 45, 39, true}, {2, 43, 41, true}, {0, 81, 22, false}, {0, 123, 1, false}} {
		send(step.sends)
		if n, received := count(step.from); n != step.want || step.cached && received > cold/2 {
			t.Errorf("%+v: counted %d by reading %d bytes; the first count read %d", step, n, received, cold)
		}
	}
}
