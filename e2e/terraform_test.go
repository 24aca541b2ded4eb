//go:build compat

package e2e

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// applyTerraform applies resources with OpenTofu and the provider block of the manual, and checks that a second plan is empty.
// The returned function runs further commands in the same workspace.
func applyTerraform(t *testing.T, resources string) (tofu func(args ...string) string) {
	t.Helper()
	prefix := cmp.Or(os.Getenv("TOFU_PREFIX"), "/opt/dms-tofu")
	plugins, err := filepath.Glob(prefix + "/plugins/*/hashicorp/aws/*/*")
	if err != nil || len(plugins) != 1 {
		t.Fatalf(`want one AWS provider in %s, found %v: run ".ci/packages compat"`, prefix, plugins)
	}
	s := newSandbox(t)
	s.write("main.tf", manualBlock(t, "sqs.md", `provider "aws"`)+resources)
	// An override needs neither "tofu init" nor a registry.
	config := s.write("tofurc", fmt.Sprintf("provider_installation {\n  dev_overrides {\n    \"hashicorp/aws\" = %q\n  }\n}\n", plugins[0]))
	s.env = append(s.env, "TF_CLI_CONFIG_FILE="+config, "CHECKPOINT_DISABLE=1", "TF_INPUT=0", "TF_CLI_ARGS=-no-color")
	tofu = func(args ...string) string {
		t.Helper()
		return s.run(s.home, prefix+"/bin/tofu", args...)
	}
	tofu("apply", "-auto-approve")
	tofu("plan", "-detailed-exitcode")
	return tofu
}

func TestManualTerraformExample(t *testing.T) {
	t.Parallel()
	tofu := applyTerraform(t, manualBlock(t, "sqs.md", `resource "aws_sqs_queue"`)+`
data "aws_caller_identity" "me" {}
output "account" { value = data.aws_caller_identity.me.account_id }
output "policy" { value = aws_sqs_queue.payments.redrive_policy }
`)
	if got := tofu("output"); !strings.Contains(got, `account = "008965518274"`) || !strings.Contains(got, "008965518274:payments-dlq") {
		t.Errorf("outputs:\n%s", got)
	}
}

func TestTerraformSharesATopicBetweenProjects(t *testing.T) {
	t.Parallel()
	other := service.Env.Projects[1]
	provider := strings.Replace(manualBlock(t, "sqs.md", `provider "aws"`), "{", fmt.Sprintf("{\nalias = \"analytics\"\naccess_key = %q\nsecret_key = %q", other.AccessKey, other.SecretKey), 1)
	tofu := applyTerraform(t, provider+manualBlock(t, "sharing.md", `resource "aws_sns_topic"`)+`
output "topic" { value = aws_sns_topic.orders.arn }
output "queue" { value = aws_sqs_queue.inbox.url }
`)
	s := newSandbox(t).withEndpoint()
	s.run(s.home, "aws", "sns", "publish", "--topic-arn", tofu("output", "-raw", "topic"), "--message", "order 17")
	s.env = append(s.env, "AWS_ACCESS_KEY_ID="+other.AccessKey, "AWS_SECRET_ACCESS_KEY="+other.SecretKey)
	if got := s.run(s.home, "aws", "sqs", "receive-message", "--queue-url", tofu("output", "-raw", "queue"), "--wait-time-seconds", "20"); !strings.Contains(got, "order 17") {
		t.Errorf("the other project received %q", got)
	}
	tofu("destroy", "-auto-approve", "-target=aws_sns_topic_subscription.inbox")
}
