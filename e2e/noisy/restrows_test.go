package noisy

import (
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"path"
	"strings"

	"dms/e2e"
)

// limitRow is the row for one entry of limits.md.
func limitRow(name, limit string, noise func(*tenant)) row {
	return row{name: name, limits: []string{limit}, noise: noise}
}

func (r row) inCI() row { r.quick = true; return r }

func (r row) restarting() row { r.restart = true; return r }

func (r row) withQuota(quota object) row { r.quota = quota; return r }

func plain(i int) object { return object{"body": i} }

func messageRows() []row {
	const section = "Messages (REST): "
	return []row{
		limitRow("messages per send", section+"Messages per send", func(n *tenant) {
			n.limit(10, func(k int) request { return n.send(n.queue, times(k, plain)...) })
			n.limit(1000, func(k int) request { return n.sendBulk(n.queue, times(k, plain)...) })
		}),
		limitRow("size of a send", section+"Size of a send", func(n *tenant) {
			n.limit(511, func(kib int) request { return n.send(n.queue, object{"body": letters(kib << 10)}) })
			n.limit(7, func(k int) request {
				return n.sendBulk(n.queue, times(k, func(int) object { return object{"body": letters(256 << 10)} })...)
			})
		}),
		limitRow("size of an import", section+"Size of an [import](../guide/rest-api.md#bulk-calls)", func(n *tenant) {
			n.limit(2107, func(kib int) request {
				return n.rest("POST", n.queue+"/bulk/import", object{"messages": []object{{"body": letters(kib << 10)}}})
			})
		}),
		limitRow("lines", section+"A request with [lines](../guide/log-shippers.md)", func(n *tenant) {
			compressed := func(text string) request {
				var body strings.Builder
				w := gzip.NewWriter(&body)
				_, err := io.WriteString(w, text)
				check(n.T, errors.Join(err, w.Close()))
				return n.rest("POST", n.queue+"/bulk/lines", body.String(), "Content-Type", "text/plain", "Content-Encoding", "gzip")
			}
			n.accepted(compressed(strings.Repeat("a\n", 20_000)))
			n.rejected(compressed(strings.Repeat("a\n", 500_001)))
			n.limit(16<<20, func(k int) request { return compressed(letters(1<<20) + strings.Repeat("\n", k-1<<20)) })
			n.rejected(compressed(letters(256 << 20)))
		}),
		limitRow("size of a token exchange", "SQS: `AssumeRoleWithWebIdentity` request", func(n *tenant) {
			for _, kib := range []int{17, 65} {
				n.rejected(func(ctx context.Context) (e2e.Answer, error) {
					return n.client.Do(ctx, "POST", "/", "Action=AssumeRoleWithWebIdentity&Version=2011-06-15&RoleSessionName=noisy"+
						"&RoleArn=arn:aws:iam::000000000000:role/manager&WebIdentityToken="+letters(kib<<10))
				})
			}
		}),
		limitRow("search by ID", section+"One [search by ID](../guide/find-a-message.md)", func(n *tenant) {
			queue := n.createQueue(object{"name": "long"})
			n.fill(queue, 25_000, plain)
			find := n.rest("GET", queue+"/messages/by-id/00000000-0000-4000-8000-000000000000", nil)
			var result struct{ Next string }
			if n.accepted(find, &result); result.Next == "" {
				n.Error("the search did not stop at its limit")
			}
			n.repeat(8, find)
		}),
		limitRow("message tags", section+"Message tags (`tags`)", func(n *tenant) {
			n.limit(3, func(k int) request {
				return n.send(n.queue, object{"body": 1, "tags": times(k, func(i int) string { return fmt.Sprint(letters(63), i) })})
			})
		}),
		limitRow("tag combinations", section+"Distinct tag combinations per queue", func(n *tenant) {
			queue := n.createQueue(object{"name": "tagged"})
			tagged := func(i int) object { return object{"body": i, "tags": []string{fmt.Sprint("t", i)}} }
			n.fill(queue, 1000, tagged)
			n.rejected(n.send(queue, tagged(1000)))
			n.createGroup(queue, object{"name": "g"})
		}),
		limitRow("group key", section+"`group_key`", func(n *tenant) {
			n.limit(128, func(k int) request { return n.send(n.queue, object{"body": 1, "group_key": letters(k)}) })
		}),
		limitRow("messages per poll", section+"`max_msgs`", func(n *tenant) {
			for route, most := range map[string]int{"/messages": 10, "/bulk/messages": 100} {
				n.limit(most, func(k int) request {
					return n.rest("GET", fmt.Sprintf("%s%s?time_wait=1&ack_wait=1&max_msgs=%d", n.group, route, k), nil)
				})
			}
		}),
		limitRow("entries per acknowledgement", section+"Entries per acknowledge or extend request", func(n *tenant) {
			n.limit(100, func(k int) request {
				return n.settle(n.group, times(k, func(i int) string { return letters(1 + i) }), object{"status": "success"})
			})
		}),
		{
			name:   "failure reasons in a full project",
			limits: []string{section + "Failure `reason`", section + "Failure reasons that survive a failover"},
			quota:  object{"stored_bytes": 16 << 20}, noise: failInAFullProject,
		},
		limitRow("peek page", section+"Peek page", func(n *tenant) {
			n.fill(n.queue, 200, func(int) object { return object{"body": letters(50 << 10)} })
			page := func(k int) request { return n.rest("GET", fmt.Sprintf("%s/messages?limit=%d", n.queue, k), nil) }
			n.limit(200, page)
			n.repeat(8, page(200))
		}),
		limitRow("redrive", section+"Redrive", func(n *tenant) {
			queue, group := n.deadLetters(1000)
			n.limit(1000, func(k int) request {
				return n.rest("POST", queue+"/redrive", object{"group_id": path.Base(group), "target": "group", "sequences": times(k, func(i int) int { return i + 1 })})
			})
		}),
	}
}

