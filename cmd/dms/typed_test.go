package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"dms/tenancy/base/testkit/porttest"
)

// TestCommandsDoWhatWasTyped checks that a command has the effect that its input states, or says why not.
func TestCommandsDoWhatWasTyped(t *testing.T) {
	service(t, "--any-credentials")
	for name, test := range map[string]func(*testing.T){
		"profiles": testProfileSelection, "environment": testEnvironmentBesideAProfile, "credentials": testCredentialMistakes,
		"flags": testFlagRules, "sequences": testSequencesAreUnambiguous, "deletions": testDeletionsNameDependents,
		"stdin": testDashIsStandardInput, "attributes": testAttributeFlags, "empty": testEmptyBodies,
		"plans": testPlansShowValues, "values": testDefinitionValues, "fifo": testFIFODefinitions, "spellings": testSpellingsAreEqual,
		"applies": testSimultaneousApplies, "subscribes": testSimultaneousSubscribes,
		"defaults": testPlansShowDefaults, "deleted targets": testDeletedTargetsAreNoDependents, "durations": testAttributeDurations,
	} {
		t.Run(name, test)
	}
}

func isUsage(t *testing.T, part, line string, args ...string) {
	t.Helper()
	expect(t, "", exitUsage, part, line, args...)
}

func contains(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("want %q in:\n%s", part, text)
		}
	}
}

// withoutEnvironment unsets the variables of dev.env, and returns their values by the names without DMS_.
func withoutEnvironment(t *testing.T) map[string]string {
	t.Setenv("XDG_CONFIG_HOME", t.TempDir())
	env := make(map[string]string)
	for _, pair := range os.Environ() {
		if name, value, _ := strings.Cut(pair, "="); strings.HasPrefix(name, "DMS_") {
			env[strings.TrimPrefix(name, "DMS_")] = value
			t.Setenv(name, "")
		}
	}
	return env
}

func testProfileSelection(t *testing.T) {
	env := withoutEnvironment(t)
	login := "login --endpoint " + env["ENDPOINT"] + " --access-key "
	expect(t, env["SECRET_KEY"], exitOK, `"default"`, login+env["ACCESS_KEY"])
	expect(t, env["SECRET_KEY2"], exitOK, `"production"`, login+env["ACCESS_KEY2"]+" --profile production")
	if all := readProfiles(t).Profiles; all["default"].Project != env["PROJECT_ID"] || all["production"].Project != env["PROJECT2_ID"] {
		t.Error("the profiles have the wrong projects")
	}
	isUsage(t, "one profile name", login+"K staging --profile production")
	isUsage(t, "--profile must not be empty", "queue list --profile=")
	for _, line := range []string{"backup --profile production", "profile use default --project x", "dev --ca x", "keys init -o json"} {
		isUsage(t, "does not apply", line)
	}
	if help := succeeds(t, "--to", "backup --help"); strings.Contains(help, "--profile") {
		t.Errorf("the help lists a flag that the command rejects:\n%s", help)
	}
}

func testEnvironmentBesideAProfile(t *testing.T) {
	succeeds(t, "", "queue create in-first")
	env := withoutEnvironment(t)
	expect(t, env["SECRET_KEY"], exitOK, "", "login --endpoint "+env["ENDPOINT"]+" --access-key "+env["ACCESS_KEY"])
	succeeds(t, "in-first", "queue list --project", env["PROJECT_NAME"])
	fails(t, "belongs to project", "queue list --project", env["PROJECT2_NAME"])
	t.Setenv("DMS_PROJECT_ID", env["PROJECT2_ID"])
	fails(t, "belongs to project", "queue delete in-first")
	fails(t, "belongs to project", "queue delete in-first --profile default")
	succeeds(t, "in-first", "queue list --project", env["PROJECT_ID"])

	t.Setenv("DMS_PROJECT_ID", "")
	t.Setenv("DMS_ACCESS_KEY", env["ACCESS_KEY2"])
	fails(t, "DMS_SECRET_KEY is not", "queue list")
	t.Setenv("DMS_SECRET_KEY", env["SECRET_KEY2"])
	fails(t, "not found", "queue show in-first")
	succeeds(t, "", "queue show in-first --profile default")
	t.Setenv("DMS_CA_FILE", "absent.pem")
	fails(t, "absent.pem", "queue list --profile default")
}

