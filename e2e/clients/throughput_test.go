//go:build compat

package clients

import (
	"bufio"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
)

// A driver sends count messages of 1 KiB, or receives and deletes them, with up to 160 in flight.
type driver func(phase, url string, count int)

// BenchmarkSDKs compares the Java SDK's batch manager with the Go SDK's batches of ten. The nodes' CPU time shows whether a
// difference is theirs.
func BenchmarkSDKs(b *testing.B) {
	s := startService(b, nil)
	for name, drive := range map[string]driver{"Go": s.goDriver(b), "Java": s.javaDriver(b)} {
		created, err := s.sqs.CreateQueue(b.Context(), &sqs.CreateQueueInput{QueueName: &name})
		check(b, err)
		phases := []string{"send", "consume"}
		for _, phase := range phases {
			drive(phase, *created.QueueUrl, 20_000) // warms the JVM up
		}
		b.Run(name, func(b *testing.B) {
			for _, phase := range phases {
				begin, cpu := time.Now(), s.CPUTime()
				drive(phase, *created.QueueUrl, (b.N+9)/10*10)
				b.ReportMetric(float64(b.N)/time.Since(begin).Seconds(), phase+"-msgs/s")
				b.ReportMetric(float64((s.CPUTime()-cpu).Microseconds())/float64(b.N), phase+"-node-µs/msg")
			}
		})
	}
}

func (s *service) javaDriver(b *testing.B) driver {
	program := slices.Insert(buildJava(b, "sdk2").main("dms.Throughput"), 1, "-XX:TieredStopAtLevel=4")
	cmd := s.command(b, program)
	cmd.Stderr = os.Stderr
	input, err := cmd.StdinPipe()
	check(b, err)
	output, err := cmd.StdoutPipe()
	check(b, err)
	check(b, cmd.Start())
	b.Cleanup(func() { _ = cmd.Wait() }) // the end of the benchmark kills it
	lines := bufio.NewScanner(output)
	return func(phase, url string, count int) {
		if _, err := fmt.Fprintln(input, phase, url, count); err != nil || !lines.Scan() {
			b.Errorf("the JVM has ended: %v", err)
		}
	}
}

func (s *service) goDriver(b *testing.B) driver {
	var batch []types.SendMessageBatchRequestEntry
	for i := range 10 {
		batch = append(batch, types.SendMessageBatchRequestEntry{Id: aws.String(strconv.Itoa(i)), MessageBody: aws.String(strings.Repeat("x", 1024))})
	}
	send := func(url string) error {
		_, err := s.sqs.SendMessageBatch(b.Context(), &sqs.SendMessageBatchInput{QueueUrl: &url, Entries: batch})
		return err
	}
	consume := func(url string) error {
		var entries []types.DeleteMessageBatchRequestEntry
		for len(entries) < len(batch) {
			out, err := s.sqs.ReceiveMessage(b.Context(), &sqs.ReceiveMessageInput{QueueUrl: &url, MaxNumberOfMessages: int32(len(batch) - len(entries)), WaitTimeSeconds: 20})
			if err != nil {
				return err
			}
			for _, m := range out.Messages {
				entries = append(entries, types.DeleteMessageBatchRequestEntry{Id: m.MessageId, ReceiptHandle: m.ReceiptHandle})
			}
		}
		_, err := s.sqs.DeleteMessageBatch(b.Context(), &sqs.DeleteMessageBatchInput{QueueUrl: &url, Entries: entries})
		return err
	}
	return func(phase, url string, count int) {
		step := map[string]func(string) error{"send": send, "consume": consume}[phase]
		var started atomic.Int64
		var workers sync.WaitGroup
		for range 16 {
			workers.Go(func() {
				for started.Add(int64(len(batch))) <= int64(count) {
					if err := step(url); err != nil {
						b.Error(err)
						return
					}
				}
			})
		}
		workers.Wait()
	}
}
