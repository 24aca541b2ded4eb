package main

import (
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
)

// startService starts a development service, and returns the flags that select it for a backup or restore.
func startService(t *testing.T) string {
	service(t)
	return " --url " + os.Getenv("DMS_ENDPOINT") + " --keys " + serviceKeys()
}

func TestRestoreSaysFirstWhatWillNotWork(t *testing.T) {
	endpoint := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer endpoint.Close()
	hasAll := func(output string, parts ...string) {
		t.Helper()
		for _, part := range parts {
			if !strings.Contains(output, part) || strings.Contains(output, "TOKEN") {
				t.Errorf("%q is missing, or a token is shown:\n%s", part, output)
			}
		}
	}
	dir, original := t.TempDir(), startService(t)
	secret := writeTemp(t, "a secret of the endpoint")
	succeeds(t, "", "queue create orders")
	succeeds(t, "", "group create orders hook --target-url "+endpoint.URL+"/TOKEN --secret-file", secret)
	succeeds(t, "", "key create --role producer --description checkout")
	expect(t, `{"name":"backlog","metric":"available_messages","comparison":">","threshold":100,
		"webhooks":[{"url":"https://alerts.invalid/TOKEN","secret":"a secret of the endpoint"}]}`, exitOK, "", "alarm create -")
	succeeds(t, "", "backup --project demo --to "+dir+original)
	restore := "restore --from " + dir
	succeeds(t, "  queue orders\n  needs sealing key 1\n", restore+" --list")
	succeeds(t, "would fail: project "+os.Getenv("DMS_PROJECT_ID"), restore+" --verify"+original)
	fails(t, "already has queues", restore+original)

	const copyID = "0123456789abcdef0123456789abcdef"
	hasAll(onTerminal(t, restore+" --yes --as "+copyID+original, "", ""),
		`HTTP target "hook" of queue "orders" will send nothing: its secret belongs to the original`, `its name is "demo-89abcdef"`, "Restored 1 project")
	succeeds(t, "Backed up 1 project", "backup --project demo --to "+t.TempDir()+original)

	succeeds(t, "", "queue delete orders")
	hasAll(onTerminal(t, restore+original, "[y/N]", "n\r"), "will call "+endpoint.URL+` for HTTP target "hook" of queue "orders"`, "nothing was changed")
	fails(t, "orders", "queue show orders")
	hasAll(onTerminal(t, restore+" --hold"+original, "", ""), "once activated, will call "+endpoint.URL, "Restored 1 project")

	restore += " --backup-keys " + serviceKeys()
	other := startService(t)
	screen := onTerminal(t, restore+other, "[y/N]", "y\r")
	before, after, _ := strings.Cut(screen, "[y/N]")
	hasAll(before, `("checkout") will not be restored`, `alarm "backlog" will not be restored`, `"hook" of queue "orders" will send nothing`, "original keys directory")
	hasAll(after, "Restored 1 project")
	if strings.Contains(screen, "will call") {
		t.Errorf("a broken target or alarm is listed as a caller:\n%s", screen)
	}
}
