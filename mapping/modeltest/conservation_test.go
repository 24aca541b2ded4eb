package modeltest

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"

	"dms/mapping/domain"
)

// Conservation: every message since a group's start or last seek is in its backlog or has exactly one outcome. Redriven messages are
// counted apart.

// account is what the REST API reports, and what the model expects.
type account struct {
	Messages, Backlog                                            int64
	Acknowledged, Filtered, Discarded, Skipped, Expired, Unknown int64
	DeadLettered                                                 int64 `json:"dead_lettered"`
	Complete                                                     bool
}

func (a account) counts() domain.OutcomeCounts {
	return domain.OutcomeCounts{
		Acknowledged: a.Acknowledged, DeadLettered: a.DeadLettered, Filtered: a.Filtered, Discarded: a.Discarded, Skipped: a.Skipped,
		Expired: a.Expired, Unknown: a.Unknown,
	}
}

func (a *account) receive(n int) { a.Messages, a.Backlog = a.Messages+int64(n), a.Backlog+int64(n) }

// settle moves messages from the backlog to an outcome.
func (a *account) settle(n int, o domain.Outcome) {
	*map[domain.Outcome]*int64{
		domain.OutcomeAcknowledged: &a.Acknowledged, domain.OutcomeDeadLettered: &a.DeadLettered, domain.OutcomeFiltered: &a.Filtered,
		domain.OutcomeDiscarded: &a.Discarded, domain.OutcomeSkipped: &a.Skipped, domain.OutcomeExpired: &a.Expired,
	}[o] += int64(n)
	a.Backlog -= int64(n)
}

// ledger has a group's expected accounts.
type ledger struct {
	live, redriven account
	total          account // of both, and not reset by a seek
}

func (l *ledger) of(redriven bool) *account {
	if redriven {
		return &l.redriven
	}
	return &l.live
}

func (l *ledger) settle(n int, redriven bool, o domain.Outcome) {
	l.of(redriven).settle(n, o)
	l.total.settle(n, o)
}

// settleAll gives an outcome to the group's unsettled messages that match.
func (g *apiGroup) settleAll(o domain.Outcome, matches func(*entry) bool) {
	g.unsettled = slices.DeleteFunc(g.unsettled, func(e *entry) bool {
		if !matches(e) {
			return false
		}
		g.ledger.settle(1, e.redriven, o)
		g.orphanedLease = g.orphanedLease || e.inFlight() && o != domain.OutcomeAcknowledged && o != domain.OutcomeDeadLettered
		return true
	})
}

func anyEntry(*entry) bool { return true }

func isLive(e *entry) bool { return !e.redriven }

// compareOutcomes returns the first difference between the reported accounts of a queue's groups and the expected ones.
func (c client) compareOutcomes(queue domain.QueueID, want map[domain.GroupID]*ledger) (problem string) {
	var out struct {
		Groups []struct {
			ID       domain.GroupID
			Name     string
			Outcomes struct {
				account
				Redriven account
			}
		}
	}
	c.rest(http.MethodGet, "/queues/"+string(queue)+"/groups?include_messages_num=false&include_outcomes=true", nil).decode(&out)
	for _, g := range out.Groups {
		if l := want[g.ID]; l != nil {
			l.live.Complete, l.redriven.Complete = true, true
			problem = cmp.Or(problem,
				mismatch("the account of "+g.Name, g.Outcomes.account, l.live),
				mismatch("the account of the redriven messages of "+g.Name, g.Outcomes.Redriven, l.redriven))
		}
	}
	return problem
}

func (s *service) checkOutcomes(q *apiQueue) {
	c, want := s.client(viaREST), make(map[domain.GroupID]*ledger)
	for _, g := range q.groups {
		want[g.id] = &g.ledger
	}
	s.eventually(conservation, func() string { return c.compareOutcomes(q.ref.Queue, want) })
}

