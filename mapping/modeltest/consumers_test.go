package modeltest

import (
	"fmt"
	"net/http"
	"slices"
	"time"

	"dms/mapping/domain"
)

const leaseSeconds = 6 * 60 * 60

// received is a delivery through either API. Timestamps are Unix milliseconds.
type received struct {
	id, body, key, attribute, handle string
	sent, first                      int64
	count                            int
}

// poll requests messages. A wait of 0 seconds is a short poll, which only SQS has.
func (c client) poll(g *apiGroup, limit, wait int) response {
	if c.via == viaSQS {
		return c.sqs("ReceiveMessage", g.q, object{
			"MaxNumberOfMessages": limit, "WaitTimeSeconds": wait, "VisibilityTimeout": leaseSeconds,
			"MessageSystemAttributeNames": []string{"All"}, "MessageAttributeNames": []string{"All"},
		})
	}
	query := fmt.Sprintf("?include=meta&max_msgs=%d&time_wait=%d&ack_wait=%d", limit, max(wait, 1), leaseSeconds)
	return c.rest(http.MethodGet, g.path()+messagesPath(limit)+query, nil)
}

func (c client) deliveries(r response) []received {
	if c.via == viaSQS {
		return r.sqsDeliveries()
	}
	return r.restDeliveries()
}

func (r response) sqsDeliveries() (all []received) {
	var out struct {
		Messages []struct {
			MessageID, Body, MD5OfBody, ReceiptHandle string
			MessageAttributes                         struct{ Name struct{ StringValue string } }
			Attributes                                struct {
				Key   string `json:"MessageGroupId"`
				Sent  int64  `json:"SentTimestamp,string"`
				First int64  `json:"ApproximateFirstReceiveTimestamp,string"`
				Count int    `json:"ApproximateReceiveCount,string"`
			}
		}
	}
	r.decode(&out)
	for _, m := range out.Messages {
		if m.MD5OfBody != checksum(m.Body) {
			r.s.violated(agreement, "wrong checksum of %.20q", m.Body)
		}
		a := m.Attributes
		all = append(all, received{m.MessageID, m.Body, a.Key, m.MessageAttributes.Name.StringValue, m.ReceiptHandle, a.Sent, a.First, a.Count})
	}
	return all
}

func (r response) restDeliveries() (all []received) {
	var out []struct {
		Handler string
		Message struct {
			Body       string
			Key        string `json:"group_key"`
			Attributes struct{ Name string }
		}
		Meta struct {
			ID    string
			Sent  time.Time
			First time.Time `json:"first_delivered"`
			Count int       `json:"delivery_count"`
		}
	}
	r.decode(&out)
	for _, d := range out {
		m, meta := d.Message, d.Meta
		all = append(all, received{meta.ID, m.Body, m.Key, m.Attributes.Name, d.Handler, meta.Sent.UnixMilli(), meta.First.UnixMilli(), meta.Count})
	}
	return all
}

// receive polls once if nothing is deliverable, and otherwise until it gets a batch.
func (s *service) receive(g *apiGroup, limit int) []*entry {
	c, wait, deliverable := s.clientFor(g), s.rng.IntN(2), g.deliverable()
	if limit > domain.MaxBatch {
		c.via = viaREST
	}
	if len(deliverable) == 0 && g.sqs {
		c.via, wait, limit = viaSQS, 0, min(limit, domain.MaxBatch)
	}
	var got []received
	s.eventually(progress, func() string {
		if got = c.deliveries(c.poll(g, limit, wait)); len(got) == 0 && len(deliverable) > 0 {
			return fmt.Sprintf("%v: polls of %v (wait %d) are empty although %v are deliverable", c, g, wait, deliverable)
		}
		return ""
	})
	return s.checkBatch(c, g, limit, deliverable, got)
}

// checkBatch checks the result of a poll against the messages that were deliverable, and records its leases.
func (s *service) checkBatch(c client, g *apiGroup, limit int, deliverable []*entry, got []received) (batch []*entry) {
	if len(got) > limit {
		s.violated(safety, "%v: %d messages in a batch of at most %d", g, len(got), limit)
	}
	for _, d := range got {
		e, err := g.lease(d, batch)
		if err != nil {
			s.violated(safety, "%v: receive from %v: %v", c, g, err)
		}
		s.checkDelivery(c, e, d)
		batch = append(batch, e)
	}
	s.operation("%v: receive %d from %v -> %v", c, limit, g, batch)
	s.checkProgress(g, deliverable, batch)
	for _, e := range batch {
		e.deliveries++
	}
	g.counts.Delivered += uint64(len(batch))
	return batch
}