func testCredentialMistakes(t *testing.T) {
	env := withoutEnvironment(t)
	login, secret := "login --endpoint "+env["ENDPOINT"]+" --access-key "+env["ACCESS_KEY"], env["SECRET_KEY"]
	expect(t, `"`+secret+"\"\r\n", exitFailure, "the secret: the value is in quotes", login)
	expect(t, "# production\n"+secret, exitFailure, "several lines", login)
	expect(t, secret, exitOK, "", login)
	path := filepath.Join(os.Getenv("XDG_CONFIG_HOME"), "dms", "profiles.yaml")
	saved, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct{ old, new, want string }{
		{"secret:", "secret_key:", `unknown key "secret_key": valid keys are endpoint, project, access_key, secret, ca_file, token_file, oidc, supersedes` + "\n"},
		{"secret:", "#", "no secret"},
		{secret, "“" + secret + "”", "secret: typographic quotes"},
	} {
		if err := os.WriteFile(path, bytes.Replace(saved, []byte(tt.old), []byte(tt.new), 1), 0o600); err != nil {
			t.Fatal(err)
		}
		fails(t, tt.want, "queue list")
	}
	t.Setenv("DMS_ENDPOINT", env["ENDPOINT"])
	t.Setenv("DMS_TOKEN", `"`+env["TOKEN"]+`"`)
	fails(t, "DMS_TOKEN: the value is in quotes", "queue list")
}

func testFlagRules(t *testing.T) {
	id := strings.TrimSpace(succeeds(t, "", "queue create flags --max-consume-count 010 --description="))
	succeeds(t, "max_consume_count: 10\n", "queue show flags -o yaml")
	succeeds(t, "", "group create flags g")
	succeeds(t, "", "queue create queue")
	for line, want := range map[string]string{
		"message redrive flags g --filter=":                                             "--filter must not be empty",
		"message export flags - --group=":                                               "--group must not be empty",
		"message list flags --tag=":                                                     "--tag must not be empty",
		"queue purge flags --group a --group g":                                         "--group takes one value",
		"message fail flags g handle --delay -5s":                                       "must not be negative",
		"group update flags g --rate 1.000":                                             "thousands separator",
		"group update flags g --rate NaN":                                               "expected a number",
		"message list flags --limit 0":                                                  "at least 1",
		"message consume flags g --max 0":                                               "at least 1",
		"message consume flags g --wait 0":                                              "1s to 60s",
		"message consume flags g --all-tags":                                            "requires --tag",
		"message consume flags g --raw -o json":                                         "--raw cannot",
		"message match flags x --group g --policy-scope x":                              "requires --policy",
		"message redrive flags g --to queue":                                            "ambiguous",
		"message consume flags g --dead --tag a":                                        "not filtered",
		"message list flags --cause x":                                                  "requires --dead",
		"queue tag set flags team":                                                      "name=value",
		"topic create t.fifo --fifo=false":                                              "must not",
		"queue create q --sqs --retention 1d --sqs-attribute MessageRetentionPeriod=60": "cannot be combined",
	} {
		isUsage(t, want, line)
	}
	succeeds(t, "", "queue create", id)
	succeeds(t, "name: flags", "queue show -o yaml", id)
}

