package history

import (
	"fmt"
	"testing"
	"time"
)

// targets adds the queue "t", whose ordered target has 2 attempts and 2 requests in flight, and the queue "r", whose
// group "g" has a rate of 2 and 3 messages in flight. Both back off from 2 s to 10 s.
func (s *story) targets() {
	policy := Policy{MaxInFlight: 2, RetryMin: 2 * time.Second, RetryMax: 10 * time.Second}
	target := &Target{Group: "g", Ordered: true, MaxAttempts: 2, Timeout: 4 * time.Second, Policy: policy}
	policy.Rate, policy.MaxInFlight = 2, 3
	s.x.Clocks = time.Second
	s.x.Queues = append(s.x.Queues, Queue{Tenant: tenant, ID: "t", Target: target},
		Queue{Tenant: tenant, ID: "r", Groups: []Group{{ID: "g", Open: true, Policy: policy}}})
}

// sent calls targets, and sends the messages 1, 2 and so on with these keys. Message n gets the ID "idn".
func (s *story) sent(queue string, keys ...string) {
	s.targets()
	var numbers []int
	for i := range keys {
		numbers = append(numbers, i+1)
	}
	c := s.send(queue, 0, 1, numbers...)
	withKeys(c, keys...)
	for i := range c.Items {
		c.Items[i].ID = fmt.Sprint("id", i+1)
	}
}

// push is a request that takes half a second.
func (s *story) push(at float64, n, attempt, status int) *Call {
	it := s.known[n]
	it.ID, it.Handle = fmt.Sprint("id", n), fmt.Sprint("webhook", n)
	c := s.call(Push, "t", "g", at, at+.5, []Item{it})
	c.Attempt, c.Status, c.Result = attempt, status, ResultOf(status)
	return c
}

// pause is confirmed at from, and the call to resume begins at to.
func (s *story) pause(queue string, from, to float64) (resume *Call) {
	s.call(Pause, queue, "g", from-1, from, nil)
	return s.call(Resume, queue, "g", to, to+1, nil)
}

// timeOutTwice delivers a FIFO message a third time, after two timeouts. Node n1 serves the first delivery from 2 s to 3 s.
func (s *story) timeOutTwice(crashed string, at float64) {
	s.x.Crashes = []Window{{Name: crashed, Start: seconds(at), End: seconds(at + .1)}}
	s.send("f", 0, 1, 1)
	s.get("f", "g", 2, 3, 1)
	s.get("f", "g", 40, 41, 1)
	s.yes(s.get("f", "g", 80, 81, 1), 82, 83)
}

// badDeliveries continues bad.
var badDeliveries = []badStory{
	{"a timeout not counted after another node crashed", "K9", "after its last failure", func(s *story) { s.timeOutTwice("n2", 3.5) }},
	{"a timeout not counted after a later crash", "K9", "after its last failure", func(s *story) { s.timeOutTwice("n1", 5.5) }},
	{"a timeout not counted after an earlier crash", "K9", "after its last failure", func(s *story) { s.timeOutTwice("n1", 1.5) }},
	{"polled under another ID", "K2", "another ID", func(s *story) {
		s.sent("r", "a")
		s.get("r", "g", 2, 3, 1).Items[0].ID = "id2"
	}},
	{"pushed under another ID", "K18", "another ID", func(s *story) {
		s.sent("t", "a")
		s.push(2, 1, 1, 200).Items[0].ID = "id2"
	}},
	{"never pushed", "K18", "neither confirmed", func(s *story) {
		s.sent("t", "a")
		s.fault(0, 10)
	}},
	{"dropped after a failure", "K18", "neither confirmed", func(s *story) {
		s.sent("t", "a")
		s.push(2, 1, 1, 500)
	}},
	{"a pushed phantom", "K18", "never sent", func(s *story) {
		s.sent("t", "a")
		s.push(2, 1, 1, 200).Items[0].Body.Nonce = "unknown"
	}},
	{"another tenant's message pushed", "K18", "another tenant", func(s *story) {
		s.sent("t", "a")
		s.push(2, 1, 1, 200).Items[0].Body.Tenant = other
	}},
	{"pushed altered", "K18", "altered", func(s *story) {
		s.sent("t", "a")
		s.push(2, 1, 1, 200).Items[0].Digest = "other"
	}},
	{"a wrong signature", "K18", "invalid signature", func(s *story) {
		s.sent("t", "a")
		s.push(2, 1, 1, 200).Items[0].Corrupt = "invalid signature"
	}},
	{"a new Webhook-Id for a retry", "K18", "two deduplication IDs", func(s *story) {
		s.sent("t", "a")
		s.push(2, 1, 1, 500)
		s.push(5, 1, 2, 200).Items[0].Handle = "other"
	}},
	{"one Webhook-Id for two messages", "K18", "ID of another message", func(s *story) {
		s.sent("t", "a", "a")
		s.push(2, 1, 1, 200)
		s.push(5, 2, 1, 200).Items[0].Handle = "webhook1"
	}},
	{"repeated by a fault long after its confirmation", "K18", "repeated after", func(s *story) {
		s.sent("t", "a")
		s.push(2, 1, 1, 200)
		s.fault(10, 30)
		s.push(20, 1, 1, 200)
	}},
	{"confirmed and dead", "K18", "confirmed and a dead letter", func(s *story) {
		s.sent("t", "a")
		s.push(2, 1, 1, 500)
		s.push(5, 1, 2, 200)
		s.receive(PushDead, "t", "g", 8, 9, 1)
	}},
	{"dead after one request", "K18", "too early", func(s *story) {
		s.sent("t", "a")
		s.push(2, 1, 1, 500)
		s.receive(PushDead, "t", "g", 8, 9, 1)
	}},
	{"a key goes back during a fault", "K18", "out of order", func(s *story) {
		s.sent("t", "a", "a")
		s.fault(0, 10)
		s.push(2, 1, 1, 200)
		s.push(3, 2, 1, 200)
		s.push(4, 1, 1, 200)
	}},
	{"two requests of a key", "K18", "at once", func(s *story) {
		s.sent("t", "a", "a")
		s.push(2, 1, 1, 200)
		s.push(2.2, 2, 1, 200)
	}},
	{"three requests at once", "K19", "in flight", func(s *story) {
		s.sent("t", "a", "b", "c")
		for n := 1; n <= 3; n++ {
			s.push(2, n, 1, 200)
		}
	}},
	{"a backoff of a target that does not double", "K19", "backoff", func(s *story) {
		s.sent("t", "a")
		s.push(2, 1, 2, 500)
		s.push(5, 1, 3, 200)
	}},
	{"Retry-After ignored", "K19", "backoff", func(s *story) {
		s.sent("t", "a")
		s.push(2, 1, 1, 429).RetryAfter = 5 * time.Second
		s.push(5, 1, 2, 200)
	}},
	{"pushed while paused", "K19", "paused", func(s *story) {
		s.sent("t", "a")
		s.pause("t", 2, 14)
		s.push(12, 1, 1, 200)
	}},
	{"a second burst after a failover", "K19", "rate", func(s *story) {
		s.sent("r", "a", "b", "c", "d")
		s.fault(0, 10)
		s.yes(s.get("r", "g", 2, 2.1, 1, 2), 2.2, 2.3)
		s.get("r", "g", 2.6, 2.7, 3, 4)
	}},
	{"four leases at once", "K19", "in flight", func(s *story) {
		s.sent("r", "a", "b", "c", "d")
		s.fault(0, 10)
		s.get("r", "g", 2, 3, 1, 2)
		s.get("r", "g", 5, 6, 3, 4)
	}},
	{"a backoff of a group that does not double", "K19", "backoff", func(s *story) {
		s.sent("r", "a")
		s.ack(Ack, "g", s.get("r", "g", 2, 3, 1), 4, 5, "n")
		s.ack(Ack, "g", s.get("r", "g", 6, 7, 1), 8, 9, "n")
		s.get("r", "g", 10, 11.5, 1)
	}},
	{"polled while paused", "K19", "paused", func(s *story) {
		s.sent("r", "a")
		s.pause("r", 2, 6)
		s.get("r", "g", 3, 4, 1)
	}},
}

