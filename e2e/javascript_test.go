//go:build compat

package e2e

import (
	"os/exec"
	"sync"
	"testing"
)

var npmInstall = sync.OnceValues(func() ([]byte, error) {
	return exec.Command("npm", "ci", "--prefix", "javascript", "--no-audit", "--no-fund", "--loglevel=error").CombinedOutput()
})

func installJavaScript(t *testing.T) {
	t.Helper()
	if out, err := npmInstall(); err != nil {
		t.Fatalf("npm ci: %v\n%s", err, out)
	}
}

// The SDK for JavaScript and a library that many programs use with it.
func TestSQSClientsInJavaScript(t *testing.T) {
	t.Parallel()
	installJavaScript(t)
	newSandbox(t).withEndpoint().run("javascript", "node", "--test", "--test-reporter=tap", "sqs.test.mjs")
	newSandbox(t).run("javascript", "node", "--input-type=module", "-e",
		`import { ListQueuesCommand, SQSClient } from "@aws-sdk/client-sqs"; await `+manualClient(t, "JavaScript")+`.send(new ListQueuesCommand({}))`)
}
