package chaos

import (
	"context"
	"encoding/json"
	"fmt"
	"sync/atomic"
	"time"

	"dms/e2e"
	"dms/e2e/history"
	"dms/e2e/workload"
)

const (
	// sleepAfter is when the nodes let queues sleep that nobody uses.
	sleepAfter = 3 * time.Second

	dozers       = 24
	dozeFor      = 20 * time.Second
	dozeMessages = 3 // sent to each queue, one after the other
	leaseFor     = 15 * time.Second
)

// doze has queues get their first messages about when they hibernate under a waiting poll, while a leader is killed.
// The poll must get the first message, and all must arrive in order.
func doze(ctx context.Context, f *field) error {
	var slept atomic.Int64
	lives, err := f.liveAndKill(ctx, "doze", dozers, dozeFor, func(n *namesake) {
		random := f.world.Random(fmt.Sprint(n.name, "-", n.lives))
		if n.doze(ctx, sleepAfter+time.Duration(random.Int64N(int64(4*sleepAfter)))) {
			slept.Add(1)
		}
	})
	f.note("%d of %d queues had slept when they were used", slept.Load(), lives)
	if slept.Load() == 0 {
		f.complain("no queue has slept")
	}
	return err
}

// doze makes a queue that is used, and some time later gets its first message. It reports whether it had slept.
func (n *namesake) doze(ctx context.Context, idle time.Duration) (slept bool) {
	var queue struct{ ID string }
	n.insist(ctx, "POST", "/queues", fmt.Sprintf(`{"name":%q,"queue_mode":"FIFO","keep":"until_consumed"}`, n.name), &queue)
	if queue.ID == "" {
		queue.ID = n.find(ctx) // an attempt without an answer had made it
	}
	path := "/queues/" + queue.ID
	var made struct{ Groups []struct{ ID string } }
	n.insist(ctx, "POST", path+"/groups", `{"groups":[{"name":"g"}]}`, &made)
	if len(made.Groups) == 0 {
		n.insist(ctx, "GET", path+"/groups", "", &made)
	}
	if len(made.Groups) != 1 {
		n.ghosts = append(n.ghosts, fmt.Sprintf("queue %q of the name %s has %d groups", queue.ID, n.name, len(made.Groups)))
		workload.Pause(ctx, time.Second)
		return false
	}
	group := path + "/groups/" + made.Groups[0].ID
	n.insist(ctx, "POST", group+"/position", `{"to":"begin"}`, nil) // now it has a stream, which it may lose
	polling, cancel := context.WithCancel(ctx)
	defer cancel()
	woken, firstNode := make(chan string, 1), n.calls
	go func() { woken <- n.awaitMessage(polling, group, firstNode) }()
	workload.Pause(ctx, idle)
	for i := range dozeMessages {
		body := fmt.Sprintf(`{"messages":[{"body":%d}]}`, i)
		if status := n.insist(ctx, "POST", path+"/messages", body, nil, "Idempotency-Key", history.NewNonce()); status/100 != 2 {
			n.ghosts = append(n.ghosts, fmt.Sprintf("queue %s refuses a message after %v: %d", queue.ID, idle, status))
		}
	}
	select {
	case handle := <-woken:
		n.insist(ctx, "POST", group+"/ack", fmt.Sprintf(`{"message":[{"handler":%q,"status":"fail"}]}`, handle), nil)
	case <-time.After(leaseFor + settle): // the first lease may have gone to a killed node
		n.ghosts = append(n.ghosts, fmt.Sprintf("%s: %s", group, lostWakeUp))
		cancel()
	}
	n.read(ctx, group, idle)
	n.lives++
	if status := n.insist(ctx, "DELETE", path, "", nil); status/100 != 2 && status != 404 {
		n.ghosts = append(n.ghosts, fmt.Sprintf("queue %s cannot be deleted: %d", queue.ID, status))
	}
	return n.cluster.leaders.woke(stream(queue.ID))
}

const lostWakeUp = "a waiting poll did not get the first message"

// awaitMessage keeps a long poll open until it gets a message, and returns the receipt handle. After an error it uses the next node.
func (n *namesake) awaitMessage(ctx context.Context, group string, node int) (handle string) {
	path := fmt.Sprintf("/v2/%s%s/messages?time_wait=60&ack_wait=%d&max_msgs=1", n.project, group, leaseFor/time.Second)
	for ; ctx.Err() == nil; node++ {
		var got []struct{ Handler string }
		a, err := e2e.NewClient(n.cluster.nodes[node%size].url(), n.token, probes).Do(ctx, "GET", path, "")
		if err == nil && json.Unmarshal(a.Body, &got) == nil && len(got) > 0 {
			return got[0].Handler
		}
		workload.Pause(ctx, 200*time.Millisecond)
	}
	return ""
}

// read takes all messages of a group. Each comes until it is acknowledged, and the next one only then.
func (n *namesake) read(ctx context.Context, group string, idle time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	settled := 0
	var unsure time.Time // when the next one was acknowledged without a good answer
	for settled < dozeMessages {
		var got []struct {
			Handler string
			Message struct{ Body int }
		}
		n.insist(ctx, "GET", group+fmt.Sprintf("/messages?time_wait=3&ack_wait=%d&max_msgs=1", leaseFor/time.Second), "", &got)
		if settled == dozeMessages-1 && !unsure.IsZero() && len(got) == 0 && time.Since(unsure) > leaseFor+settle {
			return // it was settled
		}
		if ctx.Err() != nil {
			n.ghosts = append(n.ghosts, fmt.Sprintf("%s: of %d messages that were sent after %v, %d have come", group, dozeMessages, idle, settled))
			return
		}
		for _, one := range got {
			if !unsure.IsZero() && one.Message.Body == settled+1 {
				settled++
			}
			if one.Message.Body != settled {
				n.ghosts = append(n.ghosts, fmt.Sprintf("%s: message %d comes when it is the turn of %d", group, one.Message.Body, settled))
			}
			if status := n.insist(ctx, "POST", group+"/ack", fmt.Sprintf(`{"message":[{"handler":%q,"status":"success"}]}`, one.Handler), nil); status/100 == 2 {
				settled, unsure = settled+1, time.Time{}
			} else {
				unsure = time.Now()
			}
		}
	}
}
