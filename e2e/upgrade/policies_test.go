//go:build durability

package upgrade

import (
	"fmt"
	"net/http"
	"os/exec"
	"strings"
	"testing"

	"dms/deploy/backup"
	"dms/deploy/backup/backupstore"
	"dms/facade/api"
	"dms/facade/service/sqsqueue"
	"dms/mapping/policy"
)

func TestStoredPoliciesAreListedAndThenEnforced(t *testing.T) {
	t.Parallel()
	const (
		deny    = `{"Sid":"Guard","Effect":"Deny","Principal":"*","Action":["sqs:SendMessage","sns:Publish"]}`
		unknown = `{"Sid":"Network","Effect":"Deny","Principal":"*","Action":"*","Condition":{"StringNotEquals":{"aws:sourceVpc":"a"}}}`
	)
	old := released[plainRelease]
	c := startCluster(t, old, nil)
	user, url, project := customerAt(t, c, 0), "http://"+c.Nodes[0].Address, c.Projects[0]
	partner := sqsqueue.Account(c.Projects[1].ID)
	grant := `{"Effect":"Allow","Principal":{"AWS":"` + partner + `"},"Action":"*"}`
	run := func(program string, args ...string) string {
		t.Helper()
		cmd := exec.CommandContext(t.Context(), program, args...)
		cmd.Env = []string{"HOME=" + t.TempDir(), "DMS_ENDPOINT=" + url, "DMS_PROJECT_ID=" + project.ID, "DMS_TOKEN=" + project.Token}
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("dms %s: %v: %s", args, err, out)
		}
		return string(out)
	}
	save := func(program string, flags ...string) string {
		to := t.TempDir()
		run(program, append([]string{"backup", "--to", to, "--url", url, "--keys", c.KeysFolder(), "--project", project.ID}, flags...)...)
		return to
	}
	attributes := func(statements string) string { return fmt.Sprintf(`{"Policy":%q}`, `{"Statement":[`+statements+`]}`) }
	define := func(kind, field, name, statements string) {
		user.call(nil, "POST", "/definitions", fmt.Sprintf(`{%q:[{"name":%q,%q:%s}]}`, kind, name, field, attributes(statements)))
	}
	define("queues", "sqs_attributes", "closed", deny)
	define("queues", "sqs_attributes", "unknown", unknown)
	define("queues", "sqs_attributes", "shared", grant)
	define("topics", "attributes", "news", deny)
	for _, listing := range []string{run(present, "policy", "list"), run(present, "restore", "--from", save(old), "--list")} {
		for _, want := range []string{`"Guard" denies sqs:SendMessage`, `"Guard" denies sns:Publish`, `"Network" is not enforced`, partner} {
			if !strings.Contains(listing, want) {
				t.Errorf("the listing lacks %q:\n%s", want, listing)
			}
		}
	}

	restartWith(t, c, present, stopAll)
	user = customerAt(t, c, 0)
	var list api.QueueList
	user.call(&list, "GET", "/queues", "")
	paths := make(map[string]string)
	for _, q := range list.Queues {
		paths[q.Name] = "/queues/" + q.ID
	}
	for name, want := range map[string]int{"closed": http.StatusForbidden, "topic:news": http.StatusForbidden, "unknown": http.StatusCreated} {
		got, err := user.client.Do(t.Context(), "POST", user.base+paths[name]+"/messages", `{"messages":[{"body":"x"}]}`)
		if must(t, err); got.Status != want {
			t.Errorf("send to %s: got %v, want status %d", name, got, want)
		}
	}
	expectDormant := func(when string, want bool) {
		t.Helper()
		store, err := backupstore.Open(save(present, "--unencrypted"), "")
		must(t, err)
		index, err := backup.Open(t.Context(), store, nil)
		must(t, err)
		summary, err := backup.Summarize(t.Context(), store, index.Projects[0])
		must(t, err)
		if got := policy.Compile(summary.Policies["shared"]).Grants()[0].Project == ""; got != want {
			t.Errorf("%s: the grant is dormant: %t", when, got)
		}
	}
	expectDormant("after the upgrade", true)
	user.call(nil, "PATCH", paths["shared"]+"/sqs-attributes", `{"attributes":`+attributes(grant)+`}`)
	expectDormant("after it was set again", false)

	restartWith(t, c, old, stopAll)
	user = customerAt(t, c, 0)
	define("queues", "sqs_attributes", "shared", grant+","+deny)
	restartWith(t, c, present, stopAll)
	expectDormant("after 0.7.0 has replaced it", true)
}
