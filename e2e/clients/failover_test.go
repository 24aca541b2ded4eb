//go:build compat

package clients

import (
	"fmt"
	"io"
	"maps"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"dms/facade/service/sqsqueue"
	"dms/tenancy/base/testkit"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
)

// An application is a producer and a consumer in one process, written as its framework's guide suggests.
//
//   - For each line "DESTINATION BODY GROUP" of its input, it sends a message, and then prints "sent DESTINATION BODY".
//     The destination is the queue "jobs", the queue "steps.fifo", or the topic "events", which delivers to "jobs".
//   - It consumes both queues, and prints "handled BODY" for each message. The body "poison" makes its handler fail.
//   - It logs warnings and errors to standard error, and stops at SIGTERM.
type application struct {
	program []string
	noTopic bool // the framework has no client for SNS
	// explained matches the further log entries that a user of the framework expects.
	explained string
}

const (
	jobs, steps, events = "jobs", "steps.fifo", "events"
	fifoGroups          = 4
	// patience bounds each wait. A failover takes seconds.
	patience = 3 * time.Minute
)

var deadLetterQueues = map[string]string{jobs: "jobs-dlq", steps: "steps-dlq.fifo"}

// survivesFailovers kills and restarts each node in turn while an application works, so that every leader and coordinator fails.
func (s *service) survivesFailovers(t *testing.T, app application) {
	s.createQueues(t)
	p := s.startApplication(t, app)
	p.send(jobs, "poison", "-")
	p.send(steps, "poison", "poison")
	p.work(5)
	for node := range s.Nodes {
		p.produce(10) // the node dies during these
		check(t, s.Kill(node))
		p.work(10)
		check(t, s.Launch())
		p.work(10)
		_, err := s.Run(t.Context())
		check(t, err)
	}
	p.await("the queues to empty", func() bool { return s.count(t, jobs)+s.count(t, steps) == 0 })
	p.stop()

	for _, queue := range deadLetterQueues {
		// A repeated send to a standard queue is a second message.
		if got := slices.Compact(s.drain(t, queue)); !slices.Equal(got, []string{"poison"}) {
			t.Errorf("%s has %q, want only the failing message", queue, got)
		}
	}
	if problem := orderProblem(p.printed("handled")); problem != "" {
		t.Error(problem)
	}
	for _, entry := range unexplained(p.log.String(), app.explained) {
		t.Errorf("the log has an unexplained entry:\n%s", entry)
	}
	t.Logf("%d messages were handled %d times", len(p.bodies), len(p.printed("handled")))
}

// createQueues creates the application's queues and its topic.
func (s *service) createQueues(t *testing.T) {
	s.apply(t, `
queues:
  - {name: jobs, sqs_attributes: {VisibilityTimeout: 5}, dead_letter_queue: jobs-dlq, max_consume_count: 6}
  - {name: jobs-dlq, sqs_attributes: {VisibilityTimeout: 60}}
  - {name: steps.fifo, sqs_attributes: {VisibilityTimeout: 5}, dead_letter_queue: steps-dlq.fifo, max_consume_count: 6}
  - {name: steps-dlq.fifo}
topics:
  - name: events
    subscriptions: [{queue: jobs, attributes: {RawMessageDelivery: "true"}}]
`)
}

// count returns the number of messages in a queue, including those in flight.
func (s *service) count(t *testing.T, queue string) (n int) {
	out, err := s.sqs.GetQueueAttributes(t.Context(), &sqs.GetQueueAttributesInput{QueueUrl: &queue, AttributeNames: []types.QueueAttributeName{"All"}})
	check(t, err)
	counts := sqsqueue.Attributes(out.Attributes)
	return counts.Number(sqsqueue.ApproximateVisible) + counts.Number(sqsqueue.ApproximateInFlight) + counts.Number(sqsqueue.ApproximateDelayed)
}

// drain receives the bodies in a queue until a poll is empty.
func (s *service) drain(t *testing.T, queue string) (bodies []string) {
	for {
		out, err := s.sqs.ReceiveMessage(t.Context(), &sqs.ReceiveMessageInput{QueueUrl: &queue, MaxNumberOfMessages: 10, WaitTimeSeconds: 2})
		check(t, err)
		if len(out.Messages) == 0 {
			return bodies
		}
		for _, m := range out.Messages {
			bodies = append(bodies, aws.ToString(m.Body))
		}
	}
}

// process is a running application.
type process struct {
	t           *testing.T
	app         application
	cmd         *exec.Cmd
	input       io.Writer
	output, log testkit.Buffer
	exited      chan struct{}
	rounds      int
	bodies      map[string]bool // that must be handled
}

func (s *service) startApplication(t *testing.T, app application) *process {
	topic := "arn:aws:sns:local-1:" + sqsqueue.Account(s.Projects[0].ID) + ":" + events
	p := &process{t: t, app: app, cmd: s.command(t, app.program, "TOPIC_ARN="+topic), exited: make(chan struct{}), bodies: make(map[string]bool)}
	p.cmd.Stdout, p.cmd.Stderr = &p.output, &p.log
	var err error
	p.input, err = p.cmd.StdinPipe()
	check(t, err)
	check(t, p.cmd.Start())
	go func() {
		defer close(p.exited)
		_ = p.cmd.Wait() // stop checks the status
	}()
	t.Cleanup(func() {
		<-p.exited
		t.Logf("the application's log:\n%s", &p.log)
	})
	return p
}

