package modeltest

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"time"

	"dms/mapping"
	"dms/mapping/domain"
	"dms/monitor/sample"
)

// One queue, two APIs: messages, settings, counts and metrics are the same, whichever API wrote them and whichever reads them.

// mismatch describes a difference, or returns "".
func mismatch[T comparable](what string, got, want T) string {
	if got == want {
		return ""
	}
	return fmt.Sprintf("%s is %+v, want %+v", what, got, want)
}

func (s *service) checkAll() {
	for _, q := range []*apiQueue{s.work, s.dlq} {
		s.checkCounts(q)
		s.checkSettings(q)
	}
	s.checkMetrics()
	s.checkJournal()
}

func (s *service) checkDelivery(c client, e *entry, d received) {
	problem := cmp.Or(mismatch("key", d.key, e.key), mismatch("attribute", d.attribute, e.name))
	if e.failures > 0 {
		problem = cmp.Or(problem, mismatch("first delivery", d.first, e.firstAt))
	}
	e.firstAt = d.first
	if !e.moved {
		problem = cmp.Or(problem, mismatch("id", d.id, e.id), mismatch("send timestamp", d.sent, min(max(d.sent, e.sentFrom), e.sentUntil)))
		e.sentFrom, e.sentUntil = d.sent, d.sent
		problem = cmp.Or(problem, mismatch("delivery count", d.count, e.failures+1))
	}
	if problem != "" {
		s.violated(agreement, "%v: delivery of %v: %s", c, e, problem)
	}
}

func (c client) attributes(q *apiQueue, names ...string) map[string]string {
	var out struct{ Attributes map[string]string }
	c.sqs("GetQueueAttributes", q, object{"AttributeNames": names}).decode(&out)
	return out.Attributes
}

type listedGroup struct {
	ID          domain.GroupID
	Available   int `json:"available_messages"`
	DeadLetters int `json:"available_deadletters"`
}

func (c client) listGroups(q *apiQueue) []listedGroup {
	var out struct{ Groups []listedGroup }
	c.rest(http.MethodGet, q.path()+"/groups?include_deadletter=true", nil).decode(&out)
	return out.Groups
}

func (s *service) checkCounts(q *apiQueue) {
	c := s.anyClient()
	s.operation("node %d: compare the counts of %s", c.node, q.name)
	var want []listedGroup
	for _, g := range q.groups {
		want = append(want, listedGroup{g.id, len(g.unsettled), len(g.deadLetters)})
	}
	inFlight := len(q.groups[0].inFlight())
	s.eventually(agreement, func() string {
		a := c.attributes(q, "All")
		count := func(name string, want int) string { return mismatch(q.name+": "+name, a[name], strconv.Itoa(want)) }
		return cmp.Or(
			mismatch(q.name+": groups", fmt.Sprintf("%+v", c.listGroups(q)[:len(want)]), fmt.Sprintf("%+v", want)),
			count("ApproximateNumberOfMessages", want[0].Available-inFlight),
			count("ApproximateNumberOfMessagesNotVisible", inFlight),
			count("ApproximateNumberOfMessagesDelayed", q.delayed),
		)
	})
	s.checkOutcomes(q)
}

// checkBacklog requires that browsing a group's backlog lists exactly its unsettled messages.
func (s *service) checkBacklog(g *apiGroup) {
	c := s.client(viaREST)
	s.operation("%v: browse the backlog of %v", c, g)
	var want []string
	for _, e := range g.unsettled {
		want = append(want, e.name)
	}
	slices.Sort(want)
	s.eventually(agreement, func() string {
		var got []string
		for cursor := ""; ; {
			var page struct {
				Messages []struct {
					Attributes struct{ Name string }
				}
				Next string
			}
			c.rest(http.MethodGet, g.q.path()+"/messages?source=backlog&group_id="+string(g.id)+cursor, nil).decode(&page)
			for _, m := range page.Messages {
				got = append(got, m.Attributes.Name)
			}
			if page.Next == "" {
				slices.Sort(got)
				return mismatch("the backlog of "+g.String(), fmt.Sprint(got), fmt.Sprint(want))
			}
			cursor = "&cursor=" + page.Next
		}
	})
}