// skip removes one message of a group's backlog, whether it is waiting, in flight or redriven.
func (s *service) skip(g *apiGroup) {
	if len(g.unsettled) == 0 {
		return
	}
	e, b := g.unsettled[s.rng.IntN(len(g.unsettled))], s.base.nodes[s.rng.IntN(nodeCount)]
	s.operation("skip %v in %v", e, g)
	var seq uint64
	s.eventually(agreement, func() string {
		for p := (domain.Peek{Source: domain.InBacklog, Group: g.id, Limit: domain.MaxPeek}); seq == 0; {
			page, err := b.Peek(s.t.Context(), g.q.ref, p)
			s.must(err)
			for _, m := range page.Messages {
				var payload struct{ Body string }
				if s.must(json.Unmarshal(m.Payload, &payload)); payload.Body == e.body {
					seq = m.Sequence
				}
			}
			if p.Cursor = page.Next; p.Cursor == "" {
				break
			}
		}
		return mismatch(fmt.Sprintf("the presence of %v in the backlog", e), seq > 0, true)
	})
	s.must(b.SkipMessage(s.t.Context(), domain.GroupRef{QueueRef: g.q.ref, Group: g.id}, seq))
	g.settle(e, domain.OutcomeSkipped)
	s.restartProgress()
}

// seekToEnd restarts a group's counts. Its redriven messages stay.
func (s *service) seekToEnd(g *apiGroup) {
	s.operation("seek %v to the end", g)
	_, err := s.base.nodes[s.rng.IntN(nodeCount)].MoveGroup(s.t.Context(), domain.GroupRef{QueueRef: g.q.ref, Group: g.id}, domain.Position{To: domain.AtEnd}, false)
	s.must(err)
	g.settleAll(domain.OutcomeSkipped, isLive)
	g.ledger.live = account{}
}

// fates is the number of cases in visit.
const fates = 5

// visit adds a group for a few messages, which it filters out or never reads.
func (s *service) visit(fate int) {
	q, c, batch := s.work, s.client(viaREST), s.randomMessages(1+s.rng.IntN(3))
	s.operation("%v: add a group with fate %d", c, fate)
	group := domain.NewGroup{Name: s.unique("visitor"), Position: &domain.Position{To: domain.AtEnd}}
	if fate == 0 {
		group.Routing.Filter = "has(attributes.other)"
	}
	created, err := s.base.nodes[c.node].CreateGroupsAt(s.t.Context(), q.ref, []domain.NewGroup{group})
	s.must(err)
	g := &apiGroup{q: q, id: created[0].Ref.Group}
	check := func(before func()) {
		s.eventually(conservation, func() string {
			before()
			return c.compareOutcomes(q.ref.Queue, map[domain.GroupID]*ledger{g.id: &g.ledger})
		})
	}
	s.send(batch...)
	g.ledger.live.receive(len(batch))
	check(func() {})
	outcome, poll := domain.OutcomeSkipped, func() {}
	switch fate {
	case 0, 1:
		req := domain.Receive{Kind: domain.Live, Max: 1, AckWait: domain.MaxHold, MessageTags: [][]string{nil, {"other"}}[fate]}
		outcome, poll = domain.OutcomeFiltered, func() {
			got, err := s.base.nodes[c.node].Receive(s.t.Context(), created[0].Ref, req)
			if s.must(err); len(got.Deliveries) > 0 {
				s.violated(safety, "a group received a message that it filters out")
			}
		}
	case 2:
		s.purge(q)
	case 3:
		s.purgeGroup(g, domain.InBacklog)
	default:
		outcome = domain.OutcomeExpired
		s.expire(func() { s.hibernate(q) })
	}
	g.ledger.settle(len(batch), false, outcome)
	if check(poll); s.oneIn(2) {
		s.restartNodes()
		check(func() {})
	}
	s.must(s.base.nodes[c.node].DeleteGroup(s.t.Context(), created[0].Ref))
}
