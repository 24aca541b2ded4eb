package main

import (
	"fmt"
	"strings"
	"testing"

	"dms/deploy/config"
	"dms/deploy/node/nodetest"
	"dms/facade/service/sqsqueue"
	"dms/tenancy"
)

func TestSharingCommands(t *testing.T) {
	c := nodetest.StartNodes(t, 1, func(*config.Config) {})
	ownerID, partnerID := c.AccessKey(0).Project, c.AccessKey(1).Project
	owner, partner := sqsqueue.Account(string(ownerID)), sqsqueue.Account(string(partnerID))
	operator := " --url " + c.URL(t, 0) + " --keys " + c.Config(0).KeysDir
	signIn := func(t *testing.T, project tenancy.ProjectID) {
		t.Setenv("DMS_PROJECT_ID", string(project))
		t.Setenv("DMS_TOKEN", c.Token(t, project, tenancy.Manager))
	}
	t.Setenv("XDG_CONFIG_HOME", t.TempDir())
	t.Setenv("DMS_ENDPOINT", c.URL(t, 0))
	t.Setenv("DMS_ACCESS_KEY", "")
	signIn(t, ownerID)
	grant := func(action string) string {
		return writeTemp(t, fmt.Sprintf(`{"Statement":{"Effect":"Allow","Principal":{"AWS":%q},"Action":%q}}`, partner, action))
	}
	asPartner := func(name string, test func(*testing.T)) {
		t.Run(name, func(t *testing.T) {
			signIn(t, partnerID)
			test(t)
		})
	}

	succeeds(t, "", "topic create events")
	succeeds(t, "", "policy set topic:events", grant("sns:Subscribe"))
	asPartner("subscribe", func(t *testing.T) {
		succeeds(t, "", "queue create inbox --sqs")
		succeeds(t, "messages wait", "topic subscribe arn:aws:sns:local-1:"+owner+":events --queue inbox")
	})
	succeeds(t, "5 sent", "message send topic:events a b c d e")
	succeeds(t, "suspend subscription "+partner+":inbox, and keep its 5 waiting messages", "policy delete topic:events")
	eventuallyMatches(t, `topic:events +`+partner+`:inbox +suspended +grant_missing +- +5 `, "status")
	asPartner("the subscriber's status", func(t *testing.T) {
		eventuallyMatches(t, `inbox +from `+owner+`:events +suspended +grant_missing +- +5 `, "status")
		eventuallyMatches(t, `:events +suspended +5 `, "topic", "shared", "inbox")
	})
	succeeds(t, "allow subscription "+partner+":inbox again, with 5 waiting messages; its queue gets none", "policy set topic:events", grant("sns:Subscribe"))

	asPartner("the subscriber's status without its queue", func(t *testing.T) {
		succeeds(t, "", "queue delete inbox --yes")
		eventuallyMatches(t, `inbox +from `+owner+`:events +failing .* 5 .* the queue does not exist`, "status")
	})

	fails(t, "would delete subscription "+partner+":inbox with 5 messages", "topic unshare events --dry-run", partner)
	expect(t, "", exitFailure, "deleted subscription "+partner+":inbox with 5 messages", "topic unshare events", partner)
	fails(t, `statement "#1" was written by hand, and still grants access`, "topic unshare events", partner)

	jobs, events := "arn:aws:sqs:local-1:"+owner+":jobs", "arn:aws:sns:local-1:"+owner+":events"
	succeeds(t, "", "queue create jobs")
	expect(t, "", exitUsage, "set --send, --receive or both", "queue share jobs", partner)
	succeeds(t, "sqs:SendMessage to account "+partner, "queue share jobs --send --receive", partner)
	succeeds(t, "sns:Publish", "topic share events --publish", partner)
	asPartner("shared ARNs", func(t *testing.T) {
		succeeds(t, partner+"\n", "account")
		key := strings.Fields(succeeds(t, "", "key create --permission produce,consume --queue", jobs))
		succeeds(t, "", "topic publish", events, "hello")
		t.Setenv("DMS_TOKEN", "")
		t.Setenv("DMS_ACCESS_KEY", key[2])
		t.Setenv("DMS_SECRET_KEY", key[3])
		succeeds(t, partner+"\n", "account")
		succeeds(t, "cancelled", "message cancel", jobs, strings.TrimSpace(succeeds(t, "1 sent", "message send --ids --delay 1h", jobs, "later")))
		succeeds(t, "2 sent", "message send", jobs, "first", "second")
		succeeds(t, "first\nsecond\n", "message consume --ack --raw --max 20 --wait 2s", jobs)
		fails(t, "is not shared with this credential", "topic publish", events, "hello")
	})
	succeeds(t, "removed statement", "queue unshare jobs", partner)
	succeeds(t, "has no such grant", "queue unshare jobs", partner)
	succeeds(t, "", "queue delete jobs --yes")

	backup := t.TempDir()
	succeeds(t, "", "queue create orders --sqs")
	succeeds(t, "", "policy set orders", grant("sqs:ReceiveMessage"))
	succeeds(t, "", "backup --project project-1 --to "+backup+operator)
	succeeds(t, "", "queue delete orders --yes")
	const restored = "the grant of sqs:ReceiveMessage to account "
	succeeds(t, restored+partner+" is inactive", "restore --yes --queue orders --from "+backup+operator)
	fails(t, "no statement grants", "policy test orders ReceiveMessage --account", partner)
	expect(t, succeeds(t, "", "policy show orders"), exitOK, "", "policy set orders -")
	succeeds(t, "no statement denies", "policy test orders ReceiveMessage --account", partner)

	succeeds(t, "", "queue delete orders --yes")
	succeeds(t, "", "topic delete events --yes")
	succeeds(t, "orders: "+restored+partner+" is in effect again", "restore --yes --project project-1 --from "+backup+operator)
}

