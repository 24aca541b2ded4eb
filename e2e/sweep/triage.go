package main

import (
	"fmt"
	"net/http"
	"time"
)

// The rows in this file find, repair, remove and copy stored messages.

var restDeadLettering = yardstick{"REST dead-lettering", deadLetter("", plain)}

func triageRows() []row {
	return []row{
		{"dead-letter, REST", messages, batchReceives, restDeadLettering.job},
		{"dead-letter FIFO, REST", messages, restDeadLettering, deadLetter(fifo, ownKey)},
		{"dead-letter, SQS", messages, restDeadLettering, sqsDeadLetter},
		{"redrive, REST", messages, batchReceives, redrive("", plain)},
		{"redrive FIFO, REST", messages, batchReceives, redrive(fifo, ownKey)},
		{"redrive, SQS", messages, batchReceives, sqsRedrive},
		{"redrive, CLI", messages, batchReceives, onDeadLetters("message", "redrive", "q", "g")},
		{"count causes, CLI", messages, bulkReceives, onDeadLetters("message", "causes", "q")},
		{"purge dead letters, CLI", messages, bulkReceives, onDeadLetters("queue", "purge", "q", "--dead", "--group", "g")},
		{"purge, CLI", messages, bulkReceives, onMessages(plain, "queue", "purge", "q")},
		{"purge delayed messages, CLI", messages, bulkReceives, onMessages(inTenDays, "queue", "purge", "q", "--delayed")},
		{"purge, SQS", messages, bulkReceives, sqsPurge},
		{"seek, REST", messages, bulkReceives, seek},
		{"search for text, CLI", messages, bulkReceives, onMessages(plain, "message", "list", "q", "--text", "absent")},
		{"search with a filter, CLI", messages, bulkReceives, onMessages(withRegion, "message", "list", "q", "--filter", "attributes.region == 'us'")},
		{"list delayed messages, CLI", messages, bulkReceives, onMessages(inTenDays, "message", "list", "q", "--delayed")},
		{"export, CLI", messages, bulkReceives, export},
		{"import, CLI", messages, bulkSends, importFile},
		{"migrate, CLI", messages, batchReceives, migrate},
		{"back up, CLI", messages, bulkReceives, backUp},
		{"restore a queue, CLI", messages, bulkSends, restore},
	}
}

func (q queue) failAll(n int) {
	q.consume(n, batch, clients, "fail")
	q.await(func() bool { return q.figure("available_deadletters") == n })
}

func deadLetter(settings string, s shape) job {
	return func(r *run, n int) func() {
		q := r.newQueue("q", settings+deadLetters)
		q.fill(n, s)
		return func() { q.failAll(n) }
	}
}

func redrive(settings string, s shape) job {
	return func(r *run, n int) func() {
		q := r.newQueue("q", settings+deadLetters)
		q.fill(n, s)
		q.failAll(n)
		return func() {
			job := "/jobs/" + first(r.rest(http.MethodPost, q.path+"/redrive", `{"target":"group","group_id":"`+q.groupID+`"}`, nil), "id")
			r.await(func() bool { return first(r.rest(http.MethodGet, job, "", nil), "state") != "running" })
			r.expect("redriven messages", number(first(r.rest(http.MethodGet, job, "", nil), "moved")), n)
		}
	}
}

// withDeadLetterQueue returns a queue with n messages, and a function that moves them to its dead-letter queue.
func (r *run) withDeadLetterQueue(n int) (q, dead sqsQueue, failAll func()) {
	dead = r.newSQSQueue("dead", "")
	q = r.newSQSQueue("q", fmt.Sprintf(`"RedrivePolicy":%q`, `{"maxReceiveCount":1,"deadLetterTargetArn":"`+dead.arn+`"}`))
	q.send(n, batch, "")
	return q, dead, func() {
		q.settle(n, batch, "ChangeMessageVisibilityBatch", `,"VisibilityTimeout":0`)
		r.await(dead.holds(n))
	}
}

func sqsDeadLetter(r *run, n int) func() {
	_, _, failAll := r.withDeadLetterQueue(n)
	return failAll
}

func sqsRedrive(r *run, n int) func() {
	q, dead, failAll := r.withDeadLetterQueue(n)
	failAll()
	return func() {
		r.sqs("StartMessageMoveTask", `"SourceArn":%q`, dead.arn)
		r.await(q.holds(n))
	}
}

func onDeadLetters(command ...string) job {
	return func(r *run, n int) func() {
		deadLetter("", plain)(r, n)()
		return r.command(command...)
	}
}

func onMessages(s shape, command ...string) job {
	return func(r *run, n int) func() {
		r.newQueue("q", "").fill(n, s)
		return r.command(command...)
	}
}

func sqsPurge(r *run, n int) func() {
	q := r.newSQSQueue("q", "")
	q.send(n, batch, "")
	return func() { r.sqs("PurgeQueue", `"QueueUrl":%q`, q.url) }
}

func seek(r *run, n int) func() {
	q := r.newQueue("q", "")
	q.fill(n/2, plain)
	middle := time.Now().Format(time.RFC3339Nano)
	q.fill(n/2, plain)
	return func() {
		r.rest(http.MethodPost, q.group+"/position", `{"to":"time","time":"`+middle+`"}`, nil)
		q.consume(1, batch, 1, "success")
	}
}

func export(r *run, n int) func() {
	r.newQueue("q", "").fill(n, plain)
	return func() {
		r.cli("", "message", "export", "q", "q.jsonl", "--group", "g")
		r.expect("exported messages", count(r.file("q.jsonl"), "\n"), n)
	}
}

func importFile(r *run, n int) func() {
	export(r, n)()
	q := r.newQueue("copy", "")
	return func() {
		r.cli("", "message", "import", "copy", "q.jsonl")
		r.expect("imported messages", q.figure("available_messages"), n)
	}
}

func migrate(r *run, n int) func() {
	r.other().newSQSQueue("q", "").send(n, batch, "")
	q := r.newSQSQueue("q", "")
	return func() {
		r.cli("", "migrate", "messages", "q", "--count-lag=0s", "--source-endpoint", r.endpoint())
		r.await(q.holds(n))
	}
}

// withBackup returns the timed part of a job that runs "dms backup" or "dms restore" for the project.
func (r *run) withBackup(args ...string) func() {
	return r.command(append(args, "--url", r.endpoint(), "--keys", r.KeysFolder(), "--project", r.Projects[r.project].ID)...)
}

func backUp(r *run, n int) func() {
	r.newQueue("q", "").fill(n, plain)
	return r.withBackup("backup", "--to", "backup")
}

func restore(r *run, n int) func() {
	backUp(r, n)()
	r.deleteAll()
	return r.withBackup("restore", "--from", "backup", "--queue", "q")
}
