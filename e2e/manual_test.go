//go:build compat

package e2e

import (
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
)

// manualPage returns a guide with the address and key of the shared service.
func manualPage(t *testing.T, name string) string {
	t.Helper()
	page, err := os.ReadFile("../deploy/docs/guide/" + name)
	if err != nil {
		t.Fatal(err)
	}
	p := service.Env.Projects[0]
	return strings.NewReplacer("127.0.0.1:8080", strings.TrimPrefix(service.Env.Endpoint, "http://"), "KEY:SECRET", p.AccessKey+":"+p.SecretKey).Replace(string(page))
}

// manualBlock returns the first code block of a guide that contains part.
func manualBlock(t *testing.T, name, part string) string {
	t.Helper()
	for i, block := range strings.Split(manualPage(t, name), "```") {
		if _, code, _ := strings.Cut(block, "\n"); i%2 == 1 && strings.Contains(code, part) {
			return code
		}
	}
	t.Fatalf("%s has no code block with %s", name, part)
	return ""
}

// manualClient returns the code in a client's row of the SQS guide.
func manualClient(t *testing.T, client string) string {
	t.Helper()
	row := regexp.MustCompile(`\| ` + client + " \\| `(.*)`").FindStringSubmatch(manualPage(t, "sqs.md"))
	if row == nil {
		t.Fatalf("sqs.md has no row for %s", client)
	}
	return strings.ReplaceAll(row[1], "`, `", "\n")
}

func TestManualCLIExample(t *testing.T) {
	t.Parallel()
	s := newSandbox(t)
	s.write(".dms/dev.env", "export AWS_ENDPOINT_URL=$DMS_ENDPOINT\n")
	if out := s.run(s.home, "sh", "-euc", manualBlock(t, "sqs.md", "create-queue")); !strings.Contains(out, `"Body": "hello"`) {
		t.Errorf("the message was not received:\n%s", out)
	}
}

func TestManualPythonExamples(t *testing.T) {
	t.Parallel()
	s := newSandbox(t)
	s.write("celeryconfig.py", manualClient(t, "Celery"))
	s.run(s.home, "/usr/bin/python3", "-c", `import boto3, celery
celery.Celery(config_source="celeryconfig").send_task("task", queue="manual-celery")
assert `+manualClient(t, "boto3")+`.receive_message(QueueUrl="manual-celery", WaitTimeSeconds=20)["Messages"]`)
}

func TestManualFirstQueue(t *testing.T) {
	t.Parallel()
	s := newSandbox(t).withEndpoint()
	s.run(s.home, binary, "queue", "create", "manual-jobs", "--sqs")
	program := strings.ReplaceAll(manualBlock(t, "sqs.md", "get_queue_by_name"), "jobs", "manual-jobs")
	if out := s.run(s.home, "/usr/bin/python3", "-c", program); !strings.Contains(out, "hello") {
		t.Errorf("the message was not received:\n%s", out)
	}
}

func TestManualGoExamples(t *testing.T) {
	t.Parallel()
	s := newSandbox(t)
	source := s.write("main.go", `package main
import (
	"context"
	"os"
	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/huaweicloud/huaweicloud-sdk-go-v3/core/auth/basic"
	dms "github.com/huaweicloud/huaweicloud-sdk-go-v3/services/dms/v2"
	"github.com/huaweicloud/huaweicloud-sdk-go-v3/services/dms/v2/model"
)
func must(_ any, err error) { if err != nil { panic(err) } }
func main() {
	cfg := aws.Config{Region: "local-1", Credentials: credentials.NewStaticCredentialsProvider(os.Getenv("DMS_ACCESS_KEY"), os.Getenv("DMS_SECRET_KEY"), "")}
	must(`+manualClient(t, "Go")+`.ListQueues(context.Background(), nil))
	`+manualBlock(t, "migrate.md", "NewDmsClient")+`
	must(client.ListQueues(&model.ListQueuesRequest{}))
}`)
	if out, err := exec.CommandContext(t.Context(), "go", "build", "-o", s.home+"/example", source).CombinedOutput(); err != nil {
		t.Fatalf("build the examples: %v\n%s", err, out)
	}
	s.run(s.home, s.home+"/example")
}
