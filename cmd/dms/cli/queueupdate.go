package cli

import (
	"cmp"
	"fmt"
	"net/http"
	"strconv"
	"time"

	"dms/facade/api"
	"dms/facade/service/sqsqueue"
	"dms/mapping/domain"

	"github.com/spf13/cobra"
)

func newUpdateQueue() *cobra.Command {
	var o queueFlags
	cmd := call("update QUEUE", "Update a queue's settings", o.update,
		"dms queue update orders --retention 7d --until-consumed=false",
		"dms queue update jobs --visibility-timeout 2m --delay 10s --sqs-attribute ReceiveMessageWaitTimeSeconds=20",
		"dms queue update jobs --dead-letter-queue jobs-dlq --max-consume-count 5")
	cmd.Long = `Update the given settings of a queue, and show it.

--sqs-attribute takes every attribute of the SQS API's SetQueueAttributes. An empty
value removes a policy, and --max-consume-count 0 removes the dead-letter queue.`
	o.addTo(cmd, "")
	cmd.Flags().DurationVar(&o.retention, "retention", 0, "retention period, 1m to 14d")
	Destructive(cmd)
	return cmd
}

func (o *queueFlags) update(s *session, args []string) error {
	change, attributes, err := o.updates(s)
	if err != nil {
		return err
	}
	q, err := s.queue(args[0])
	if err != nil {
		return err
	}
	if o.deadQueue != "" {
		receives := cmp.Or(o.maxConsumeCount, q.MaxConsumeCount)
		if receives == 0 {
			return Usage("--dead-letter-queue requires --max-consume-count, because the queue has none")
		}
		if attributes[sqsqueue.RedrivePolicy], err = s.redrivePolicy(o.deadQueue, receives); err != nil {
			return err
		}
	}
	if err := o.confirmDeletion(s, q, attributes); err != nil {
		return err
	}
	if len(attributes) > 0 {
		err = s.Call(s.cmd.Context(), http.MethodPatch, "/queues/"+q.ID+"/sqs-attributes", api.AttributesChange{Attributes: attributes}, &q)
		s.reportSuspensions(q)
	}
	if err == nil && change != (api.QueueChange{}) {
		if q, err = s.UpdateQueue(s.cmd.Context(), q.ID, change); err != nil && len(attributes) > 0 {
			err = fmt.Errorf("only the SQS attributes were updated: %w", err)
		}
	}
	if err != nil {
		return err
	}
	if s.format == "table" {
		return s.showQueue(q.ID)
	}
	return s.Show(format[queueFormat](q), nil)
}

// updates splits the flags between the two requests. SQS attributes make a REST queue an SQS queue, so it uses them only if needed.
func (o *queueFlags) updates(s *session) (change api.QueueChange, attributes map[string]string, err error) {
	change = o.change(s)
	if attributes, err = o.sqsAttributes(s); err != nil {
		return change, nil, err
	}
	switch {
	case change == (api.QueueChange{}) && len(attributes) == 0 && o.deadQueue == "":
		return change, nil, errNoChange
	case o.deadQueue != "" && s.changed("max-consume-count") && o.maxConsumeCount == 0:
		return change, nil, Usage("--dead-letter-queue cannot be combined with --max-consume-count 0")
	case change.RetentionHours == nil:
	case o.retention < time.Minute || o.retention > domain.MaxRetention:
		return change, nil, Usage("--retention must be from 1m to " + durationText(domain.MaxRetention))
	case o.retention%time.Hour == 0:
		delete(attributes, sqsqueue.RetentionPeriod)
	default:
		change.RetentionHours = nil
	}
	if o.deadQueue != "" {
		change.RedrivePolicy, change.MaxConsumeCount = nil, nil
	}
	return change, attributes, nil
}

// confirmDeletion prompts before an update that deletes messages.
func (o *queueFlags) confirmDeletion(s *session, q api.Queue, attributes map[string]string) error {
	if !prompts(s.cmd) {
		return nil
	}
	retention := o.retention
	if seconds, err := strconv.Atoi(attributes[sqsqueue.RetentionPeriod]); err == nil {
		retention = time.Duration(seconds) * time.Second
	}
	if retention > 0 && retention < q.Retention() {
		if err := s.confirm("Delete the messages of queue %q that are older than %s (%s)", q.Name, durationText(retention), s.describeOlder(q, retention)); err != nil {
			return err
		}
	}
	if o.untilConsumed && q.Keep == "" {
		return s.confirm("Delete the messages of queue %q that all groups have acknowledged (%s)", q.Name, s.describeConsumed(q))
	}
	return nil
}