func testPolicyFiles(t *testing.T, q string) {
	const deny = `{"Version":"2012-10-17","Statement":[{"Sid":"Guard","Effect":"Deny","Principal":{"AWS":"012345678901"},"Action":"sqs:*","Condition":{"Bool":{"aws:SecureTransport":false}}}]}`
	expect(t, deny, exitOK, "", "policy set", q, "-")
	shown := succeeds(t, "Guard", "policy show", q)
	for text, cause := range map[string]string{
		fmt.Sprintf(`{"Policy": %q}`, deny):                 `pass only the value of "Policy"`,
		fmt.Sprintf(`{"Attributes": {"Policy": %q}}`, deny): `pass only the value of "Policy"`,
		fmt.Sprintf(`%q`, deny):                             "expected a JSON object",
		"\n{\n\"Statement\": [\n{},]}":                      "line 4: invalid JSON",
		"{\n“Statement”: []}":                               "line 2: replace the typographic quote",
		`{"Version": "2012-10-17"}`:                         `"Statement" is missing`,
		`{"Statement": [{"Action": "*"}]}`:                  `"Effect" must be`,
		`{"Statement": []}`:                                 "no statements",
		`{}`:                                                "no statements",
		"queues: [orders]":                                  `"queues" is unknown`,
		"# only a comment":                                  "neither JSON nor YAML",
		" \n":                                               "empty",
	} {
		expect(t, text, exitUsage, cause, "policy set", q, "-")
	}
	expect(t, fmt.Sprintf("queues: [{name: %s, sqs_attributes: {Policy: {Policy: x}}}]", q), exitFailure, `pass only the value of "Policy"`, "apply -")
	for _, format := range []string{"table", "json", "yaml"} {
		expect(t, succeeds(t, "", "policy show -o", format, q), exitOK, "", "policy set", q, "-")
		succeeds(t, shown, "policy show", q)
	}

	const typo = `{"Statement":{"Sid":"Typo","Effect":"Allow","Principal":{"AWS":"111122223333"},"Action":"sqs:SendMesage"}}`
	const warning = `"Typo" grants nothing: "sqs:SendMesage" is not an action`
	expect(t, typo, exitOK, warning, "policy set", q, "-")
	succeeds(t, warning, "policy list")
	expect(t, fmt.Sprintf("queues: [{name: %s, sqs_attributes: {Policy: %s}}]", q, typo), exitOK, warning, "apply -")

	isREST := func() {
		t.Helper()
		if view := succeeds(t, "standard queue", "queue show", q); strings.Contains(succeeds(t, "", "group list", q), "sqs") {
			t.Errorf("the queue has got an SQS group:\n%s", view)
		}
	}
	isREST()
	succeeds(t, "kind: rest", "export")
	succeeds(t, "", "policy delete", q)
	if isREST(); strings.Contains(succeeds(t, "", "queue show -o json", q), "sqs_attributes") {
		t.Error("the queue still has SQS attributes")
	}
}
