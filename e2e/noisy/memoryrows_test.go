package noisy

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"dms/e2e"
	"dms/tenancy/base/testkit"
)

// memoryRows has a row for each budget that a project has on a node. See projectRows for subscriptions and console sessions.
func memoryRows() []row {
	return []row{
		{name: "group state", limits: budget("groups"), restart: true, noise: func(n *tenant) {
			queue := n.createQueue(object{"name": "keyed"})
			n.fill(queue, 15_000, ownKey)
			for i := range 8 {
				group := n.createGroup(queue, object{"name": fmt.Sprint("g", i)})
				n.repeat(1, n.rest("GET", group+"/messages?time_wait=1&ack_wait=5", nil))
			}
			n.awaitAtBudget("groups")
		}},
		{name: "read-ahead", limits: budget("read_ahead"), noise: func(n *tenant) {
			queue := n.createQueue(object{"name": "large"})
			n.fill(queue, 500, func(int) object { return object{"body": letters(8 << 10)} })
			for i := range 20 {
				n.repeat(1, n.rest("GET", n.createGroup(queue, object{"name": fmt.Sprint("g", i)})+"/messages?max_msgs=1&time_wait=1&ack_wait=5", nil))
			}
			n.awaitAtBudget("read_ahead")
		}},
		{name: "large messages for many groups", quick: true, noise: func(n *tenant) {
			queue := n.createQueue(object{"name": "large"})
			n.fill(queue, 100, func(int) object { return object{"body": letters(64 << 10)} })
			for i := range 20 {
				n.receive(n.createGroup(queue, object{"name": fmt.Sprint("g", i)}), 5)
			}
			n.awaitCharged("read_ahead")
		}},
		{name: "forwarders", quick: true, restart: true, noise: func(n *tenant) {
			const messages, targets = 5_000, 10
			queue, target := n.createQueue(object{"name": "keyed"}), n.createQueue(object{"name": "target"})
			n.fill(queue, messages, ownKey)
			for i := range targets {
				n.createGroup(queue, targetGroup(i, target))
			}
			n.expectStored(target, messages*targets)
		}},
		{name: "durable consumers", limits: budget("consumers"), quota: object{"groups_per_queue": 100}, noise: func(n *tenant) {
			for g := range 80 {
				n.receive(n.createGroup(n.queue, object{"name": fmt.Sprint("g", g)}), 5)
			}
			n.awaitAtBudget("consumers")
		}},
		{name: "requests", limits: budget("requests"), quota: object{"stored_bytes": 32 << 20}, noise: func(n *tenant) {
			queue := n.createQueue(object{"name": "large"})
			// Definitions files hold their memory while they wait to be parsed.
			n.repeat(12, n.apply("omitted: ["+strings.Repeat("aaaaaaaaaa,", 90_000)+"a]", true))
			n.awaitAtBudget("requests")
			n.throttleFor(atBudget, 4, n.sendBulk(queue, times(7, func(int) object { return object{"body": letters(256 << 10)} })...))
			n.freeAfterDrain(queue)
		}},
		{name: "responses", limits: budget("responses"), noise: func(n *tenant) {
			queue := n.createQueue(object{"name": "large"})
			n.fill(queue, 40, func(int) object { return object{"body": letters(400 << 10)} })
			// These clients never read their responses.
			n.holdConnections(40, fmt.Sprintf("GET /v2/%s%s/messages HTTP/1.1\r\nHost: dms\r\nX-Auth-Token: %s\r\n\r\n", n.id, queue, n.token), nil)
			n.throttleFor(atBudget, 8, n.rest("GET", queue+"/messages", nil))
		}},
		{name: "parsing", limits: budget("parsing"), noise: func(n *tenant) {
			n.repeat(16, n.apply("omitted: ["+strings.Repeat("a,", 90_000)+"a]", true))
			// A project parses one file at a time, and its only request may exceed the budget.
			n.awaitMemory("parsing", func(held, limit float64) bool { return held > limit })
		}},
		{name: "compiled filters", limits: budget("filters"), noise: func(n *tenant) {
			target := n.createQueue(object{"name": "target"})
			for i := range 100 {
				settings := targetGroup(i, target)
				settings["filter"] = fmt.Sprintf(`!id.matches("z{999}y{999}x{999}w{999}%d") && id != "%s"`, i, letters(900))
				n.createGroup(n.queue, settings)
			}
			n.expectStored(target, 100*20)
			n.awaitAtBudget("filters")
		}},
		{name: "caches", limits: append(budget("caches"), "Messages (REST): Recent outcomes"), noise: func(n *tenant) {
			queue := n.createQueue(object{"name": "mixed"})
			tagged := func(i int) object { return object{"body": i, "tags": []string{fmt.Sprint(letters(60), i%1000)}} }
			n.fill(queue, 20_000, tagged)
			for g := range 5 { // whose outcomes alternate
				n.settleAll(n.createGroup(queue, object{"name": fmt.Sprint("g", g), "filter": "body % 2 == 0"}), 10_000, object{"status": "success"})
			}
			for q := range 20 {
				n.fill(n.createQueue(object{"name": fmt.Sprint("q", q)}), 1000, tagged)
			}
			n.awaitAtBudget("caches")
		}},
	}
}

func budget(use string) []string { return []string{"Memory: `" + use + "`"} }

// apply returns the request that applies a definitions file.
func (n *tenant) apply(file string, dryRun bool) request {
	return n.rest("POST", fmt.Sprint("/definitions?dry_run=", dryRun), file, "Content-Type", "application/yaml")
}

// atBudget is part of the error for a request that exceeds a memory budget.
const atBudget = "reached its memory budget"

// awaitCharged waits until a node's metrics show that the project pays for a use of memory.
func (n *tenant) awaitCharged(use string) {
	n.Helper()
	n.awaitMemory(use, func(held, _ float64) bool { return held > 0 })
}

// awaitAtBudget waits until the project holds most of a budget on a node, and no more than all of it. The row must demand more than
// the budget. Groups leave a share for a newcomer, so they never fill it exactly.
func (n *tenant) awaitAtBudget(use string) {
	n.Helper()
	n.awaitMemory(use, func(held, limit float64) bool { return held > limit*2/3 && held <= limit })
}

func (n *tenant) awaitMemory(use string, wanted func(held, limit float64) bool) {
	n.Helper()
	gauge := func(page []byte, name string) (bytes float64) {
		if m := regexp.MustCompile(name + `\{.*project="` + n.id + `".*use="` + use + `".*\} (\S+)`).FindSubmatch(page); m != nil {
			bytes, _ = strconv.ParseFloat(string(m[1]), 64)
		}
		return bytes
	}
	testkit.Wait(n.T, func() string {
		seen := use
		for i, node := range n.c.Nodes {
			page, err := e2e.NewClient(node.AdminURL(), "", nil).Do(n.ctx, "GET", "/metrics", "")
			check(n.T, err)
			held, limit := gauge(page.Body, "dms_project_memory_bytes"), gauge(page.Body, "dms_project_memory_limit_bytes")
			seen += fmt.Sprintf(", node %d: %.0f of %.0f bytes", i+1, held, limit)
			if wanted(held, limit) {
				n.Log(seen)
				return ""
			}
		}
		return seen
	})
}