// consume receives a batch and treats each message as its behaviour says. The two steps may use different APIs.
func (s *service) consume(g *apiGroup, limit int) {
	batch := s.receive(g, limit)
	finished := slices.DeleteFunc(slices.Clone(batch), func(e *entry) bool { return e.behaviour == slow })
	c := s.clientFor(g)
	switch {
	case len(finished) == 0:
	case c.via == viaREST && len(finished) == len(batch) && s.oneIn(2):
		s.settleUpToFailure(c, g, batch)
	default:
		s.settleEach(c, g, finished)
	}
}

func (e *entry) fails() bool { return e.behaviour == poison }

// ack sends a REST acknowledgement and requires a number of successful entries.
func (c client) ack(g *apiGroup, batch []*entry, fails func(*entry) bool, independent bool, want int) {
	var entries []object
	for _, e := range batch {
		status := "success"
		if fails(e) {
			status = "fail"
		}
		entries = append(entries, object{"handler": e.handle, "status": status})
	}
	var out struct{ Success int }
	r := c.rest(http.MethodPost, g.path()+"/ack", object{"message": entries, "independent": independent})
	r.decode(&out)
	r.requireAll(out.Success, want)
}

// settleUpToFailure uses the default REST acknowledgement, which requeues everything behind the first failure.
func (s *service) settleUpToFailure(c client, g *apiGroup, batch []*entry) {
	s.operation("%v: settle %v up to the first failure", c, batch)
	n := slices.IndexFunc(batch, (*entry).fails)
	if n < 0 {
		n = len(batch)
	}
	c.ack(g, batch, func(e *entry) bool { return slices.Index(batch, e) == n }, false, n)
	for _, e := range batch {
		e.handle = ""
	}
	s.recordOutcomes(g, batch[:min(n+1, len(batch))])
}

func (s *service) settleEach(c client, g *apiGroup, batch []*entry) {
	s.operation("%v: settle each of %v", c, batch)
	if c.via == viaREST {
		c.ack(g, batch, (*entry).fails, true, len(batch))
		s.recordOutcomes(g, batch)
		return
	}
	var deletes, failures []object
	for _, e := range batch {
		if e.fails() {
			failures = append(failures, object{"Id": e.name, "ReceiptHandle": e.handle, "VisibilityTimeout": 0})
		} else {
			deletes = append(deletes, object{"Id": e.name, "ReceiptHandle": e.handle})
		}
	}
	c.sqsBatch("DeleteMessageBatch", g.q, deletes)
	c.sqsBatch("ChangeMessageVisibilityBatch", g.q, failures)
	s.recordOutcomes(g, batch)
}

func (c client) sqsBatch(action string, q *apiQueue, entries []object) {
	for batch := range slices.Chunk(entries, domain.MaxBatch) {
		var out struct{ Successful []struct{} }
		r := c.sqs(action, q, object{"Entries": batch})
		r.decode(&out)
		r.requireAll(len(out.Successful), len(batch))
	}
}

// recordOutcomes updates the expected state after an acknowledgement, and waits for the dead letters that it causes.
func (s *service) recordOutcomes(g *apiGroup, batch []*entry) {
	deadLettered := false
	for _, e := range batch {
		e.handle = ""
		if !e.fails() {
			g.counts.Settled++
			g.settle(e, domain.OutcomeAcknowledged)
			continue
		}
		g.counts.Failed++
		s.failures++
		if e.failures++; g.q.maxFailures == 0 || e.failures-e.exempt < g.q.maxFailures {
			continue
		}
		deadLettered = true
		g.settle(e, domain.OutcomeDeadLettered)
		letter := *e.apiMessage
		letter.moved = true
		if g.sqs {
			s.dlq.store(&letter)
		} else {
			g.deadLetters = append(g.deadLetters, &letter)
		}
	}
	if deadLettered {
		s.checkCounts(s.work)
		s.checkCounts(s.dlq)
	}
}

// finishHeld acknowledges the messages that consumers of the group hold.
func (s *service) finishHeld(g *apiGroup) {
	for batch := range slices.Chunk(g.inFlight(), domain.MaxBatch) {
		s.settleEach(s.clientFor(g), g, batch)
	}
}

// fixConsumers makes the group's unsettled messages succeed from now on.
func (s *service) fixConsumers(g *apiGroup) {
	s.base.note("messages of %v succeed from now on", g)
	for _, e := range g.unsettled {
		e.behaviour = good
	}
}

// consumeGood consumes until only failing messages are deliverable.
func (s *service) consumeGood(g *apiGroup, limit int) {
	for slices.ContainsFunc(g.deliverable(), func(e *entry) bool { return !e.fails() }) {
		s.consume(g, limit)
	}
}

func (s *service) drainGroup(g *apiGroup) {
	s.fixConsumers(g)
	s.finishHeld(g)
	s.consumeGood(g, domain.MaxBatch)
}

// drain ends every sequence: all remaining messages must arrive, and then nothing.
func (s *service) drain() {
	s.checkAll()
	for _, g := range s.groups() {
		s.drainGroup(g)
		if g.sqs {
			s.receive(g, 1)
		}
	}
	s.checkAll()
}
