//go:build compat

package e2e

import (
	"os"
	"os/exec"
	"strings"
	"testing"
)

// Amazon's command line, with the commands of deploy/docs/guide/sqs.md. Debian's version does not read AWS_ENDPOINT_URL yet.
func TestSQSFromTheCommandLine(t *testing.T) {
	t.Parallel()
	p := service.Env.Projects[0]
	env := append(os.Environ(), "AWS_REGION=local-1", "AWS_ACCESS_KEY_ID="+p.AccessKey, "AWS_SECRET_ACCESS_KEY="+p.SecretKey, "AWS_CONFIG_FILE=/dev/null", "AWS_SHARED_CREDENTIALS_FILE=/dev/null")
	aws := func(args ...string) string {
		t.Helper()
		cmd := exec.CommandContext(t.Context(), "/usr/bin/aws", append([]string{"--endpoint-url", service.Env.Endpoint, "--output", "text", "sqs"}, args...)...)
		cmd.Env = env
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("aws sqs %v: %v\n%s", args, err, out)
		}
		return strings.TrimSpace(string(out))
	}
	url := aws("create-queue", "--queue-name", "cli-orders")
	aws("send-message", "--queue-url", "cli-orders", "--message-body", "hello")
	if got := aws("receive-message", "--queue-url", "cli-orders", "--query", "Messages[0].Body"); got != "hello" {
		t.Errorf("the message is %q, want hello", got)
	}
	if got := aws("list-queues", "--queue-name-prefix", "cli-orders", "--query", "QueueUrls"); got != url {
		t.Errorf("the queues are %s, want %s", got, url)
	}
	aws("delete-queue", "--queue-url", url)
}
