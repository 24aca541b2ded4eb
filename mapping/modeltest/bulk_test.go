package modeltest

import (
	"net/http"
	"slices"
	"strings"

	"dms/mapping/domain"
)

// messagesPath selects the REST call for a batch size.
func messagesPath(n int) string {
	if n > domain.MaxBatch {
		return "/bulk/messages"
	}
	return "/messages"
}

// exceedBulkLimits makes requests that must be rejected without any effect.
func (s *service) exceedBulkLimits() {
	c := s.client(viaREST)
	s.operation("%v: exceed the bulk limits", c)
	send := func(small, large, size int) response {
		messages := slices.Concat(
			slices.Repeat([]object{{"body": "x", "group_key": "a"}}, small),
			slices.Repeat([]object{{"body": strings.Repeat("x", size), "group_key": "a"}}, large))
		return c.rest(http.MethodPost, s.work.path()+"/bulk/messages", object{"messages": messages})
	}
	for want, r := range map[string]response{
		"1 to 1000 elements":        send(domain.MaxBulkSend+1, 0, 0),
		"limit of 524288":           send(20, 1, domain.MaxMessageSize),
		"at most 2097152 bytes":     send(20, 8, domain.MaxBulkBytes/8),
		"max_msgs must be 1 to 100": c.poll(s.work.groups[1], domain.MaxBulkReceive+1, 1),
	} {
		if r.status != http.StatusBadRequest || !strings.Contains(string(r.body), want) {
			s.violated(safety, "%v, want 400 with %q", r, want)
		}
	}
	s.checkCounts(s.work)
}

// bulkCalls holds full batches of one key across a change of coordinator, and fails a message in the middle of a batch.
func bulkCalls(s *service) {
	batch := make([]*apiMessage, 3*domain.MaxBulkReceive)
	for i := range batch {
		batch[i] = s.message(good, "a", 0)
	}
	batch[40].behaviour = poison
	s.sendVia(viaREST, batch...)
	s.resend()
	s.exceedBulkLimits()
	for _, g := range s.work.groups {
		held := s.receive(g, domain.MaxBulkReceive)
		if len(held) <= domain.MaxBatch {
			s.violated(progress, "%v: a bulk poll returned only %v", g, held)
		}
		for node := range nodeCount {
			s.restartNode(node)
		}
		s.settleUpToFailure(s.client(viaREST), g, held)
	}
	for _, g := range s.work.groups {
		s.fixConsumers(g)
		s.consumeGood(g, domain.MaxBulkReceive)
	}
	s.resend()
}
