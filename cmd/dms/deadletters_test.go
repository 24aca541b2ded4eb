package main

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
)

func testDeadLetterCommands(t *testing.T, q string) {
	t.Run("sequences and IDs", func(t *testing.T) { testDeadLettersAreChosenAsListed(t, q) })
	t.Run("mutual", testMutualDeadLetterQueues)
	t.Run("every ID", testEveryIDMustMatch)
	t.Run("former", testFormerDeadLetterQueue)
	t.Run("consume", testConsumeFromDeadLetterQueue)
	t.Run("redriven", testRedrivenMessagesAreListedAndCounted)
	t.Run("denied", testDeniedDeadLetterQueueHidesBodies)
}

// withDeadLetterQueue creates SQS queues that have one dead-letter queue.
func withDeadLetterQueue(t *testing.T, dead string, sources ...string) {
	t.Helper()
	file := fmt.Sprintf("queues:\n- {name: %s, sqs_attributes: {}}\n", dead)
	for _, name := range sources {
		file += fmt.Sprintf("- {name: %s, sqs_attributes: {}, dead_letter_queue: %s, max_consume_count: 1}\n", name, dead)
	}
	succeeds(t, "", "apply", writeTemp(t, file))
}

func queueID(t *testing.T, name string) string {
	t.Helper()
	var q struct{ ID string }
	if err := json.Unmarshal([]byte(succeeds(t, "", "queue show -o json", name)), &q); err != nil {
		t.Fatal(err)
	}
	return q.ID
}

// sendDead sends a message, dead-letters it in a group, and returns its ID.
func sendDead(t *testing.T, queue, group, body string) string {
	t.Helper()
	id := strings.TrimSpace(succeeds(t, "1 sent", "message send --ids", queue, body))
	succeeds(t, "", "message dead-letter", queue, group, id)
	return id
}

// wantListed checks the sequences and bodies that "dms message list" shows, oldest first.
func wantListed(t *testing.T, want, line string, args ...string) {
	t.Helper()
	var messages []struct {
		Sequence int
		Body     string
	}
	if err := json.Unmarshal([]byte(succeeds(t, "", "message list -o json "+line, args...)), &messages); err != nil {
		t.Fatal(err)
	}
	got := ""
	for _, m := range messages {
		got = fmt.Sprintf("%d%s %s", m.Sequence, m.Body, got)
	}
	if got = strings.TrimSpace(got); got != want {
		t.Fatalf("dms message list %s %v shows %q, want %q", line, args, got, want)
	}
}

func testDeadLettersAreChosenAsListed(t *testing.T, q string) {
	withDeadLetterQueue(t, "numbered-dlq", "numbered")
	for queue, group := range map[string]string{q: "g", "numbered": "sqs"} {
		succeeds(t, "", "message send", queue, "a")
		succeeds(t, "", "message skip", queue, group, "1")
		ids := make(map[string]string)
		for _, body := range []string{"b", "c", "d", "e", "f"} {
			ids[body] = sendDead(t, queue, group, body)
		}
		wantListed(t, "2b 3c 4d 5e 6f", "--dead", queue)
		wantListed(t, "2b", "--dead", queue, "--filter", "sequence == 2")
		succeeds(t, "purged 1 message", "queue purge --dead", queue, "--filter", "sequence == 2")
		succeeds(t, "1 of ", "message redrive", queue, group, "--filter", "sequence == 3")
		wantListed(t, "4d 5e 6f", "--dead", queue)
		succeeds(t, "purged 1 message", "queue purge --dead", queue, "--id", ids["d"])
		succeeds(t, "1 of 1 moved", "message redrive", queue, group, "--id", ids["e"])
		fails(t, "selected only 0", "queue purge --dead", queue, "--id", ids["d"])
		fails(t, "selected only 0", "message redrive", queue, group, "--id", ids["e"])
		fails(t, "selected only 0", "message redrive --dry-run", queue, group, "--id", ids["e"])
		wantListed(t, "6f", "--dead", queue)
	}
	wantListed(t, "5f", "--dead numbered-dlq --filter", "sequence == 5")
	succeeds(t, "purged 1 message", "queue purge --dead numbered-dlq --filter", "sequence == 5")
}

func testMutualDeadLetterQueues(t *testing.T) {
	withDeadLetterQueue(t, "retry", "work")
	succeeds(t, "", "queue update retry --dead-letter-queue work --max-consume-count 1")
	succeeds(t, "", "message send work live")
	sendDead(t, "work", "sqs", "failed")
	eventuallyMatches(t, `"dead_letters": ?0,`, "api", "GET", "/health?queue_id="+queueID(t, "work"))
	eventuallyMatches(t, `"dead_letters": ?1,`, "api", "GET", "/health?queue_id="+queueID(t, "retry"))
	wantListed(t, "2failed", "--dead work")
	succeeds(t, "1 of 1 would be moved", "message redrive work --to retry --dry-run")
	succeeds(t, "purged 1 message", "queue purge work --dead")
	wantListed(t, "1live", "work --group sqs")

	sendDead(t, "work", "sqs", "x")
	sendDead(t, "retry", "sqs", "y")
	wantListed(t, "4y 3x", "--dead work")
	succeeds(t, "1 of 2 would be moved", "message redrive work --dry-run --filter", "sequence == 3")
	succeeds(t, "2 of 2 moved", "message redrive work")
	wantListed(t, "", "--dead work")
	succeeds(t, "y", "message consume retry sqs --ack --raw")
}

