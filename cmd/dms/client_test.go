package main

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"dms/tenancy/base/testkit"
	"dms/tenancy/base/testkit/certtest"
	"dms/tenancy/base/testkit/porttest"
)

const testProject = "8f14e45fceea167a5a36dedd4bea2543"

type object = map[string]any

func writeTemp(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// runWith runs a command line, split at spaces, followed by literal arguments.
func runWith(ctx context.Context, stdin io.Reader, stdout, stderr io.Writer, line string, args ...string) int {
	root := newRoot(stdout, stderr)
	root.SetIn(stdin)
	return runRoot(ctx, root, append(strings.Fields(line), args...))
}

// expect checks a command's exit code and a part of its output, and returns its standard output.
func expect(t *testing.T, stdin string, code int, part, line string, args ...string) string {
	t.Helper()
	var stdout, stderr bytes.Buffer
	got := runWith(t.Context(), strings.NewReader(stdin), &stdout, &stderr, line, args...)
	if got != code || !strings.Contains(stdout.String()+stderr.String(), part) {
		t.Fatalf("dms %s: exit code %d, stdout %.500q, stderr %q; want %d and %q", line, got, &stdout, &stderr, code, part)
	}
	return stdout.String()
}

func succeeds(t *testing.T, part, line string, args ...string) string {
	t.Helper()
	return expect(t, "", exitOK, part, line, args...)
}

func fails(t *testing.T, part, line string, args ...string) {
	t.Helper()
	expect(t, "", exitFailure, part, line, args...)
}

// eventually repeats a command until its output contains part.
func eventually(t *testing.T, part, line string) {
	t.Helper()
	testkit.Eventually(t, func() (string, bool) {
		_, stdout, stderr := execute(t, strings.Fields(line)...)
		return stdout + stderr, strings.Contains(stdout, part)
	})
}

// serveTLS starts a node with a private CA and signs in as an operator. It returns the flags for further logins.
func serveTLS(t *testing.T) (connection string) {
	dir, address, ca := t.TempDir(), porttest.Address(t), certtest.NewAuthority(t)
	t.Setenv("XDG_CONFIG_HOME", dir)
	t.Setenv("DMS_ENDPOINT", "")
	succeeds(t, "", "keys init --dir", dir+"/keys", "--secret", dir+"/secret")
	certtest.Write(t, ca.Issue(t, "localhost"), dir+"/api.crt", dir+"/api.key")
	certtest.WriteFile(t, dir+"/dms.yaml", fmt.Appendf(nil, `
api: {listen: %q, tls_cert_file: api.crt, tls_key_file: api.key}
admin: {listen: "127.0.0.1:0"}
cluster: {listen: %q}
disk: {limit: 2GiB, reserve: 1MiB, keep_free: 64MiB}
stop: {drain: 0s}
tenants: {limits: {queues: 100}}
monitoring: {sample_every: 500ms, webhook_allow: ["http://127.0.0.1"]}
targets: {allow: ["http://127.0.0.1"], show_responses: true}
access_keys: [{id: FIRST, secret_file: secret, project: %s, project_name: first, roles: [manager, operator]}]
`, address, porttest.Address(t), testProject))
	secret, err := os.ReadFile(dir + "/secret")
	if err != nil {
		t.Fatal(err)
	}
	var log testkit.Buffer
	done := make(chan int, 1)
	go func() { done <- runWith(t.Context(), nil, &log, &log, "serve --config", dir+"/dms.yaml") }()
	t.Cleanup(func() {
		if code := <-done; code != exitOK {
			t.Errorf("dms serve exited with %d: %s", code, log.String())
		}
	})
	endpoint := " --endpoint https://" + address
	connection = endpoint + " --ca " + writeTemp(t, string(ca.PEM()))
	for {
		var out bytes.Buffer
		if runWith(t.Context(), bytes.NewReader(secret), &out, &out, "login --access-key FIRST --project first"+connection) == exitOK {
			break
		}
		if text := out.String(); len(done) > 0 || !strings.Contains(text, "503") && !strings.Contains(text, "refused") && !strings.Contains(text, "timeout") {
			t.Fatal(text)
		}
		time.Sleep(100 * time.Millisecond)
	}
	text := log.String()
	slow := strings.Count(text, `"status":503`) + strings.Count(text, "startup is slow") // these lines depend on the machine's speed
	if strings.Contains(text, `"level":"ERROR"`) || strings.Count(text, "\n")-slow > 40 {
		t.Errorf("a clean start logs an error or too much:\n%s", text)
	}
	expect(t, string(secret), exitFailure, "use --ca", "login --access-key FIRST"+endpoint)
	return connection
}

func TestClientCommands(t *testing.T) {
	connection := serveTLS(t)
	// Each test gets a queue with its own name, and the group g.
	run := func(name string, test func(*testing.T, string)) {
		t.Run(name, func(t *testing.T) {
			succeeds(t, "", "queue create --max-consume-count 1", name)
			succeeds(t, "", "group create", name, "g")
			test(t, name)
		})
	}
	run("letters", testDeadLetterCommands)
	for name, test := range map[string]func(*testing.T, string){
		"exact": testSendPreservesData, "count": testSendCountsAfterErrors, "pause": testSendFlushesWhenInputPauses,
		"consume": testConsume, "look": testLookingCostsNoAttempt, "dead": testDeadLetters, "manage": testQueueManagement, "operate": testOperations,
		"causes": testCauses, "sqs": testSQSTriage, "topics": testTopics, "policies": testPolicies, "policyfiles": testPolicyFiles,
		"webhooks": testDefinitionWebhooks, "resume": testMessageImportResumes,
		"show": testShowByID, "tail": testTailReportsMissedMessages,
		"policy": testDeliveryPolicy, "webhooklists": testWebhookLists,
		"attributes": testQueueUpdateSetsSQSAttributes, "dedup": testSendDeduplicates,
		"topic": testTopicCommands, "views": testViews, "tailfilter": testTailFilter, "prompts": testPromptsCountMessages,
		"keys": func(t *testing.T, q string) { testKeysAndProfiles(t, q, connection) },
	} {
		run(name, test)
	}
	// These tests mostly wait, and check only their own queues. They cannot call t.Parallel, because serveTLS sets variables.
	var running sync.WaitGroup
	for name, test := range map[string]func(*testing.T, string){
		"targets": testTargets, "transfer": testMessageImportAndExport, "lost": testLostMessages, "push": testHTTPTargets, "bench": testBench,
		"poison": testAFailingMessageIsNamed,
	} {
		running.Go(func() { run(name, test) })
	}
	running.Wait()
}

func testQueueManagement(t *testing.T, q string) {
	succeeds(t, "reservation: 120", "queue update --retention 2h -o yaml", q)
	succeeds(t, "max_consume_count: 1", "queue show -o yaml", q)
	expect(t, "", exitUsage, "nothing to update", "queue update", q)
	succeeds(t, "", "queue tag set", q, "a=1", "b=2")
	succeeds(t, "", "queue tag delete", q, "a")
	succeeds(t, "VALUE\nb    2\n", "queue tag list", q)
	succeeds(t, "2 sent", "message send", q, "a", "b")
	succeeds(t, "1 sent", "message send --delay 1h", q, "later")
	succeeds(t, "later", "message list --delayed", q)
	expect(t, "", exitUsage, "must not be empty", "queue purge --group=", q)
	succeeds(t, "2 messages", "queue purge --group g", q)
	succeeds(t, "2 to replay", "group seek", q, "g", "1h")
	succeeds(t, "1 skipped (dry run)", "group seek --dry-run", q, "g", "2")
	succeeds(t, "", "group delete", q, "g")
	// Column widths depend on the queues of the other subtests.
	if table := succeeds(t, "", "status"); !strings.Contains(strings.Join(strings.Fields(table), " "), q+" (none) - - - 2 ") {
		t.Errorf("the status lacks the 2 messages without a group:\n%s", table)
	}
	succeeds(t, "3 messages would be purged", "queue purge --dry-run", q)
	succeeds(t, "3 messages", "queue purge", q)
	succeeds(t, "0 messages", "queue purge --delayed", q)
}

func testOperations(t *testing.T, _ string) {
	eventually(t, "dms-1  yes", "cluster")
	succeeds(t, "stored_bytes: 16777216", "project create second --stored 16MiB -o yaml")
	eventually(t, " of 16 MiB (", "project list")
	eventually(t, "usage:", "project show second -o yaml")
	succeeds(t, "Secret: ", "project create third --first-key")
	succeeds(t, "at most 7\n", "project update second --queues 7")
	succeeds(t, "", "project delete second")
	fails(t, "not found", "project delete", "")
	fails(t, "no node with this name", "node remove absent")
	fails(t, "no node with this name", "node retire absent")

	const alarm = `{"name":"backlog","metric":"available_messages","comparison":">","threshold":%d}`
	expect(t, fmt.Sprintf(alarm, 1000), exitOK, "threshold: 1000", "alarm create -")
	expect(t, "{\n,}", exitFailure, "line 2: invalid JSON", "alarm create -")
	succeeds(t, "", "alarm replace backlog", writeTemp(t, fmt.Sprintf(alarm, 2000)))
	succeeds(t, "threshold: 2000", "alarm show backlog")
	succeeds(t, "backlog  ok", "alarm list")
	succeeds(t, "muted_until: 1", "alarm mute backlog")
	succeeds(t, "history:", "alarm history backlog")
	succeeds(t, "URL", "alarm test backlog")
	succeeds(t, "", "alarm delete backlog")
	const orphan = `{"name":"orphan","metric":"available_messages","comparison":">","threshold":0,"queue_id":"11111111-1111-4111-8111-111111111111"}`
	expect(t, orphan, exitOK, "orphan", "alarm create -")
	eventually(t, "queue missing", "alarm list")
	succeeds(t, "missing: queue", "alarm show orphan")
	succeeds(t, "", "alarm delete orphan")
	succeeds(t, "", "queue create previewed")
	succeeds(t, "", "queue purge previewed --dry-run")
	eventually(t, "purgeQueue (dry run)", "audit list --action purgeQueue")
	succeeds(t, "", "queue delete previewed")
	eventually(t, "deleteAlarm", "audit list --action deleteAlarm --since 1h")
	eventually(t, "deleteProject", "audit list --service")
	succeeds(t, "intact: true", "audit verify")
	succeeds(t, `"name": "raw"`, `api post /queues {"name":"raw"}`)
	fails(t, "404 DMS.10240406", "api GET /absent")
}

func testKeysAndProfiles(t *testing.T, q, connection string) {
	key := strings.Fields(succeeds(t, "", "key create --permission observe,produce --expires-in 24h --queue", q))
	id, login := key[2], "login limited --access-key "+key[2]+connection
	succeeds(t, "- produce", "key show", id)
	succeeds(t, "expires_at: null", "key update --expires-in 0", id)
	for _, step := range [][2]string{
		{"update --expires-in 48h", "the expiry was never, and is now 2"},
		{"rotate", "the previous secret stays valid until 2"},
		{"rotate", "has ended now, instead of at 2"},
	} {
		if _, _, stderr := execute(t, append(strings.Fields("key "+step[0]), id)...); !strings.Contains(stderr, step[1]) {
			t.Errorf("key %s reports %q, want %q", step[0], stderr, step[1])
		}
	}
	secret := strings.Fields(succeeds(t, "", "key rotate --overlap 0", id))[3]
	expect(t, key[3], exitFailure, "invalid access key", login)
	expect(t, secret, exitFailure, `not "other"`, login+" --project other")
	expect(t, "\ufeff"+secret+"\r\n", exitOK, "current profile", login)
	succeeds(t, "", "profile use default")
	succeeds(t, "1 sent", "message send --profile limited", q, "x")
	fails(t, "403 access_denied: ", "cluster --profile limited")
	if list := succeeds(t, "limited", "profile list -o json"); strings.Contains(list, secret) {
		t.Error("the list of profiles has a secret")
	}

	flags := strings.Fields(connection)
	t.Setenv("DMS_TOKEN", strings.TrimSpace(succeeds(t, "", "token")))
	for name, value := range map[string]string{"ENDPOINT": flags[1], "CA_FILE": flags[3], "PROJECT_ID": testProject, "ACCESS_KEY": ""} {
		t.Setenv("DMS_"+name, value)
	}
	expect(t, secret, exitOK, "DMS_ENDPOINT overrides it", login)
	succeeds(t, "", "profile use default")
	succeeds(t, "", "key delete", id)
	succeeds(t, "", "profile delete limited")
	fails(t, "not found", "profile use limited")
}