func testSequencesAreUnambiguous(t *testing.T) {
	succeeds(t, "", "queue create numbered --max-consume-count 1")
	succeeds(t, "", "group create numbered g")
	ids := strings.Fields(succeeds(t, "", "message send --ids numbered first second third"))
	delayed := strings.TrimSpace(succeeds(t, "", "message send --ids --delay 1h numbered later"))
	if table := succeeds(t, delayed, "message list numbered --delayed"); strings.Contains(table, "SEQUENCE") {
		t.Errorf("delayed messages have sequences:\n%s", table)
	}
	if list := succeeds(t, delayed, "message list numbered --delayed -o json"); strings.Contains(list, "sequence") {
		t.Errorf("delayed messages have sequences:\n%s", list)
	}
	fails(t, "is delayed", "message skip numbered g", delayed)
	contains(t, succeeds(t, "", "message dead-letter numbered g 3"), "dead-lettered message 3", ids[2], `"third"`)
	eventually(t, "\n3  ", "message list numbered --dead")
	contains(t, succeeds(t, "", "message list numbered --dead -o yaml"), "- sequence: 3\n", "dead_letter_sequence: 1\n")
	succeeds(t, "\n"+ids[2], "message consume numbered g --dead --wait 60s")
	contains(t, succeeds(t, "", "message skip numbered g", ids[1]), "skipped message 2", `"second"`)
	succeeds(t, `"id": "`+ids[0], "message skip numbered g 1 -o json")
}

func testDeletionsNameDependents(t *testing.T) {
	applies(t, `
queues:
- {name: needed, sqs_attributes: {}}
- {name: failing, dead_letter_queue: needed, max_consume_count: 1}
- {name: forwarding, groups: [{name: copy, target: needed}]}
- other
topics: [{name: feed, subscriptions: [needed, {queue: other, dead_letter_queue: needed}]}]
alarms: [{name: watching, queue: needed, metric: queued_messages, comparison: ">", threshold: 1}]`, "")
	key := strings.Fields(succeeds(t, "", "key create --queue needed --permission produce"))[2]
	want := []string{
		`queue "failing" loses its dead-letter queue`, `group "copy" of queue "forwarding" loses its target`,
		`its subscription to topic "feed" stays, and keeps new messages as its dead letters`, `subscription "other" of topic "feed" loses its dead-letter queue`,
		`alarm "watching"`, "access key " + key,
	}
	testDeletionPrompt(t, "queue delete needed", want)
	contains(t, succeeds(t, `deleted queue "needed"`, "queue delete needed"), want...)
	succeeds(t, `deleted subscription "needed" of topic "feed"`, "topic unsubscribe feed needed")
	succeeds(t, `queue "other" gets no more messages`, "topic delete feed")
	succeeds(t, `deleted group "copy" of queue "forwarding" with a backlog of 0 messages`, "group delete forwarding copy")
	succeeds(t, `"deleted": "alarm`, "alarm delete watching -o json")
}

func testDashIsStandardInput(t *testing.T) {
	succeeds(t, "", "queue create piped")
	expect(t, "a\nb\n", exitOK, "2 sent", "message send piped -")
	if got := succeeds(t, "", "message show piped 2 --raw"); got != "b" {
		t.Errorf("the second body is %q", got)
	}
	isUsage(t, "only once", "message send piped - -")
	isUsage(t, "only once", "message send piped --file - --file -")
	expect(t, `{"total": 5}`, exitOK, "body.total is 5", "message match piped - --filter body.total>9")
	applies(t, "queues: [{name: piped-copy, sqs_attributes: {}}]\ntopics: [{name: piped, subscriptions: [{queue: piped-copy, attributes: {RawMessageDelivery: true}}]}]", "")
	expect(t, "from stdin", exitOK, "", "topic publish piped -")
	receives(t, "piped-copy", "from stdin")
	expect(t, `{"name":"piped-api"}`, exitOK, "piped-api", "api POST /queues -")
}

