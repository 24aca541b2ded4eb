package modeltest

import (
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"time"

	"dms/deploy/engine"
	"dms/mapping"
	"dms/mapping/domain"
)

// Management operations of the API model.

func (s *service) groups() []*apiGroup { return slices.Concat(s.work.groups, s.dlq.groups) }

func (s *service) createQueue(name string, fifo bool) *apiQueue {
	if fifo {
		name += ".fifo"
	}
	q := &apiQueue{name: name, fifo: fifo, retention: 24 * time.Hour, visibility: 30, keep: domain.KeepUnread}
	s.declare(q)
	var err error
	q.ref, err = s.base.nodes[0].QueueNamed(s.t.Context(), s.base.project.ID, name, true)
	s.must(err)
	q.groups = []*apiGroup{{q: q, id: s.client(viaREST).listGroups(q)[0].ID, sqs: true}}
	return q
}

// declare calls CreateQueue with the expected settings, which must also succeed if the queue exists.
func (s *service) declare(q *apiQueue) {
	attributes := object{"MessageRetentionPeriod": seconds(q.retention), "VisibilityTimeout": strconv.Itoa(q.visibility)}
	if q.fifo {
		attributes["FifoQueue"] = "true"
	}
	if q.maxFailures > 0 {
		attributes["RedrivePolicy"] = fmt.Sprintf(`{ "maxReceiveCount": "%d", "deadLetterTargetArn": %q }`, q.maxFailures, s.arn(s.dlq))
	}
	c := s.client(viaSQS)
	s.operation("%v: create %s %v", c, q.name, attributes)
	var out struct{ QueueURL string }
	c.sqs("CreateQueue", nil, object{"QueueName": q.name, "Attributes": attributes}).decode(&out)
	q.url = out.QueueURL
}

// createWorkQueue creates a queue with the SQS group and one REST group.
func (s *service) createWorkQueue() {
	q := s.createQueue("work", s.dlq.fifo)
	var out struct{ Groups []listedGroup }
	s.client(viaREST).rest(http.MethodPost, q.path()+"/groups", object{"groups": []object{{"name": "rest"}}}).decode(&out)
	q.groups = append(q.groups, &apiGroup{q: q, id: out.Groups[0].ID})
	s.work = q
}

func (s *service) deleteQueue(q *apiQueue) {
	c := s.anyClient()
	s.operation("%v: delete %s", c, q.name)
	if c.via == viaSQS {
		c.sqs("DeleteQueue", q, object{}).ok()
	} else {
		c.rest(http.MethodDelete, q.path(), nil).ok()
	}
}

// recreate deletes a queue under waiting polls of both APIs, and creates one with the same name. The polls must end without a
// message.
func (s *service) recreate(q *apiQueue) {
	g := q.groups[0]
	s.fixConsumers(g)
	s.consumeGood(g, domain.MaxBatch)
	if slices.ContainsFunc(g.unsettled, func(e *entry) bool { return e.deliveries > 0 && !e.inFlight() }) {
		s.drainGroup(g) // SQS may redeliver a message while later ones of its key are in flight
	}
	clients := s.allClients()
	responses := make(chan func(), len(clients))
	var polls sync.WaitGroup
	defer polls.Wait()
	for _, c := range clients {
		polls.Go(func() {
			r := c.poll(g, 1, 2)
			responses <- func() {
				if !r.notFound() && len(c.deliveries(r)) > 0 {
					s.violated(safety, "%v: a poll of a deleted queue returned %v", c, r)
				}
			}
		})
	}
	s.eventually(progress, func() string {
		return mismatch("the number of polls", int(s.gauges(s.base.nodes[0])[g.id].Waiting)+len(responses), len(clients))
	})
	s.deleteQueue(q)
	if q == s.work {
		s.createWorkQueue()
	} else {
		s.dlq = s.createQueue("dlq", q.fifo)
	}
	for range clients {
		(<-responses)()
	}
}

// update changes a setting of the work queue through one of the APIs that have it, and waits until all nodes show it.
func (s *service) update(rest, attributes object) {
	c := s.anyClient()
	if rest == nil || attributes != nil && c.via == viaSQS {
		s.operation("node %d: SetQueueAttributes %v", c.node, attributes)
		c.sqs("SetQueueAttributes", s.work, object{"Attributes": attributes}).ok()
	} else {
		s.operation("node %d: PATCH %v", c.node, rest)
		c.rest(http.MethodPatch, s.work.path(), rest).ok()
	}
	s.checkSettings(s.work)
}

