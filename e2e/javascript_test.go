//go:build compat

package e2e

import (
	"os"
	"os/exec"
	"testing"
)

// The SDK for JavaScript and a library that many programs use with it.
func TestSQSClientsInJavaScript(t *testing.T) {
	t.Parallel()
	p := service.Env.Projects[0]
	for _, args := range [][]string{{"npm", "ci", "--no-audit", "--no-fund", "--loglevel=error"}, {"node", "--test", "--test-reporter=tap", "sqs.test.mjs"}} {
		cmd := exec.CommandContext(t.Context(), args[0], args[1:]...)
		cmd.Dir = "javascript"
		cmd.Env = append(os.Environ(), "AWS_ENDPOINT_URL="+service.Env.Endpoint, "AWS_REGION=local-1", "AWS_ACCESS_KEY_ID="+p.AccessKey, "AWS_SECRET_ACCESS_KEY="+p.SecretKey)
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%v: %v\n%s", args, err, out)
		}
	}
	newSandbox(t).run("javascript", "node", "--input-type=module", "-e",
		`import { ListQueuesCommand, SQSClient } from "@aws-sdk/client-sqs"; await `+manualClient(t, "JavaScript")+`.send(new ListQueuesCommand({}))`)
}
