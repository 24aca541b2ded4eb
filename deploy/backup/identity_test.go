package backup

import (
	"fmt"
	"testing"
	"time"

	"dms/mapping/domain"
	"dms/mapping/forward"
	"dms/mapping/schema"
	"dms/mapping/store"
	"dms/tenancy/storage/jsclient"

	"github.com/nats-io/nats.go"
)

func TestRestoredMessagesKeepTheirIDs(t *testing.T) {
	const age = 5 * time.Hour
	ref := domain.GroupRef{QueueRef: domain.QueueRef{Queue: domain.NewQueueID()}, Group: domain.NewGroupID()}
	queue := &Stream{Config: schema.QueueConfig(ref.Queue, domain.NewQueue{Name: "orders"}, time.Now()), Last: 9}
	saved := &savedQueue{id: ref.Queue, stream: queue, draining: true}
	saved.record.Groups = []schema.Group{{ID: ref.Group, Target: &schema.Target{}, Redriven: true}}
	v := &Verified{project: &Project{Ended: time.Now().Add(-age)}, queues: map[domain.QueueID]*savedQueue{ref.Queue: saved}}

	id := func(m jsclient.Message) domain.MessageID { return forward.CopyID(ref.Group, 0, domain.Live, m, "") }
	releasedID := func(m jsclient.Message) domain.MessageID { // as 0.5.0 derives it
		return store.DerivedID(fmt.Appendf(nil, "forward\n%s\n0\n%d\n%d\n%d\n", ref.Group, domain.Live, m.Seq, m.Stored.UnixNano()))
	}
	restore := func(s *Stream, m jsclient.Message) jsclient.Message {
		r := newRewriter(v)
		if s.Config.Name != schema.SpillStream {
			r.rewrite(s, &m)
			return m
		}
		aside := schema.CopyOf(ref.Queue, m)
		m = jsclient.Message{Subject: aside.Subject, Header: aside.Header}
		r.rewrite(s, &m)
		m, err := schema.OriginalOf(m)
		if err != nil {
			t.Fatal(err)
		}
		return m
	}

	for _, place := range []struct {
		stream  *Stream
		subject string
	}{
		{queue, schema.MessageSubject(ref.Queue, nil)},
		{&Stream{Config: schema.SpillConfig()}, schema.MessageSubject(ref.Queue, nil)},
		{&Stream{Config: schema.DeadConfig()}, schema.RedrivenSubject(ref, 3)},
	} {
		for _, c := range []struct {
			used     time.Duration // of the retention, at the backup
			restores int
		}{
			{time.Hour, 1},
			{71 * time.Hour, 3},
		} {
			name := fmt.Sprintf("%s, %v", place.stream.Config.Name, c)
			m := jsclient.Message{Seq: 7, Subject: place.subject, Stored: v.project.Ended.Add(-c.used), Header: nats.Header{}}
			want, sent := releasedID(m), m.Stored
			if id(m) != want {
				t.Errorf("%s: the ID differs from that of 0.5.0 before any restore", name)
			}
			for range c.restores {
				m = restore(place.stream, m)
			}
			if id(m) != want {
				t.Errorf("%s: the ID is %s, and was %s", name, id(m), want)
			}
			if used := time.Since(m.Stored); used > c.used+time.Hour {
				t.Errorf("%s: the message has used %s of its retention", name, used)
			}
			if place.stream.Config.Name != schema.DeadStream && !schema.OriginOf(m).Equal(sent) {
				t.Errorf("%s: the move task would give the message another ID", name)
			}
		}
	}
}