// deadLetters creates a queue whose group has the given number of dead letters.
func (n *tenant) deadLetters(count int) (queue, group string) {
	queue = n.createQueue(object{"name": "failing", "redrive_policy": "enable", "max_consume_count": 1})
	group = n.createGroup(queue, object{"name": "g"})
	n.fill(queue, count, plain)
	n.settleAll(group, count, object{"status": "fail"})
	return queue, group
}

// fillQuota sends to a queue until the project is full.
func (n *tenant) fillQuota() {
	queue := n.createQueue(object{"name": "ballast"})
	send := n.send(queue, object{"body": letters(256 << 10)})
	for n.answer(send).Status/100 == 2 {
	}
	n.rejected(send)
	n.freeAfterDrain(queue)
}

// freeAfterDrain deletes a queue after the drain, and waits until the project accepts sends again.
func (n *tenant) freeAfterDrain(queue string) {
	n.afterDrain = append(n.afterDrain, func() {
		n.accepted(n.rest("DELETE", queue, nil))
		n.awaitAccepted(n.send(n.queue, plain(0)))
		n.settleAll(n.group, 1, object{"status": "success"})
	})
}

// failInAFullProject fails messages with distinct reasons that JSON escapes to six times their length.
func failInAFullProject(n *tenant) {
	const messages, groups = 5_000, 3
	queue := n.createQueue(object{"name": "failing"})
	n.fill(queue, messages, plain)
	n.fillQuota()
	for g := range groups {
		group := n.createGroup(queue, object{"name": fmt.Sprint("g", g)})
		for failed := 0; failed < messages; {
			handles := n.receive(group, 600)
			if len(handles) == 0 {
				continue
			}
			n.accepted(n.rest("POST", group+"/ack", object{"independent": true, "message": times(len(handles), func(i int) object {
				return object{"handler": handles[i], "status": "fail", "delay": 20, "reason": fmt.Sprintf("%s%06d", strings.Repeat("<", 250), failed+i)}
			})}))
			failed += len(handles)
		}
	}
	n.rejected(n.rest("POST", n.group+"/ack", object{"message": []object{{"handler": "x", "status": "fail", "reason": letters(257)}}}))
}