func testEveryIDMustMatch(t *testing.T) {
	const unknown = "019a8c2e-5b1a-7c3e-9f00-1a2b3c4d5e6f"
	succeeds(t, "", "queue create twice --max-consume-count 1")
	succeeds(t, "", "group create twice a")
	succeeds(t, "", "group create twice b")
	id := sendDead(t, "twice", "a", "both")
	succeeds(t, "", "message dead-letter twice b", id)
	fails(t, unknown, "message redrive twice a --dry-run --id", id, "--id", unknown)
	fails(t, unknown, "queue purge twice --dead --id", id, "--id", unknown)
}

func testFormerDeadLetterQueue(t *testing.T) {
	withDeadLetterQueue(t, "former-dlq", "switched")
	withDeadLetterQueue(t, "next-dlq")
	sendDead(t, "switched", "sqs", "a")
	sendDead(t, "switched", "sqs", "b")
	succeeds(t, "", "message send former-dlq direct")
	succeeds(t, "", "message consume former-dlq sqs --max 1 -o json")
	succeeds(t, "1 message would be purged (1 skipped: in flight", "queue purge switched --dead --dry-run")
	testDeletionPrompt(t, "queue delete former-dlq", []string{"3 stored messages", "2 dead letters (2 among the stored messages)"})

	succeeds(t, "", "queue update switched --dead-letter-queue next-dlq")
	wantListed(t, "1a 2b", "--dead former-dlq")
	succeeds(t, "1 of 2 moved", "message redrive former-dlq")
	succeeds(t, "b", "message consume switched sqs --ack --raw")
	succeeds(t, "purged 0 messages (1 skipped: in flight", "queue purge former-dlq --dead")
}

func testConsumeFromDeadLetterQueue(t *testing.T) {
	withDeadLetterQueue(t, "common-dlq", "mine", "theirs")
	sendDead(t, "theirs", "sqs", "foreign")
	for _, body := range []string{"first", "second", "third"} {
		sendDead(t, "mine", "sqs", body)
	}
	if got := succeeds(t, "", "message consume mine sqs --dead --raw --wait 1s"); got != "first\nsecond\nthird\n" {
		t.Errorf("consumed %q", got)
	}
	succeeds(t, "first", "message consume mine sqs --dead --ack --max 1")
	exported := succeeds(t, "third", "message export mine - --group sqs --dead --consume")
	if strings.Count(exported, "\n") != 2 || !strings.Contains(exported, "second") {
		t.Errorf("exported %q", exported)
	}
	wantListed(t, "1foreign", "--dead common-dlq")
	succeeds(t, "foreign", "message consume common-dlq sqs --dead --ack")
	wantListed(t, "", "common-dlq --group sqs")
}

func testRedrivenMessagesAreListedAndCounted(t *testing.T) {
	withDeadLetterQueue(t, "again-dlq", "again")
	sendDead(t, "again", "sqs", "a")
	id := sendDead(t, "again", "sqs", "b")
	succeeds(t, "2 of 2 moved", "message redrive again sqs")
	eventually(t, "status: consumed", "message show again "+id)
	succeeds(t, "", "message send again later --delay 1h")
	wantListed(t, "1a 2b", "again")
	if exported := succeeds(t, "", "message export again -"); strings.Count(exported, "\n") != 2 {
		t.Errorf("exported %q", exported)
	}
	succeeds(t, "b", "message show again 2 --raw")
	testDeletionPrompt(t, "queue purge again", []string{"(3 messages)"})
	testDeletionPrompt(t, "queue delete again", []string{"1 delayed message, 2 redriven messages, 0 dead letters"})
	testDeletionPrompt(t, "group delete again sqs", []string{"a backlog of 2 messages"})
	succeeds(t, "", "message consume again sqs --ack")
	wantListed(t, "", "again")
}

func testDeniedDeadLetterQueueHidesBodies(t *testing.T) {
	withDeadLetterQueue(t, "closed-dlq", "open")
	succeeds(t, "", "message send open waiting") // the queue keeps the later messages too
	id := sendDead(t, "open", "sqs", "canary")
	succeeds(t, "canary", "message show open", id)
	succeeds(t, "", "policy set closed-dlq", writeTemp(t, `{"Statement":[{"Effect":"Deny","Principal":"*","Action":"sqs:ReceiveMessage","Resource":"*"}]}`))
	for _, line := range []string{"message show open " + id, "message list open", "message list open --dead", "message export open -"} {
		if out := succeeds(t, "", line); strings.Contains(out, "canary") {
			t.Errorf("dms %s shows the body: %s", line, out)
		}
	}
	fails(t, "may not read", "message show open 2")
	fails(t, "may not read", "message match open --id", id, "--filter", "body == 'x'")
	succeeds(t, "waiting", "message show open 1")
}