func (s *service) changeRetention() {
	hours := 24 + s.rng.IntN(100)
	s.work.retention = time.Duration(hours) * time.Hour
	s.update(object{"retention_hours": hours}, object{"MessageRetentionPeriod": seconds(s.work.retention)})
}

func (s *service) changeVisibility() {
	s.work.visibility = s.rng.IntN(1000)
	s.update(nil, object{"VisibilityTimeout": strconv.Itoa(s.work.visibility)})
}

func (s *service) setKeep(keep domain.Keep) {
	s.work.keep = keep
	if keep == domain.KeepRetained {
		keep = "retention"
	}
	s.update(object{"keep": keep}, nil)
}

// enableDeadLetters sets a redrive policy. Earlier failures count towards it only in the SQS group. Messages that are over the
// limit there would be dead-lettered in an unknown order, so they are consumed first.
func (s *service) enableDeadLetters(maxFailures int) {
	if g := s.work.groups[0]; slices.ContainsFunc(g.unsettled, func(e *entry) bool { return e.failures >= maxFailures }) {
		s.drainGroup(g)
	}
	s.work.maxFailures = maxFailures
	s.update(nil, object{"RedrivePolicy": fmt.Sprintf(`{"deadLetterTargetArn":%q,"maxReceiveCount":%d}`, s.arn(s.dlq), maxFailures)})
	for _, e := range s.work.groups[1].unsettled {
		e.exempt = e.failures
	}
}

func (s *service) disableDeadLetters() {
	s.work.maxFailures = 0
	s.update(object{"redrive_policy": "disable"}, object{"RedrivePolicy": ""})
}

// purge removes all messages of a queue, including those in flight and those redriven.
func (s *service) purge(q *apiQueue) {
	c := s.anyClient()
	s.operation("%v: purge %s", c, q.name)
	if c.via == viaSQS {
		c.sqs("PurgeQueue", q, object{}).ok()
	} else {
		for _, source := range []domain.Source{domain.InDelay, domain.InQueue} {
			c.rest(http.MethodPost, q.path()+"/purge", object{"source": source}).ok()
		}
	}
	q.delayed, q.lastSend = 0, nil
	for _, g := range q.groups {
		g.settleAll(domain.OutcomeSkipped, anyEntry)
	}
}

// purgeGroup removes the backlog or the dead letters of one group.
func (s *service) purgeGroup(g *apiGroup, source domain.Source) {
	c := s.client(viaREST)
	s.operation("%v: purge the %s of %v", c, source, g)
	c.rest(http.MethodPost, g.q.path()+"/purge", object{"source": source, "group_id": g.id}).ok()
	if source == domain.InDead {
		g.deadLetters = nil
	} else {
		g.settleAll(domain.OutcomeSkipped, anyEntry)
	}
}

// expire lets all messages of the work queue expire, calls whileEmpty, and restores a long retention. The short retention is
// below the minimum of both APIs, so it is set on the broker.
func (s *service) expire(whileEmpty func()) {
	q := s.work
	s.operation("expire the messages of %s", q.name)
	s.must(s.base.nodes[s.rng.IntN(nodeCount)].ChangeSQS(s.t.Context(), q.ref, func(have map[string]string) (domain.SQSChange, error) {
		return domain.SQSChange{Attributes: have, Retention: new(time.Second)}, nil
	}))
	q.retention, q.lastSend = time.Second, nil
	s.eventually(bounded, func() string {
		return mismatch("presence of expired messages", slices.ContainsFunc(s.replicas(q), func(r engine.Replica) bool { return r.Messages > 0 }), false)
	})
	for _, g := range q.groups {
		g.settleAll(domain.OutcomeExpired, isLive)
	}
	s.checkCounts(q)
	whileEmpty()
	s.changeRetention()
}

func (s *service) replicas(q *apiQueue) []engine.Replica {
	all, err := cluster.Replicas(s.base.project.ID)
	s.must(err)
	return slices.DeleteFunc(all, func(r engine.Replica) bool { return mapping.QueueOfStream(r.Stream) != q.ref.Queue })
}

