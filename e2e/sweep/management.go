package main

import (
	"fmt"
	"net/http"

	"dms/e2e"
)

// The size of the rows in this file is the number of queues in the project.

var (
	restCreation = yardstick{"REST creation", func(r *run, n int) func() { return func() { r.createQueues(n) } }}
	restList     = yardstick{"REST list", among(get("/queues"))}
	// These two do not depend on the size.
	restLookup = yardstick{"REST lookup of the only queue", func(r *run, _ int) func() { return among(lookUp)(r, 1) }}
	cliLookup  = yardstick{"CLI lookup of the only queue", func(r *run, _ int) func() { return among(command("queue", "show", "q0"))(r, 1) }}
)

func managementRows() []row {
	return []row{
		{"create queues, REST", queues, singleSends, restCreation.job},
		{"create queues, SQS", queues, restCreation, createEach(func(r *run, name string) { r.sqs("CreateQueue", `"QueueName":%q`, name) })},
		{"create topics, SNS", queues, restCreation, createEach(func(r *run, name string) { r.sns("CreateTopic", "Name", name) })},
		{"create queues, definitions", queues, restCreation, func(r *run, n int) func() { return func() { r.apply(n) } }},
		{"delete queues, REST", queues, restCreation, among((*run).deleteAll)},
		{"prune queues, definitions", queues, restCreation, reapply(1, "--prune")},
		{"plan, definitions", queues, restList, reapply(0, "--dry-run")},
		{"export, definitions", queues, restList, among(command("export"))},
		{"list queues, REST", queues, restLookup, restList.job},
		{"list queues, SQS", queues, restList, among(func(r *run) { r.sqs("ListQueues", "") })},
		{"list queues, CLI", queues, cliLookup, among(command("queue", "list"))},
		{"look up a queue, REST", queues, restLookup, among(lookUp)},
		{"look up a queue, SQS", queues, restLookup, among(func(r *run) { r.sqs("GetQueueUrl", `"QueueName":"q0"`) })},
		{"look up a queue, CLI", queues, cliLookup, among(command("queue", "show", "q0"))},
		{"status, CLI", queues, cliLookup, among(command("status"))},
		{"list policies, CLI", queues, cliLookup, among(command("policy", "list"))},
		{"list the audit trail, CLI", queues, cliLookup, among(command("audit", "list"))},
		{"quotas, REST", queues, restList, among(get("/quotas"))},
		{"health, REST", queues, restList, among(get("/health"))},
		{"metrics, Prometheus", queues, restList, among(scrape)},
	}
}

func (r *run) createQueues(n int) (ids []string) {
	ids = make([]string, n)
	r.each(n, clients, func(i int) {
		ids[i] = first(r.rest(http.MethodPost, "/queues", fmt.Sprintf(`{"name":"q%d"}`, i), nil), "id")
	})
	return ids
}

func createEach(create func(r *run, name string)) job {
	return func(r *run, n int) func() {
		return func() { r.each(n, clients, func(i int) { create(r, fmt.Sprint("q", i)) }) }
	}
}

// apply applies a file with n queues that have a group each.
func (r *run) apply(n int, flags ...string) {
	file := list(n, func(i int) string { return fmt.Sprintf(`{"name":"q%d","groups":["g"]}`, i) })
	r.cli(`{"owner":"sweep","queues":[`+file+`]}`, append([]string{"apply", "-", "--yes"}, flags...)...)
}

// reapply applies a file again, with only its first queues unless keep is 0.
func reapply(keep int, flag string) job {
	return func(r *run, n int) func() {
		if r.apply(n); keep > 0 {
			n = keep
		}
		return func() { r.apply(n, flag) }
	}
}

// among times an operation in a project with n queues. It repeats the operation, which may take only a millisecond.
func among(operation func(*run)) job {
	const repeats = 5
	return func(r *run, n int) func() {
		r.apply(n)
		return func() {
			for range repeats {
				operation(r)
			}
		}
	}
}

func get(path string) func(*run) { return func(r *run) { r.rest(http.MethodGet, path, "", nil) } }

func command(args ...string) func(*run) { return func(r *run) { r.cli("", args...) } }

func lookUp(r *run) { get("/queues?name=q0")(r) }

// scrape reads all nodes, because only one reports the figures of queues.
func scrape(r *run) {
	for _, node := range r.Nodes {
		a, err := e2e.NewClient(node.AdminURL(), "", r.transport).Do(r.ctx, http.MethodGet, "/metrics", "")
		r.body("GET /metrics", a, err)
	}
}
