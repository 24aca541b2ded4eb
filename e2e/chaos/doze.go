package chaos

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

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

// doze has queues get their first messages about when they fall asleep, while a leader is killed. All of them
// have to come, in their order.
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
	n.insist(ctx, "GET", path+"/groups/"+made.Groups[0].ID+"/messages?time_wait=1", "", nil) // now it has a stream, which it may lose
	workload.Pause(ctx, idle)
	for i := range dozeMessages {
		body := fmt.Sprintf(`{"messages":[{"body":%d}]}`, i)
		if status := n.insist(ctx, "POST", path+"/messages", body, nil, "Idempotency-Key", history.NewNonce()); status/100 != 2 {
			n.ghosts = append(n.ghosts, fmt.Sprintf("queue %s refuses a message after %v: %d", queue.ID, idle, status))
		}
	}
	n.read(ctx, path+"/groups/"+made.Groups[0].ID, idle)
	n.lives++
	if status := n.insist(ctx, "DELETE", path, "", nil); status/100 != 2 && status != 404 {
		n.ghosts = append(n.ghosts, fmt.Sprintf("queue %s cannot be deleted: %d", queue.ID, status))
	}
	return n.cluster.leaders.woke(stream(queue.ID))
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
