package mapping

import (
	"strings"
	"testing"

	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/testkit"
)

// The coordinator restarts after each scenario, so every outcome is either proven or "settled".
func TestOutcomesAreProvenButNeverGuessed(t *testing.T) {
	t.Parallel()
	type scenario struct {
		*pubSub
		q domain.QueueRef
		g domain.GroupRef
	}
	// pass sends messages, of which the group acknowledges n. The last one must be among them.
	pass := func(s scenario, n int, bodies ...string) {
		send(s.t, s.b, s.q, bodies...)
		s.drain(s.g, n)
	}
	filter := func(s scenario, text string) { s.update(s.g, func(r *domain.Routing) { r.Filter = text }) }
	skip := func(s scenario, seq uint64) {
		send(s.t, s.b, s.q, "a")
		s.check(s.b.SkipMessage(s.t.Context(), s.g, seq))
	}
	bury := func(s scenario, seq uint64) {
		send(s.t, s.b, s.q, "a")
		s.check(s.b.DeadLetterMessage(s.t.Context(), s.g, seq, ""))
	}
	for name, tt := range map[string]struct {
		filter string
		keep   domain.Keep
		run    func(scenario)
		want   string // by sequence; "-" is not stored
	}{
		"counts":   {run: func(s scenario) { pass(s, 2, "a", "b") }, want: "acknowledged acknowledged"},
		"consumed": {keep: domain.KeepUnread, run: func(s scenario) { pass(s, 1, "a"); s.awaitConsumed(s.q) }, want: "acknowledged"},
		"paused filter": {filter: `body == "a"`, want: "filtered acknowledged", run: func(s scenario) {
			pass(s, 1, "b", "a")
			s.update(s.g, func(r *domain.Routing) { r.Delivery.Paused = true })
		}},
		"changed filter": {filter: `body == "a"`, want: "settled settled filtered acknowledged", run: func(s scenario) {
			pass(s, 1, "b", "a")
			filter(s, `body == "b"`)
			pass(s, 1, "a", "b")
		}},
		"restored filter": {filter: `body == "a"`, want: "settled settled", run: func(s scenario) {
			filter(s, `body == "b"`)
			pass(s, 1, "a", "b")
			filter(s, `body == "a"`)
		}},
		"added filter": {want: "settled filtered acknowledged", run: func(s scenario) {
			pass(s, 1, "b")
			filter(s, `body == "a"`)
			pass(s, 1, "b", "a")
		}},
		"removed filter": {filter: `body == "a"`, want: "settled settled acknowledged", run: func(s scenario) {
			pass(s, 1, "b", "a")
			filter(s, "")
			pass(s, 1, "b")
		}},
		"replay with a new filter": {filter: `body == "b"`, want: "filtered filtered acknowledged", run: func(s scenario) {
			pass(s, 1, "a", "b")
			filter(s, `body == "c"`)
			s.seek(s.g, domain.Position{To: domain.AtBegin})
			pass(s, 1, "c")
		}},
		"one skipped":   {run: func(s scenario) { pass(s, 1, "a"); skip(s, 2); pass(s, 1, "a") }, want: "settled settled acknowledged"},
		"first skipped": {run: func(s scenario) { skip(s, 1); pass(s, 1, "a") }, want: "skipped acknowledged"},
		"dead letter":   {run: func(s scenario) { pass(s, 1, "a"); bury(s, 2) }, want: "acknowledged dead_lettered"},
		"after a purge": {want: "- acknowledged", run: func(s scenario) {
			send(s.t, s.b, s.q, "a")
			s.purge(s.q, domain.Purge{Source: domain.InQueue})
			pass(s, 1, "a")
		}},
		"after an expiry": {want: "- acknowledged", run: func(s scenario) {
			send(s.t, s.b, s.q, "a")
			s.expire(s.q, 2)
			pass(s, 1, "a")
		}},
		"expired dead letter": {want: "settled settled acknowledged", run: func(s scenario) {
			pass(s, 1, "a")
			bury(s, 2)
			s.expireStream(s.q, schema.DeadStream, 2)
			pass(s, 1, "a")
		}},
		"before a seek": {want: "settled settled acknowledged", run: func(s scenario) {
			pass(s, 1, "a")
			send(s.t, s.b, s.q, "a")
			s.seek(s.g, domain.Position{To: domain.AtEnd})
			pass(s, 1, "a")
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := scenario{pubSub: newPubSub(t)}
			s.q = s.create(domain.NewQueue{Name: "q", Mode: domain.Normal, MaxConsumeCount: 3, Keep: tt.keep})
			s.g = s.group(s.q, "g", domain.Routing{Filter: tt.filter})
			tt.run(s)
			s.restart()
			for i, want := range strings.Fields(tt.want) {
				h, err := s.b.Message(t.Context(), s.q, uint64(i+1))
				if want == "-" {
					wantCode(t, err, errcode.MessageNotFound)
					continue
				}
				if s.check(err); string(h.Groups[0].Outcome) != want {
					t.Errorf("message %d is %s, want %s", i+1, h.Groups[0].Outcome, want)
				}
			}
		})
	}
}

// awaitConsumed waits until a queue has removed all its messages.
func (ps *pubSub) awaitConsumed(ref domain.QueueRef) {
	testkit.Eventually(ps.t, func() (string, bool) {
		q, err := ps.b.Queue(ps.t.Context(), ref)
		return "the queue has messages", err == nil && q.Messages == 0
	})
}

func TestATargetsOutcomesAreProvenAfterARestart(t *testing.T) {
	t.Parallel()
	ps := newPubSub(t)
	topic, copies := ps.create(newTopic("t")), ps.queue("copies", domain.Normal)
	r := targeting(copies)
	r.Filter = `body == "a"`
	ps.group(topic, "g", r)
	send(t, ps.b, topic, "a", "b")
	ps.awaitConsumed(topic)
	ps.restart()
	for i, want := range []domain.Outcome{domain.OutcomeDelivered, domain.OutcomeFiltered} {
		h, err := ps.b.Message(t.Context(), topic, uint64(i+1))
		ps.check(err)
		if g := h.Groups[0]; g.Outcome != want || (g.Copy != nil) != (want == domain.OutcomeDelivered) {
			t.Errorf("message %d: got %+v, want %s", i+1, g, want)
		}
	}
}
