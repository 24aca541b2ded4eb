package modeltest

import (
	"fmt"
	"slices"
	"time"

	"dms/mapping/domain"
	"dms/monitor/sample"
)

// The state that the API model expects, and the order in which messages may be delivered.

type apiQueue struct {
	name, url string
	ref       domain.QueueRef
	fifo      bool
	groups    []*apiGroup // the SQS group is the first

	retention   time.Duration
	visibility  int // seconds
	maxFailures int // 0 disables dead letters
	keep        domain.Keep

	delayed  int
	lastSend *sendRequest // nil once its deduplication ids may be forgotten
}

func (q *apiQueue) path() string { return "/queues/" + string(q.ref.Queue) }

func (q *apiQueue) store(m *apiMessage) {
	for _, g := range q.groups {
		g.unsettled = append(g.unsettled, &entry{apiMessage: m})
		g.ledger.live.receive(1)
	}
}

type apiGroup struct {
	q           *apiQueue
	id          domain.GroupID
	sqs         bool
	unsettled   []*entry // redriven messages first, then in queue order
	deadLetters []*apiMessage
	counts      sample.Counts
	ledger      ledger
	// orphanedLease is set once a message was removed while in flight. Its lease may outlast the test.
	orphanedLease bool
}

// mayHoldLease reports whether the group may have a lease, which keeps its queue from hibernating.
func (g *apiGroup) mayHoldLease() bool { return g.orphanedLease || len(g.inFlight()) > 0 }

func (g *apiGroup) path() string { return g.q.path() + "/groups/" + string(g.id) }

func (g *apiGroup) String() string {
	if g.sqs {
		return g.q.name + "/sqs"
	}
	return g.q.name + "/rest"
}

// behaviour is what consumers do with a message.
type behaviour string

const (
	good   behaviour = "good"   // acknowledged
	poison behaviour = "poison" // failed on every delivery
	slow   behaviour = "slow"   // held for hours
)

type apiMessage struct {
	name, body, key string
	behaviour       behaviour
	id              string
	// The send timestamp lies between these, in Unix milliseconds. They are equal once a delivery has shown it.
	sentFrom, sentUntil int64
	moved               bool // dead-lettered at least once, so its id and timestamp may be new
}

func (m *apiMessage) String() string { return m.name + ":" + m.key }

// entry is a message that one group has not settled.
type entry struct {
	*apiMessage
	handle     string // set while in flight
	redriven   bool
	deliveries int
	failures   int
	exempt     int   // failures that do not count towards the dead-letter limit
	firstAt    int64 // timestamp of the first delivery

	waited, mayWait int // polls; see progress_test.go
}

func (e *entry) inFlight() bool { return e.handle != "" }

func (g *apiGroup) inFlight() []*entry {
	return slices.DeleteFunc(slices.Clone(g.unsettled), func(e *entry) bool { return !e.inFlight() })
}

func (g *apiGroup) settle(e *entry, o domain.Outcome) {
	g.settleAll(o, func(other *entry) bool { return other == e })
}

// lease records a delivery. batch holds the earlier deliveries of the same response.
func (g *apiGroup) lease(d received, batch []*entry) (*entry, error) {
	at := slices.IndexFunc(g.unsettled, func(e *entry) bool { return e.body == d.body && !e.inFlight() })
	if at < 0 {
		return nil, fmt.Errorf("%.20q is in flight, settled or was never sent", d.body)
	}
	e := g.unsettled[at]
	for i, o := range g.unsettled {
		if !g.q.fifo || o.key != e.key || slices.Contains(batch, o) {
			continue
		}
		if i < at {
			return nil, fmt.Errorf("%v overtakes %v", e, o)
		}
		if o.inFlight() && !g.sqs { // SQS redelivers a message while later ones of its batch are in flight
			return nil, fmt.Errorf("%v is delivered while %v is in flight", e, o)
		}
	}
	e.handle = d.handle
	return e, nil
}