func (p *process) send(destination, body, group string) {
	_, err := fmt.Fprintln(p.input, destination, body, group)
	check(p.t, err)
}

// produce requests a message for each destination in each round.
func (p *process) produce(rounds int) {
	for range rounds {
		p.rounds++
		for _, destination := range []string{jobs, steps, events} {
			if destination != events || !p.app.noTopic {
				body := fmt.Sprintf("%s-%d", destination, p.rounds)
				p.send(destination, body, fmt.Sprint("group-", p.rounds%fifoGroups))
				p.bodies[body] = true
			}
		}
		time.Sleep(20 * time.Millisecond) // paces the load
	}
}

// work produces messages, and waits until every message so far has been handled.
func (p *process) work(rounds int) {
	p.produce(rounds)
	p.await("every message to be handled", func() bool { return len(p.missing()) == 0 })
}

func (p *process) missing() []string {
	missing := maps.Clone(p.bodies)
	for _, body := range p.printed("handled") {
		delete(missing, body)
	}
	return slices.Sorted(maps.Keys(missing))
}

// printed returns the rest of each output line that starts with the word.
func (p *process) printed(word string) (all []string) {
	for line := range strings.Lines(p.output.String()) {
		if rest, ok := strings.CutPrefix(line, word+" "); ok {
			all = append(all, strings.TrimSpace(rest))
		}
	}
	return all
}

func (p *process) await(what string, done func() bool) {
	p.t.Helper()
	testkit.WaitWithin(p.t, patience, func() (string, bool) {
		select {
		case <-p.exited:
			p.t.Fatalf("the application has ended: %v", p.cmd.ProcessState)
		default:
		}
		return fmt.Sprintf("waiting for %s; %d are sent, and these are not handled: %q", what, len(p.printed("sent")), p.missing()), done()
	})
}

func (p *process) stop() {
	check(p.t, p.cmd.Process.Signal(syscall.SIGTERM))
	<-p.exited
	const jvmAfterSIGTERM = 128 + int(syscall.SIGTERM)
	if status := p.cmd.ProcessState.ExitCode(); status != 0 && status != jvmAfterSIGTERM {
		p.t.Errorf("the application did not shut down gracefully: %v", p.cmd.ProcessState)
	}
}

// orderProblem reports a FIFO message that was handled before its predecessor in its group. A message may be handled again.
func orderProblem(handled []string) string {
	seen := make(map[int]bool)
	for _, body := range handled {
		var n int
		if _, err := fmt.Sscanf(body, steps+"-%d", &n); err != nil {
			continue
		}
		if n > fifoGroups && !seen[n-fifoGroups] {
			return fmt.Sprintf("%s was handled before its predecessor: %q", body, handled)
		}
		seen[n] = true
	}
	return ""
}

// Every application logs its failing handler. It may log a broken connection, and after a slow failover a 503 or a late deletion.
const alwaysExplained = `poison|Connection reset|Broken pipe|failed to respond|service temporarily unavailable|receipt handle has expired|^NOTE: Picked up JDK_JAVA_OPTIONS`

// logEntry matches the start of an entry. The lines up to the next one, such as a stack trace, belong to it.
var logEntry = regexp.MustCompile(`(?m)^(\S+ +)?(WARN|WARNING|ERROR|SEVERE)\b`)

// unexplained returns the entries of a log that match no expected pattern.
func unexplained(log, explained string) (entries []string) {
	expected := regexp.MustCompile(strings.TrimSuffix(alwaysExplained+"|"+explained, "|"))
	for entry := range strings.SplitSeq(logEntry.ReplaceAllString(log, "\x00$0"), "\x00") {
		if strings.TrimSpace(entry) != "" && !expected.MatchString(entry) {
			entries = append(entries, entry)
		}
	}
	return entries
}

func TestFailoverChecksFindViolations(t *testing.T) {
	if problem := orderProblem([]string{"steps.fifo-2", "steps.fifo-1", "jobs-9", "steps.fifo-5", "steps.fifo-1", "steps.fifo-9"}); problem != "" {
		t.Errorf("redeliveries and interleaved groups are allowed, but: %s", problem)
	}
	if orderProblem([]string{"steps.fifo-5", "steps.fifo-1"}) == "" {
		t.Error("a message overtook its predecessor unnoticed")
	}
	const odd = "[main] ERROR Worker - InternalError\n\tat Worker.run\n"
	if got := unexplained("[main] WARN Worker - failed\nCaused by: poison\n"+odd+"WARNING closed\n", "closed"); !slices.Equal(got, []string{odd}) {
		t.Errorf("the unexplained entries are %q, want %q", got, odd)
	}
}
