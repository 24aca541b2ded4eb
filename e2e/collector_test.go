//go:build compat

package e2e

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"dms/tenancy/base/testkit"
	"dms/tenancy/base/testkit/porttest"
)

// collected is the output of the program in ./collector: one item per span and per gauge value.
type collected struct {
	mu    sync.Mutex
	items []map[string]string
}

// startCollector returns once the receiver listens.
func startCollector(t *testing.T, program, protocol, address string) *collected {
	cmd := exec.Command(program, protocol, address) // it outlives the service, which pushes when it stops
	cmd.Stderr = os.Stderr
	in, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	var reading sync.WaitGroup
	t.Cleanup(func() {
		_ = in.Close()
		reading.Wait()
		if err := cmd.Wait(); err != nil {
			t.Errorf("collector: %v", err)
		}
	})
	lines, c := bufio.NewReader(out), &collected{}
	if first, err := lines.ReadString('\n'); first != "ready\n" {
		t.Fatalf("the collector printed %q, %v", first, err)
	}
	reading.Go(func() {
		for d := json.NewDecoder(lines); ; {
			var item map[string]string
			if d.Decode(&item) != nil {
				_, _ = io.Copy(io.Discard, lines)
				return
			}
			c.mu.Lock()
			c.items = append(c.items, item)
			c.mu.Unlock()
		}
	})
	return c
}

// await waits for an item with the name and the key=value pairs.
func (c *collected) await(t *testing.T, name string, pairs ...string) {
	t.Helper()
	testkit.Eventually(t, func() (string, bool) {
		c.mu.Lock()
		defer c.mu.Unlock()
		var last map[string]string
		for _, item := range c.items {
			differs := func(pair string) bool {
				key, value, _ := strings.Cut(pair, "=")
				return item[key] != value
			}
			if item["name"] == name {
				if last = item; !slices.ContainsFunc(pairs, differs) {
					return "", true
				}
			}
		}
		return fmt.Sprintf("no %q with %q; the last is %v", name, pairs, last), false
	})
}

const tracedClient = `
import boto3, os
sqs, sns, sts = (boto3.client(name, endpoint_url=os.environ["AWS_ENDPOINT_URL"]) for name in ("sqs", "sns", "sts"))
url = sqs.create_queue(QueueName="orders")["QueueUrl"]
for _ in range(4):
    sqs.send_message(QueueUrl=url, MessageBody="x")
message = sqs.receive_message(QueueUrl=url, WaitTimeSeconds=20)["Messages"][0]
sqs.delete_message(QueueUrl=url, ReceiptHandle=message["ReceiptHandle"])
topic = sns.create_topic(Name="events")["TopicArn"]
sns.publish(TopicArn=topic, Message="x")
sts.get_caller_identity()
`

func TestTheCollectorReceivesMetricsAndSpans(t *testing.T) {
	program := filepath.Join(t.TempDir(), "collector")
	if out, err := exec.CommandContext(t.Context(), "go", "build", "-C", "collector", "-o", program).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	for _, protocol := range []string{"grpc", "http/protobuf"} {
		t.Run(protocol, func(t *testing.T) {
			address := porttest.Address(t)
			received := startCollector(t, program, protocol, address)
			for name, value := range map[string]string{
				"OTEL_EXPORTER_OTLP_ENDPOINT": "http://" + address, "OTEL_EXPORTER_OTLP_PROTOCOL": protocol, "OTEL_EXPORTER_OTLP_COMPRESSION": "gzip",
				"OTEL_METRIC_EXPORT_INTERVAL": "500", "OTEL_BSP_SCHEDULE_DELAY": "100", "OTEL_RESOURCE_ATTRIBUTES": "cluster=paris",
				"OTEL_BSP_MAX_QUEUE_SIZE": "-1", // invalid
			} {
				t.Setenv(name, value)
			}
			p := ownService(t, t.TempDir())
			s, project := newSandbox(t), p.Env.Projects[0]
			s.env = append(s.env, "AWS_ENDPOINT_URL="+p.Env.Endpoint, "AWS_ACCESS_KEY_ID="+project.AccessKey, "AWS_SECRET_ACCESS_KEY="+project.SecretKey)
			s.run(s.home, "/usr/bin/python3", "-c", tracedClient)

			received.await(t, "dms.group.messages_available", "value=3", "queue=orders", "project="+project.ID, "cluster=paris", "service.name=dms")
			received.await(t, "send orders", "messaging.destination.name=orders", "cluster=paris")
			received.await(t, "receive orders", "messaging.destination.name=orders", "messaging.consumer.group.name=sqs")
			received.await(t, "ack orders", "messaging.destination.name=orders", "messaging.consumer.group.name=sqs")
			received.await(t, "send events", "messaging.destination.name=events")
			for _, name := range []string{"SQS.CreateQueue", "SQS.SendMessage", "SQS.DeleteMessage", "SNS.Publish", "STS.GetCallerIdentity"} {
				service, action, _ := strings.Cut(name, ".")
				received.await(t, name, "rpc.system=aws-api", "rpc.service="+service, "rpc.method="+action, "http.response.status_code=200")
			}
			if log := p.Log(); !strings.Contains(log, "OTEL_BSP_MAX_QUEUE_SIZE") || strings.Contains(log, "failed to push") || strings.Contains(log, "OpenTelemetry SDK") {
				t.Errorf("the log is\n%s", log)
			}
		})
	}
}