func testAttributeFlags(t *testing.T) {
	succeeds(t, "", "topic create attributes")
	for _, command := range []string{"topic publish attributes x ", "message send topic:attributes x "} {
		isUsage(t, `or write '"v=a=1,b=2"' for one`, command+"-a v=a=1,b=2")
		isUsage(t, "given twice", command+"-a v=1 -a v=2")
		isUsage(t, "name=value", command+"-a =1")
	}
	isUsage(t, "both", "topic publish attributes x -a v=1 --number v=2")
	isUsage(t, "name=number", `topic publish attributes x --number v="2"`)
	succeeds(t, "result: match", `topic test attributes x -a "v=a=1,b=2" -o yaml --filter attributes.v=='a=1,b=2'`)
}

func testEmptyBodies(t *testing.T) {
	applies(t, "queues: [{name: empty-sqs, sqs_attributes: {}}, empty-rest]\ntopics: [empty]", "")
	for _, q := range []string{"empty-sqs", "topic:empty"} {
		fails(t, "empty body", "message send", q, "--file", writeTemp(t, ""))
		fails(t, "empty body", "message send", q, "")
		expect(t, `{"body":""}`, exitFailure, "empty body", "message import", q, "-")
	}
	isUsage(t, "must not be empty", "topic publish empty -")
	succeeds(t, "1 sent", "message send empty-rest --file", writeTemp(t, ""))
}

func testPlansShowValues(t *testing.T) {
	host, long := "http://"+porttest.Address(t), strings.Repeat("body.a == 1 && ", 9)
	file := func(name string, attempts int) string {
		return strings.NewReplacer("HOST", host, "NAME", name, "LONG", long, "ATTEMPTS", fmt.Sprint(attempts)).Replace(`
queues:
- plan-partner
- plan-sandbox
- name: plan
  tags: {env: NAME}
  groups:
  - {name: hook, target: {url: "HOST/NAME?token=secret-NAME&v=secret", secret: a-long-secret-of-NAME}}
  - {name: copy, filter: 'LONG body.b == "NAME"', target: plan-NAME}
alarms: [{name: plan, queue: plan-NAME, metric: queued_messages, comparison: ">", threshold: ATTEMPTS}]`)
	}
	applies(t, file("partner", 1), "push hook to "+host+"/partner?")
	var plan struct{ Changes []struct{ Details []string } }
	if err := json.Unmarshal([]byte(expect(t, file("sandbox", 2), exitOK, "", "apply --dry-run -o json -")), &plan); err != nil {
		t.Fatal(err)
	}
	details := fmt.Sprint(plan)
	contains(t, details, fmt.Sprintf(`"%s/partner?token=HIDDEN&v=HIDDEN" -> "%[1]s/sandbox?token=CHANGED&v=HIDDEN"`, host),
		`tag env: "partner" -> "sandbox"`, `target: "plan-partner" -> "plan-sandbox"`, `== \"partner\"" -> `, `== \"sandbox\""`)
	if strings.Contains(details, "secret-") {
		t.Errorf("the plan has a secret: %s", details)
	}
	applies(t, "queues: [{name: plan-source, dead_letter_queue: plan-sandbox, max_consume_count: 1}]", "")
	applies(t, "queues: [{name: plan-source, max_consume_count: 0}]", `dead_letter_queue: "plan-sandbox" -> ""`)
	succeeds(t, "", "alarm delete plan")
}