func TestAllowedDeliveriesPass(t *testing.T) {
	for name, build := range map[string]func(*story){
		"a timeout not counted after its node crashed": func(s *story) { s.timeOutTwice("n1", 3.5) },
		"repeated because of a fault": func(s *story) {
			s.sent("t", "a")
			s.push(2, 1, 1, 200)
			s.fault(3, 10)
			s.push(20, 1, 1, 200)
		},
		"repeated because of a handover": func(s *story) {
			s.sent("t", "a")
			s.x.Handovers = []Window{{Start: seconds(2), End: seconds(3)}}
			s.push(2, 1, 1, 200)
			s.push(20, 1, 1, 200)
		},
		"an abandoned request arrives late": func(s *story) {
			s.sent("t", "a", "a")
			s.push(10, 1, 2, 200)
			s.push(11, 2, 1, 200)
			s.push(30, 1, 1, 200).Age = 28 * time.Second
		},
		"dead after requests that never arrived": func(s *story) {
			s.sent("t", "a")
			s.fault(0, 10)
			s.receive(PushDead, "t", "g", 18, 19, 1)
		},
		"a failure that was not counted": func(s *story) {
			s.sent("t", "a")
			s.push(2, 1, 1, 503)
			s.push(3, 1, 1, 200)
		},
		"a fast clock shortens a backoff": func(s *story) {
			s.sent("t", "a")
			s.fault(0, 10)
			s.push(2, 1, 1, 500)
			s.push(3.2, 1, 2, 200)
		},
		"leased before the pause": func(s *story) {
			s.sent("t", "a")
			s.pause("t", 2, 14)
			s.push(4, 1, 1, 200)
		},
		"an abandoned resume arrives late": func(s *story) {
			s.sent("r", "a")
			s.pause("r", 2, 6).TimedOut = true
			s.pause("r", 20, 26)
			s.get("r", "g", 22, 23, 1)
		},
		"slow responses arrive together": func(s *story) {
			s.sent("r", "a", "b", "c")
			s.get("r", "g", 2, 5, 1, 2)
			s.get("r", "g", 4.9, 5, 3)
		},
		"leases that have timed out": func(s *story) {
			s.sent("r", "a", "b", "c", "d")
			s.get("r", "g", 2, 3, 1, 2)
			s.get("r", "g", 32, 33, 3, 4)
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newStory(t)
			build(s)
			if rep := Judge(s.run()); !rep.OK() {
				t.Errorf("violations:\n%v", rep)
			}
		})
	}
}

func TestCoverageCountsWhatWasJudged(t *testing.T) {
	s := newStory(t)
	s.sent("t", make([]string, 11)...)
	s.pause("t", 2, 3)
	s.push(4, 1, 1, 500)
	s.push(7, 1, 2, 500)
	s.receive(PushDead, "t", "g", 8, 9, 1)
	for n := 2; n <= 11; n++ {
		s.push(float64(10+n), n, 1, 200)
	}
	want := Coverage{Requests: 12, Rejected: 2, Pushed: 10, DeadLetters: 1, Backoffs: 1, Pauses: 1, Bulk: 11}
	if rep := Judge(s.run()); !rep.OK() || rep.Coverage != want {
		t.Errorf("want %v:\n%v", want, rep)
	}
}
