package main

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"dms/tenancy/testkit"
)

func TestSigningSecretsAsPeopleSaveThem(t *testing.T) {
	const secret = "whsec_YSBrZXkgb2YgdGhpcnR5LXR3byBieXRlczog+//++/8="
	service(t)
	endpoint := httptest.NewServer(http.NotFoundHandler())
	defer endpoint.Close()
	target := func(secret string) string {
		return writeTemp(t, fmt.Sprintf("queues: [{name: q, groups: [{name: g, target: {url: %q, secret: %q}}]}]", endpoint.URL, secret))
	}
	succeeds(t, "", "apply", target(secret))
	succeeds(t, "", "topic create events")
	commands := []string{"group update q g", "group create q other --target-url " + endpoint.URL, "topic subscribe events --url " + endpoint.URL}

	intact, broken := testkit.SavedFiles(secret)
	for name, file := range intact {
		succeeds(t, "", commands[0]+" --secret-file", writeTemp(t, file))
		if out := succeeds(t, "", "apply --dry-run", target(secret)); strings.Contains(out, "replace the secret") {
			t.Errorf("%s: another secret was stored", name)
		}
	}
	broken["cmd.exe quotes"], broken["comment"] = `"`+secret+"\" \r\n", "# production\n"+secret
	for _, command := range commands {
		for _, file := range broken {
			expect(t, file, exitUsage, "--secret-file: ", command+" --secret-file -")
		}
		for _, file := range []string{"SECRET=" + secret, strings.ReplaceAll(secret, "+", "-")} {
			fails(t, "standard base64", command+" --secret-file", writeTemp(t, file))
		}
	}
	for value, want := range map[string]string{
		"${WEBHOOK_SIGNING_SECRET}": "template variable", secret + " ": "standard base64", "\ufeff" + secret: "standard base64",
		intact["UTF-16LE"]: "standard base64", strings.Repeat(" ", 16): "only whitespace",
	} {
		fails(t, want, "apply --dry-run", target(value))
		fails(t, want, "apply --dry-run", writeTemp(t, fmt.Sprintf("alarms: [{name: a, webhooks: [{url: %q, secret: %q}]}]", endpoint.URL, value)))
	}
}