func testDefinitionValues(t *testing.T) {
	subscription := func(policy string) string {
		return "topics: [{name: t, subscriptions: [{queue: q, attributes: {FilterPolicy: " + policy + "}}]}]"
	}
	for file, want := range map[string]string{
		subscription(`{plan: [“paid”]}`):                                             "FilterPolicy: typographic quotes",
		subscription(`{‘plan’: [paid]}`):                                             "FilterPolicy: typographic quotes",
		subscription(`'{"plan": [“paid”]}'`):                                         "typographic quote “",
		subscription(`{n: [{numeric: [">", 1.000]}]}`):                               "thousands separator",
		"queues: [{name: q, groups: [{name: g, delivery: {max_in_flight: 1.000}}]}]": "1.000 in max_in_flight is ambiguous",
		"queues: [{name: q, sqs_attributes: {VisibilityTimeout: 1.000}}]":            "thousands separator",
		"queues: [{name: q, groups: [{name: g, filter: body == “a”}]}]":              "typographic quotes",
		"alarms: [{name: a, threshold: 2.500}]":                                      "thousands separator",
		"queues: [{name: q, groups: [{name: g, target: {secret: “abc”}}]}]":          "secret: typographic quotes",
		"queues: [{name: q, retention_hours: 90m}]":                                  "whole number of hours",
	} {
		expect(t, file, exitFailure, want, "apply --dry-run -")
	}
	expect(t, subscription(`{plan: ["“paid”", it’s]}`), exitOK, "", "apply --dry-run -")
	applies(t, `queues:
- {name: durations, description: “Quoted” text, retention_hours: 1d12h, groups: [{name: g, delivery: {retry: {min_seconds: 5s, max_seconds: 1h}}}]}
- {name: durations-sqs, sqs_attributes: {VisibilityTimeout: 2m}}`, "")
	contains(t, succeeds(t, "", "export"), "retention_hours: 36", "max_seconds: 3600", `VisibilityTimeout: "120"`, "“Quoted” text")
}

func testFIFODefinitions(t *testing.T) {
	expect(t, "queues: [{name: a.fifo, sqs_attributes: {FifoQueue: false}}]", exitFailure, "remove the attribute or the suffix", "apply -")
	expect(t, "queues: [{name: a, sqs_attributes: {FifoQueue: false}}]", exitFailure, "remove it for a standard queue", "apply -")
	expect(t, "queues: [{name: ordered, sqs_attributes: {FifoQueue: true}}]", exitFailure, `ends in ".fifo"`, "apply -")
	applies(t, "queues: [{name: ordered, queue_mode: FIFO, sqs_attributes: {}}]", "create")
	succeeds(t, "4d, or until consumed", "queue show ordered")
	applies(t, "queues: [{name: ordered, sqs_attributes: {FifoQueue: true}}]", "unchanged")
	// The export of a REST FIFO queue that an SQS client has configured.
	applies(t, `queues: [{name: exported, queue_mode: FIFO, keep: retention, max_consume_count: 0, sqs_attributes: {MessageRetentionPeriod: "259200"}}]`, "create")
	succeeds(t, " 3d\n", "queue show exported")
}

func testSpellingsAreEqual(t *testing.T) {
	const arn = "arn:aws:sqs:us-east-1:000000000000:"
	applies(t, `
queues:
- {name: spelled, dead_letter_queue: spelled-dlq, max_consume_count: 3, sqs_attributes: {Policy: {Statement: [{Effect: Allow, Action: [a, b], Resource: [c]}]}}}
- {name: spelled-dlq, sqs_attributes: {RedriveAllowPolicy: {redrivePermission: byQueue, sourceQueueArns: ["arn:aws:sqs:eu-west-1:000000000000:spelled"]}}}
topics: [{name: spelled, subscriptions: [{queue: spelled, dead_letter_queue: spelled-dlq, attributes: {FilterPolicy: {k: [a, b]}}}]}]`, "")
	create := func(queue, name, value, want string) {
		t.Helper()
		sqsQuery(t, "Action=CreateQueue&QueueName="+queue+"&Attribute.1.Name="+name+"&Attribute.1.Value="+url.QueryEscape(value), want)
	}
	policy := `{"maxReceiveCount":"3","deadLetterTargetArn":"` + arn + `spelled-dlq"}`
	create("spelled", "RedrivePolicy", policy, "<QueueUrl>")
	create("spelled", "RedrivePolicy", strings.Replace(policy, "-dlq", "", 1), "QueueAlreadyExists")
	create("spelled", "Policy", `{"Statement":{"Effect":"Allow","Resource":"c","Action":["b","a"]}}`, "<QueueUrl>")
	create("spelled", "Policy", `{"Statement":{"Effect":"Allow","Resource":"c","Action":"a"}}`, "QueueAlreadyExists")
	create("spelled-dlq", "RedriveAllowPolicy", `{"sourceQueueArns":["`+arn+`spelled"],"redrivePermission":"byQueue"}`, "<QueueUrl>")
	sqsQuery(t, "Action=SetQueueAttributes&QueueUrl=spelled&Attribute.1.Name=RedrivePolicy&Attribute.1.Value="+url.QueryEscape(policy), "<SetQueueAttributesResponse")
	sqsQuery(t, url.Values{
		"Action": {"Subscribe"}, "Version": {"2010-03-31"}, "TopicArn": {strings.Replace(arn, "sqs", "sns", 1) + "spelled"}, "Protocol": {"sqs"}, "Endpoint": {arn + "spelled"},
		"Attributes.entry.1.key": {"RedrivePolicy"}, "Attributes.entry.1.value": {`{"deadLetterTargetArn":"` + arn + `spelled-dlq"}`},
		"Attributes.entry.2.key": {"FilterPolicy"}, "Attributes.entry.2.value": {`{"k":["b","a"]}`},
	}.Encode(), "<SubscriptionArn>")
}