// hibernate tries to hibernate a queue, and reports whether it did. Reading its attributes must not resume it. As no idle time
// is required here, a node's confirmation of a recent delivery may; then both steps are repeated.
func (s *service) hibernate(q *apiQueue) bool {
	b := s.base.nodes[s.rng.IntN(nodeCount)]
	try := func() bool {
		hibernated, err := b.Hibernate(s.t.Context(), q.ref, 0)
		s.must(err)
		return hibernated
	}
	hibernated := try()
	s.operation("hibernate %s -> %t", q.name, hibernated)
	s.restartProgress()
	if hibernated {
		s.eventually(bounded, func() string {
			if try() {
				s.checkCounts(q)
			}
			return mismatch("the number of replicas of a hibernating queue", len(s.replicas(q)), 0)
		})
	}
	return hibernated
}

// pollThroughHibernation hibernates the empty work queue under a waiting poll, and then sends a message, which must end that poll.
func (s *service) pollThroughHibernation() {
	const wait = 20 * time.Second
	g, polled := s.work.groups[0], make(chan response, 1)
	c, started := s.clientFor(g), time.Time{}
	s.expire(func() { // with a longer retention, the deduplication window would keep the queue active
		if len(g.unsettled) == 0 && !slices.ContainsFunc(s.work.groups, (*apiGroup).mayHoldLease) {
			started = time.Now()
			go func() { polled <- c.poll(g, 1, int(wait/time.Second)) }()
			s.eventually(bounded, func() string { return mismatch("hibernation under a poll", s.hibernate(s.work), true) })
		}
	})
	if started.IsZero() {
		return
	}
	s.send(s.message(good, "a", 0))
	early := time.Since(started) < wait/2
	got := c.deliveries(<-polled)
	if early && time.Since(started) >= wait {
		s.violated(progress, "%v: lost wake-up: a poll of %v waited until its end", c, g)
	}
	if len(got) > 0 {
		s.settleEach(c, g, s.checkBatch(c, g, 1, g.deliverable(), got))
	}
}

// redrive returns the dead letters of the REST group to that group.
func (s *service) redrive() {
	g, c := s.work.groups[1], s.client(viaREST)
	if len(g.deadLetters) == 0 {
		return
	}
	s.operation("%v: redrive %v", c, g.deadLetters)
	var job struct {
		ID, State string
		Moved     int
	}
	c.rest(http.MethodPost, g.q.path()+"/redrive", object{"group_id": g.id, "target": "group"}).decode(&job)
	s.eventually(progress, func() string {
		c.rest(http.MethodGet, "/jobs/"+job.ID, nil).decode(&job)
		return mismatch("the redrive", fmt.Sprint(job.State, " ", job.Moved), fmt.Sprint("done ", len(g.deadLetters)))
	})
	at := 0
	for at < len(g.unsettled) && g.unsettled[at].redriven {
		at++
	}
	for i, m := range g.deadLetters {
		g.unsettled = slices.Insert(g.unsettled, at+i, &entry{apiMessage: m, redriven: true})
	}
	g.ledger.redriven.receive(len(g.deadLetters))
	g.deadLetters = nil
}

// moveBack runs an SQS move task from the dead-letter queue to the work queue. All groups receive the moved messages, so the
// REST group first discards any that it still has: the model identifies a message by its body.
func (s *service) moveBack() {
	from, other, c := s.dlq.groups[0], s.work.groups[1], s.client(viaSQS)
	if len(from.unsettled) == 0 || s.work.maxFailures == 0 {
		return
	}
	s.drainGroup(other)
	s.purgeGroup(other, domain.InDead)
	s.operation("%v: move %v back", c, from.unsettled)
	c.sqs("StartMessageMoveTask", nil, object{"SourceArn": s.arn(s.dlq)}).ok()
	type task struct {
		Status string
		Moved  int `json:"ApproximateNumberOfMessagesMoved"`
	}
	s.eventually(progress, func() string {
		var out struct{ Results [1]task }
		c.sqs("ListMessageMoveTasks", nil, object{"SourceArn": s.arn(s.dlq)}).decode(&out)
		return mismatch("the move task", out.Results[0], task{"COMPLETED", len(from.unsettled)})
	})
	for _, e := range from.unsettled {
		s.work.store(e.apiMessage)
	}
	from.counts.Settled += uint64(len(from.unsettled))
	from.settleAll(domain.OutcomeAcknowledged, anyEntry)
}

// restartNode shuts a node down gracefully and starts it again.
func (s *service) restartNode(i int) {
	s.operation("restart node %d", i)
	s.stopNode(i)
	s.startNode(i)
	s.restartProgress()
}

func (s *service) restartNodes() {
	for i := range nodeCount {
		s.restartNode(i)
	}
}
