package cli

import (
	"cmp"
	"fmt"
	"net/http"
	"strings"
	"time"

	"dms/facade/api"
	"dms/facade/service/sqsqueue"
	"dms/mapping/domain"

	"github.com/spf13/cobra"
)

type createQueueFlags struct {
	queueFlags
	name        string
	fifo, isSQS bool
}

func newCreateQueue() *cobra.Command {
	var o createQueueFlags
	cmd := call("create NAME", "Create a queue", o.run,
		"dms queue create orders --max-consume-count 5 --retention 7d", "dms queue create payments --fifo",
		"dms queue create jobs --sqs --visibility-timeout 2m --dead-letter-queue jobs-dlq --max-consume-count 5")
	cmd.Long = `Create a queue and print its ID.

With --sqs, the queue is the same as one from the SQS API's CreateQueue: it has a
consumer group for SQS clients, and deletes messages once they are consumed. The name
of an SQS FIFO queue ends in ".fifo".`
	f := cmd.Flags()
	f.BoolVar(&o.fifo, "fifo", false, "preserve message order within each group key")
	o.addTo(cmd, "with --sqs: ")
	f.DurationVar(&o.retention, "retention", 0, "retention period in whole hours, 1h to 14d; with --sqs, from 1m")
	f.BoolVar(&o.isSQS, "sqs", false, "create an SQS queue")
	return cmd
}

func (o *createQueueFlags) run(s *session, args []string) error {
	o.name = args[0]
	create := o.createREST
	if o.isSQS {
		create = o.createSQS
	}
	id, rest, err := create(s)
	if err != nil {
		return err
	}
	if rest != (api.QueueChange{}) {
		if _, err := s.UpdateQueue(s.cmd.Context(), id, rest); err != nil {
			return fmt.Errorf(`queue %q was created, but lacks a setting; set it with "dms queue update": %w`, o.name, err)
		}
	}
	return s.Show(map[string]string{"id": id, "name": o.name}, [][]string{{id}})
}

// createREST returns the queue's ID, and the settings that the API accepts only in an update.
func (o *createQueueFlags) createREST(s *session) (id string, rest api.QueueChange, err error) {
	for _, flag := range []string{"visibility-timeout", "delay", "dead-letter-queue", "sqs-attribute"} {
		if s.changed(flag) {
			return "", rest, Usage("--" + flag + " requires --sqs")
		}
	}
	q := api.NewQueue{Name: o.name, QueueChange: o.change(s)}
	if q.RetentionHours != nil && (o.retention < time.Hour || o.retention > domain.MaxRetention || o.retention%time.Hour != 0) {
		return "", rest, Usage("--retention must be whole hours from 1h to " + durationText(domain.MaxRetention))
	}
	if o.fifo {
		q.Mode = new(string(domain.FIFO))
	}
	rest.RetentionHours, q.RetentionHours, q.Description = q.RetentionHours, nil, api.UnlessZero(o.description)
	id, err = s.CreateQueue(s.cmd.Context(), q)
	return id, rest, err
}

// createSQS is createREST for an SQS queue.
func (o *createQueueFlags) createSQS(s *session) (id string, rest api.QueueChange, err error) {
	attributes, err := o.initialAttributes(s)
	if err != nil {
		return "", rest, err
	}
	var created api.Ref
	err = s.Call(s.cmd.Context(), http.MethodPost, "/sqs-queues", api.NewAWSQueue{Name: o.name, Attributes: attributes}, &created)
	rest = api.QueueChange{Description: ifChanged(s, "description", o.description), OptionsChange: givenOptions(s, o.options)}
	return created.ID, rest, err
}

func (o *createQueueFlags) initialAttributes(s *session) (map[string]string, error) {
	attributes, err := o.sqsAttributes(s)
	switch fifo := strings.HasSuffix(o.name, sqsqueue.FIFO); {
	case err != nil:
		return nil, err
	case o.fifo && !fifo:
		return nil, Usage(fmt.Sprintf("the name of an SQS FIFO queue must end in %q", sqsqueue.FIFO))
	case s.changed("fifo") && !o.fifo && fifo:
		return nil, Usage(fmt.Sprintf("a name that ends in %q contradicts --fifo=false", sqsqueue.FIFO))
	case s.changed("until-consumed") && !o.untilConsumed:
		return nil, Usage("an SQS queue always deletes consumed messages")
	case s.changed("dead-letter-queue") != (o.maxConsumeCount > 0):
		return nil, Usage("with --sqs, --dead-letter-queue and --max-consume-count must be set together")
	case fifo:
		attributes[sqsqueue.FifoQueue] = cmp.Or(attributes[sqsqueue.FifoQueue], "true")
	}
	if o.maxConsumeCount > 0 {
		attributes[sqsqueue.RedrivePolicy], err = s.redrivePolicy(o.deadQueue, o.maxConsumeCount)
	}
	return attributes, err
}