// simultaneously runs command lines, and returns their exit codes and output.
func simultaneously(t *testing.T, lines ...string) (codes []int, output string) {
	codes, outputs := make([]int, len(lines)), make([]bytes.Buffer, len(lines))
	var running sync.WaitGroup
	for i, line := range lines {
		running.Go(func() { codes[i] = runWith(t.Context(), nil, &outputs[i], &outputs[i], line) })
	}
	running.Wait()
	for _, out := range outputs {
		output += out.String()
	}
	return codes, output
}

func testSimultaneousApplies(t *testing.T) {
	for round := range 5 {
		apply := "apply " + writeTemp(t, fmt.Sprintf(`
queues: [{name: raced%[1]d, groups: [a, {name: b, filter: body == 1}]}]
topics: [{name: raced%[1]d, subscriptions: [raced%[1]d]}]
alarms:
- {name: once%[1]d, queue: raced%[1]d, group: a, metric: available_messages, comparison: ">", threshold: 1}
- &twice {name: twice%[1]d, metric: queued_messages, comparison: ">", threshold: 1}
- *twice`, round))
		if codes, output := simultaneously(t, apply, apply, apply, apply); fmt.Sprint(codes) != "[0 0 0 0]" {
			t.Fatalf("exit codes %v:\n%s", codes, output)
		}
		list := succeeds(t, "", "alarm list")
		if strings.Count(list, fmt.Sprint("once", round)) != 1 || strings.Count(list, fmt.Sprint("twice", round)) != 2 {
			t.Fatalf("round %d:\n%s", round, list)
		}
	}
}

func testSimultaneousSubscribes(t *testing.T) {
	succeeds(t, "", "queue create subscriber")
	for round := range 10 {
		topic := fmt.Sprint("contested", round)
		succeeds(t, "", "topic create", topic)
		var lines []string
		for i := range 4 {
			lines = append(lines, fmt.Sprintf(`topic subscribe %s --queue subscriber --filter-policy {"n":[%d]}`, topic, i))
		}
		codes, output := simultaneously(t, lines...)
		if strings.Count(output, "already subscribed") != 3 {
			t.Fatalf("exit codes %v:\n%s", codes, output)
		}
		for i, code := range codes {
			if code == exitOK {
				succeeds(t, fmt.Sprintf("[%d]", i), "topic filter", topic, "subscriber")
			}
		}
		succeeds(t, "", "topic unsubscribe", topic, "subscriber")
		fails(t, "subscriber", "topic filter", topic, "subscriber", `{"n":[0]}`) // it must not subscribe again
		succeeds(t, "", "topic delete", topic)
	}
}