// checkSettings waits until both APIs show the expected settings on all nodes.
func (s *service) checkSettings(q *apiQueue) {
	s.operation("compare the settings of %s", q.name)
	for node := range nodeCount {
		s.eventually(agreement, func() string { return client{s: s, node: node}.compareSettings(q) })
	}
}

func (c client) compareSettings(q *apiQueue) string {
	var rest struct {
		Minutes     int `json:"reservation"`
		MaxFailures int `json:"max_consume_count"`
		Created     int64
		Keep        domain.Keep
	}
	c.rest(http.MethodGet, q.path()+"?include_deadletter=true", nil).decode(&rest)
	a := c.attributes(q, "MessageRetentionPeriod", "VisibilityTimeout", "RedrivePolicy", "CreatedTimestamp")
	var policy struct{ MaxReceiveCount int }
	c.s.must(json.Unmarshal([]byte(cmp.Or(a["RedrivePolicy"], "{}")), &policy))
	return cmp.Or(
		mismatch("reservation", rest.Minutes, int(q.retention.Minutes())),
		mismatch("MessageRetentionPeriod", a["MessageRetentionPeriod"], seconds(q.retention)),
		mismatch("max_consume_count", rest.MaxFailures, q.maxFailures),
		mismatch("maxReceiveCount", policy.MaxReceiveCount, q.maxFailures),
		mismatch("VisibilityTimeout", a["VisibilityTimeout"], strconv.Itoa(q.visibility)),
		mismatch("CreatedTimestamp", a["CreatedTimestamp"], strconv.FormatInt(rest.Created/1000, 10)),
		mismatch("keep", rest.Keep, q.keep),
	)
}

func seconds(d time.Duration) string { return strconv.Itoa(int(d.Seconds())) }

// checkMetrics compares the two inputs of all group metrics: the traffic counters and the sampled gauges.
func (s *service) checkMetrics() {
	s.operation("compare the metrics")
	sampler := s.base.nodes[s.rng.IntN(nodeCount)]
	s.eventually(agreement, func() (problem string) {
		counts := make(map[domain.GroupID]sample.Counts)
		for _, c := range s.traffic.Counted(time.Now()) {
			counts[c.Group] = sample.Counts{Delivered: c.Delivered, Settled: c.Settled, Failed: c.Failed}
		}
		gauges := s.gauges(sampler)
		for _, g := range s.groups() {
			dead := len(g.deadLetters)
			if g == s.dlq.groups[0] && s.work.maxFailures > 0 {
				dead += len(g.unsettled)
			}
			problem = cmp.Or(problem,
				mismatch("the traffic of "+g.String(), counts[g.id], g.counts),
				mismatch("the available gauge of "+g.String(), int(gauges[g.id].Available), len(g.unsettled)),
				mismatch("the in-flight gauge of "+g.String(), int(gauges[g.id].Outstanding), len(g.inFlight())),
				mismatch("the dead-letter gauge of "+g.String(), int(gauges[g.id].DeadWaiting), dead),
				mismatch("the outcome totals of "+g.String(), gauges[g.id].Outcomes, domain.OutcomeTotals{Known: true, OutcomeCounts: g.ledger.total.counts()}),
			)
		}
		return problem
	})
}

func (s *service) gauges(sampler *mapping.Broker) map[domain.GroupID]domain.GroupStats {
	var streams []mapping.StreamStats
	for _, r := range s.streams() {
		streams = append(streams, mapping.StreamStats{
			Project: s.base.project.ID, Name: r.Stream, Led: true, Messages: r.Messages, Bytes: r.Bytes, First: r.First, Last: r.Last,
			FirstAt: time.Unix(0, r.FirstAt).UnixMilli(), LastAt: time.Unix(0, r.LastAt).UnixMilli(),
		})
	}
	for _, b := range s.base.nodes {
		streams = b.NotifyGroups(streams)
	}
	queues, err := sampler.Stats(s.t.Context(), s.base.project.ID, streams)
	s.must(err)
	gauges := make(map[domain.GroupID]domain.GroupStats)
	for _, q := range queues {
		for _, g := range q.Groups {
			gauges[g.ID] = g
		}
	}
	return gauges
}
