package cli

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"dms/cmd/dms/migrate"
	"dms/facade/api"
	"dms/facade/definitions"
	"dms/facade/service/sqsqueue"
	"dms/tenancy/base/tick"

	"github.com/spf13/cobra"
)

func newMigrate() *cobra.Command {
	return Family("migrate", "Move queues, topics and messages in from Amazon SQS and SNS", newMigrateDefinitions(), newMigrateMessages())
}

// fromSource creates a command that reads an SQS and SNS account.
func fromSource(use, short, long string, run func(*session, *migrate.Source, []string) error, examples ...string) *cobra.Command {
	var o migrate.Options
	cmd := call(use, short, func(s *session, args []string) error {
		o.TargetEndpoint, o.TargetKey = s.profile.Endpoint, s.profile.AccessKey
		o.MFACode = s.askMFACode
		source, err := migrate.Open(s.cmd.Context(), o)
		if err != nil {
			return err
		}
		return run(s, source, args)
	}, examples...)
	cmd.Long = long + `

A name can contain the wildcard *. The source uses the AWS SDK's credentials and settings
(AWS_* variables, ~/.aws, roles), and the project those of every dms command.`
	cmd.Flags().StringVar(&o.Profile, "source-profile", "", "AWS profile of the source")
	cmd.Flags().StringVar(&o.Region, "source-region", "", "AWS region of the source")
	cmd.Flags().StringVar(&o.Endpoint, "source-endpoint", "", "`URL` of a source other than Amazon, such as ElasticMQ, LocalStack or another DMS")
	return cmd
}

// askMFACode prompts on standard error, because standard output may be the definitions file.
func (s *session) askMFACode(device string) (string, error) {
	s.cmd.PrintErrf("MFA code for %s: ", Plain(device))
	return interruptible(s.cmd.Context(), func() (code string, _ error) {
		if _, err := fmt.Fscanln(s.cmd.InOrStdin(), &code); err != nil {
			return "", fmt.Errorf("the profile has mfa_serial, but standard input has no code: %w", err)
		}
		return code, nil
	})
}

func newMigrateDefinitions() *cobra.Command {
	return fromSource("definitions [NAME...]", "Print the queues and topics of an SQS and SNS account as a definitions file",
		`Print the source's queues and topics, or the named ones, for "dms apply" in this project.
Nothing is changed. Settings that cannot be translated, and objects that cannot be read,
are listed on standard error, and in the file's field "omitted".`, func(s *session, source *migrate.Source, names []string) error {
			if len(names) == 0 {
				names = []string{"*"}
			}
			file, err := source.Definitions(s.cmd.Context(), names, sqsqueue.Account(s.profile.Project))
			if err != nil {
				return err
			}
			for _, note := range file.Omitted {
				s.cmd.PrintErrln("not translated:", Plain(note))
			}
			s.cmd.PrintErrf("read %s and %s from %s\n", Counted(len(file.Queues), "queue"), Counted(len(file.Topics), "topic"), source)
			if text, _ := toJSON(file); len(text) > definitions.MaxFileSize {
				s.cmd.PrintErrln(`warning: "dms apply" accepts 1 MiB; if the file is larger, write several files by giving names`)
			}
			return s.showDetails(file)
		}, "dms migrate definitions --source-profile production > definitions.yaml",
		"dms migrate definitions 'orders*' --source-endpoint http://127.0.0.1:4566 --source-region us-east-1")
}

func newMigrateMessages() *cobra.Command {
	var m migrate.Move
	cmd := fromSource("messages NAME...", "Move the messages of SQS queues to the project's queues of the same names",
		`Receive each message from the source, store it in DMS, and then delete it at the source.
Bodies, attributes, trace headers, group and deduplication IDs, and the order of each FIFO
group are kept. The command can be killed and repeated: within the queue's deduplication
window (2 minutes; FIFO: 5), no message is stored twice.

A message that DMS rejects stays at the source, and so do the later ones of its FIFO group.

The exit status is 0 only if all queues are known to be empty. The counts of Amazon SQS can
lag by a minute, so they must stay at zero for that long, while receives return nothing.`, func(s *session, source *migrate.Source, names []string) error {
			if m.Visibility < 2*time.Second || m.Visibility > time.Minute {
				return Usage("--visibility-timeout must be 2s to 1m, so that a repeat falls within the deduplication window")
			}
			if m.CountLag < 0 {
				return Usage("--count-lag must not be negative")
			}
			m.Source, m.Target = source, s.Client
			return s.move(&m, names)
		}, "dms migrate messages '*' --source-profile production", "dms migrate messages orders orders-dlq --source-profile production --follow")
	cmd.Flags().BoolVarP(&m.Follow, "follow", "f", false, "keep moving new messages until interrupted")
	cmd.Flags().BoolVar(&m.Force, "force", false, "also move queues whose maxReceiveCount is 1, or whose destination is nearly full")
	cmd.Flags().DurationVar(&m.CountLag, "count-lag", migrate.CountLag, "how long the source's message counts can lag; 0s if they are exact")
	cmd.Flags().DurationVar(&m.Visibility, "visibility-timeout", 30*time.Second, "how long received messages stay hidden at the source if the command is killed")
	Destructive(cmd)
	return cmd
}

func (s *session) move(m *migrate.Move, names []string) error {
	var mu sync.Mutex
	status := newProgress(s.cmd)
	m.Report = func(text string) {
		mu.Lock()
		defer mu.Unlock()
		status.clear()
		s.cmd.PrintErrln("warning:", Plain(text))
	}
	n, err := m.Prepare(s.cmd.Context(), names)
	if err != nil {
		return err
	}
	if err := s.confirm("Move the messages of %s from %s, and delete them there", Counted(n, "queue"), m.Source); err != nil {
		return err
	}
	var results []migrate.Result
	running, done := context.WithCancel(context.Background())
	go func() {
		defer done()
		results = m.Run(s.cmd.Context())
	}()
	for seconds := 1; tick.Sleep(running, time.Second); seconds++ {
		moved, backlog := m.Progress()
		line := fmt.Sprintf("%d moved; the source had about %d", moved, backlog)
		if left, ok := m.Confirming(); ok {
			line = fmt.Sprintf("%d moved; the source seems empty, and must stay so for %s", moved, left.Round(time.Second))
		}
		if mu.Lock(); isTerminal(status.out) {
			status.show(line)
		} else if seconds%30 == 0 {
			s.cmd.PrintErrln(line)
		}
		mu.Unlock()
	}
	status.clear()
	return s.showMoved(results)
}

// showMoved returns an error unless every queue of the source is known to be empty.
func (s *session) showMoved(results []migrate.Result) (err error) {
	table := [][]string{{"QUEUE", "MOVED", "REJECTED", "REMAINING", "ERROR"}}
	var unfinished, unconfirmed int
	for _, r := range results {
		remaining := "unknown"
		if r.Remaining != nil {
			remaining = number(*r.Remaining)
		}
		switch {
		case r.Error != "", r.Rejected > 0, api.Value(r.Remaining) > 0:
			unfinished++
		case r.Remaining == nil:
			unconfirmed++
		}
		table = append(table, []string{r.Queue, number(r.Moved), number(r.Rejected), remaining, r.Error})
	}
	switch {
	case unfinished > 0:
		err = fmt.Errorf("messages remain in %s of the source; fix any reported problem, and repeat the command", Counted(unfinished, "queue"))
	case unconfirmed > 0:
		err = fmt.Errorf("%s of the source may still have messages; run the command without --follow until it ends", Counted(unconfirmed, "queue"))
	}
	return errors.Join(err, s.Show(results, table))
}