func queueRows() []row {
	const section = "Queues and groups: "
	return []row{
		limitRow("queue name", section+"Queue name", func(n *tenant) {
			n.limit(64, func(k int) request { return n.rest("POST", "/queues", object{"name": letters(k)}) })
		}),
		limitRow("group name", section+"Group name", func(n *tenant) {
			n.limit(32, func(k int) request { return n.groupRequest(n.queue, object{"name": letters(k)}) })
		}),
		limitRow("filter length", "Filters: CEL expression", func(n *tenant) {
			n.limit(1024, func(k int) request {
				return n.groupRequest(n.queue, object{"name": fmt.Sprint("g", k), "filter": filterOfLength(k)})
			})
		}),
		limitRow("description", section+"Description", func(n *tenant) {
			n.limit(160, func(k int) request { return n.rest("PATCH", n.queue, object{"description": letters(k)}) })
		}),
		limitRow("queue tags", section+"Queue tags", func(n *tenant) {
			n.count(10, func(i int) request {
				return n.rest("POST", "/queue/"+path.Base(n.queue)+"/tags", object{"tag": object{"key": fmt.Sprint(letters(34), i), "value": letters(43)}})
			})
		}),
		limitRow("attempts", section+"`max_consume_count`", func(n *tenant) {
			n.limit(100, func(k int) request {
				return n.rest("PATCH", n.queue, object{"redrive_policy": "enable", "max_consume_count": k})
			})
		}),
		limitRow("delivery policy", section+"[Delivery policy](../guide/delivery.md)", exceedPolicyLimits),
		limitRow("in-flight messages", section+"Messages per group that are in flight, failed or blocked by their key", holdUntilTheLimit),
		// Two million messages do not fit into the test's time. The budget for group state, which the row exceeds, ends the search earlier.
		limitRow("look-ahead", section+"[Look-ahead](delivery.md#look-ahead) for other keys", func(n *tenant) {
			queue := n.createQueue(object{"name": "blocked", "queue_mode": "FIFO"})
			group := n.createGroup(queue, object{"name": "g"})
			n.fill(queue, 130_000, func(i int) object { return object{"body": i, "group_key": fmt.Sprint(i % 2)} })
			n.repeat(4, n.rest("GET", group+"/messages?time_wait=1&ack_wait=10", nil))
			n.awaitCharged("groups")
		}),
	}
}

// filterOfLength returns a filter that matches every message.
func filterOfLength(n int) string { return `id != "` + letters(n-8) + `"` }

// holdUntilTheLimit receives without acknowledging until the group delivers no more.
func holdUntilTheLimit(n *tenant) {
	const messages = 121_000
	queue := n.createQueue(object{"name": "held"})
	group := n.createGroup(queue, object{"name": "g"})
	n.fill(queue, messages, plain)
	poll := n.rest("GET", group+"/bulk/messages?time_wait=5&ack_wait=3600", nil)
	var batches [][]string
	held := 0
	for held < messages {
		a, err := poll(n.ctx)
		check(n.T, err)
		if body := string(a.Body); a.Status == http.StatusBadRequest || throttled(a) && strings.Contains(body, "memory") {
			break
		}
		handles := handlesOf(a)
		batches, held = append(batches, handles), held+len(handles)
	}
	if n.Logf("%d messages are in flight", held); held == 0 || held > 120_000 {
		n.Fatalf("%d messages are in flight, want 1 to 120,000", held)
	}
	n.repeat(2, n.rest("GET", group+"/messages?time_wait=1&ack_wait=1", nil))
	n.beforeDrain = func() {
		for _, handles := range batches {
			n.accepted(n.settle(group, handles, object{"status": "success"}))
		}
	}
}

func (n *tenant) search(queue, filter string) request {
	return n.rest("GET", queue+"/messages?filter="+url.QueryEscape(filter), nil)
}

// exceedPolicyLimits also keeps polls waiting at a rate whose timer fires as often as it can.
func exceedPolicyLimits(n *tenant) {
	queue := n.createQueue(object{"name": "paced"})
	group := n.createGroup(queue, object{"name": "g"})
	set := func(policy object) request { return n.rest("PATCH", group, object{"delivery": policy}) }
	n.limit(1_000_000, func(k int) request { return set(object{"rate": k}) })
	n.limit(120_000, func(k int) request { return set(object{"max_in_flight": k}) })
	n.limit(12*3600, func(k int) request { return set(object{"retry": object{"max_seconds": k}}) })
	n.accepted(set(object{"rate": 100, "retry": object{"max_seconds": 1}}))
	n.fill(queue, 2000, plain)
	n.repeat(32, n.rest("GET", group+"/messages?time_wait=1&ack_wait=1", nil))
	n.beforeDrain = func() { n.accepted(set(nil)) }
}
