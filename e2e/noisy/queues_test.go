package noisy

import (
	"encoding/json"
	"fmt"
	"maps"
	"path"
	"slices"

	"dms/e2e"
	"dms/tenancy/base/testkit"
)

// How the noisy tenant creates, fills and drains queues.

func (n *tenant) createQueue(settings object) (url string) {
	n.Helper()
	var queue struct{ ID string }
	n.accepted(n.rest("POST", "/queues", settings), &queue)
	return "/queues/" + queue.ID
}

func (n *tenant) groupRequest(queue string, settings object) request {
	return n.rest("POST", queue+"/groups", object{"groups": []object{settings}})
}

func (n *tenant) createGroup(queue string, settings object) (url string) {
	n.Helper()
	var created struct{ Groups []struct{ ID string } }
	n.accepted(n.groupRequest(queue, settings), &created)
	return queue + "/groups/" + created.Groups[0].ID
}

func targetGroup(i int, target string) object {
	return object{"name": fmt.Sprint("t", i), "position": object{"to": "begin"}, "target": object{"queue_id": path.Base(target)}}
}

func (n *tenant) send(queue string, messages ...object) request {
	return n.rest("POST", queue+"/messages", object{"messages": messages})
}

func (n *tenant) sendBulk(queue string, messages ...object) request {
	return n.rest("POST", queue+"/bulk/messages", object{"messages": messages})
}

// fill stores messages in requests of about 1 MiB.
func (n *tenant) fill(queue string, count int, message func(int) object) {
	n.Helper()
	for batch := range slices.Chunk(times(count, message), min(1000, max(1, 1<<20/len(encode(message(count)))))) {
		n.accepted(n.sendBulk(queue, batch...))
	}
}

func ownKey(i int) object { return object{"body": i, "group_key": fmt.Sprint("k", i)} }

// receive returns the receipt handles of up to 100 messages.
func (n *tenant) receive(group string, ackWait int) []string {
	n.Helper()
	return handlesOf(n.accepted(n.rest("GET", fmt.Sprintf("%s/bulk/messages?time_wait=1&ack_wait=%d", group, ackWait), nil)))
}

func handlesOf(a e2e.Answer) (handles []string) {
	var got []struct{ Handler string }
	_ = json.Unmarshal(a.Body, &got) // an error response has no handles
	for _, d := range got {
		handles = append(handles, d.Handler)
	}
	return handles
}

// settle applies the same fields to each delivery.
func (n *tenant) settle(group string, handles []string, fields object) request {
	return n.rest("POST", group+"/ack", object{"independent": true, "message": times(len(handles), func(i int) object {
		entry := object{"handler": handles[i]}
		maps.Copy(entry, fields)
		return entry
	})})
}

// settleAll receives and settles a number of messages.
func (n *tenant) settleAll(group string, count int, fields object) {
	n.Helper()
	for count > 0 {
		if handles := n.receive(group, 600); len(handles) > 0 {
			n.accepted(n.settle(group, handles, fields))
			count -= len(handles)
		}
	}
}

// drain consumes every group of the project, and waits until targets have delivered their backlogs.
func (n *tenant) drain() {
	n.Helper()
	if n.beforeDrain != nil {
		n.beforeDrain()
	}
	check(n.T, testkit.Poll(n.ctx, func() (left error) {
		var list struct{ Queues []struct{ ID, Name string } }
		n.accepted(n.rest("GET", "/queues", nil), &list)
		for _, q := range list.Queues {
			if backlog := n.drainQueue("/queues/" + q.ID); backlog > 0 {
				left = fmt.Errorf("queue %s had a backlog of %d", q.Name, backlog)
			}
		}
		return left
	}))
	for _, after := range n.afterDrain {
		after()
	}
	n.accepted(n.send(n.queue, object{"body": "after the noise"}))
	n.settleAll(n.group, 1, object{"status": "success"})
}

// drainQueue consumes what is deliverable, and returns the backlog that it found at the start.
func (n *tenant) drainQueue(queue string) (backlog int) {
	n.Helper()
	var list struct {
		Groups []struct {
			ID      string
			Backlog int `json:"available_messages"`
			Target  *struct{}
		}
	}
	n.accepted(n.rest("GET", queue+"/groups", nil), &list)
	for _, g := range list.Groups {
		backlog += g.Backlog
		for group, left := queue+"/groups/"+g.ID, g.Backlog; g.Target == nil && left > 0; {
			handles := n.receive(group, 600)
			if len(handles) == 0 {
				break
			}
			n.accepted(n.settle(group, handles, object{"status": "success"}))
			left -= len(handles)
		}
	}
	return backlog
}

// expectStored checks after the drain that a queue has received at least so many messages. A restart may duplicate copies.
func (n *tenant) expectStored(queue string, want int) {
	n.afterDrain = append(n.afterDrain, func() {
		testkit.Wait(n.T, func() string {
			var q struct {
				Produced int `json:"produced_messages"`
			}
			if n.accepted(n.rest("GET", queue, nil), &q); q.Produced < want {
				return fmt.Sprintf("the target has %d of %d messages", q.Produced, want)
			}
			return ""
		})
	})
}
