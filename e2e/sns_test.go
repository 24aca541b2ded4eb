//go:build compat

package e2e

import (
	"os/exec"
	"strings"
	"testing"
)

func TestSNSClientsInPython(t *testing.T) {
	t.Parallel()
	s := newSandbox(t).withEndpoint()
	s.run("python", "/usr/bin/python3", "topics.py")
	if got := s.run(s.home, "/usr/bin/python3", "-c", manualBlock(t, "sns.md", "import os")); !strings.Contains(got, `"order": 17`) {
		t.Errorf("the manual's example printed %q", got)
	}
}

func TestSNSClientsInGo(t *testing.T) {
	t.Parallel()
	s := newSandbox(t).withEndpoint()
	program := s.home + "/clients"
	if out, err := exec.CommandContext(t.Context(), "go", "test", "-C", "goclients", "-vet=off", "-c", "-o", program).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	s.run(s.home, program, "-test.timeout=10m")
}

func TestSNSClientsInJavaScript(t *testing.T) {
	t.Parallel()
	installJavaScript(t)
	newSandbox(t).withEndpoint().run("javascript", "node", "--import", "tsx", "--test-reporter=tap", "sns.test.ts")
}

func TestSNSWithTerraform(t *testing.T) {
	t.Parallel()
	applyTerraform(t, `
resource "aws_sqs_queue" "q" {
  for_each = toset(["main", "dead"])
  name     = "sns-terraform-${each.key}"
}
resource "aws_sns_topic" "standard" {
  name         = "sns-terraform"
  display_name = "Orders"
  tags         = { team = "a" }
}
resource "aws_sns_topic" "fifo" {
  name                        = "sns-terraform.fifo"
  fifo_topic                  = true
  content_based_deduplication = true
}
resource "aws_sns_topic_subscription" "filtered" {
  topic_arn            = aws_sns_topic.standard.arn
  protocol             = "sqs"
  endpoint             = aws_sqs_queue.q["main"].arn
  raw_message_delivery = true
  filter_policy_scope  = "MessageBody"
  filter_policy        = jsonencode({ order = { total = [{ numeric = [">", 10] }] } })
  redrive_policy       = jsonencode({ deadLetterTargetArn = aws_sqs_queue.q["dead"].arn })
}
resource "aws_sns_topic_subscription" "plain" {
  topic_arn = aws_sns_topic.fifo.arn
  protocol  = "sqs"
  endpoint  = aws_sqs_queue.q["main"].arn
}
`)
}
