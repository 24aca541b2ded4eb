package cli

import (
	"encoding/json"
	"fmt"
	"net/http"
	"time"

	"dms/facade/api"
	"dms/facade/definitions"
	"dms/facade/service/sqsqueue"
	"dms/mapping/domain"

	"github.com/spf13/cobra"
)

// queueFlags are the settings that "queue create" and "queue update" share.
type queueFlags struct {
	description                  string
	maxConsumeCount              int
	untilConsumed                bool
	retention, visibility, delay time.Duration
	options                      domain.Options
	deadQueue                    string
	attributes                   []string
}

// addTo adds all flags but --retention. sqsOnly starts the help of those that set SQS attributes.
func (o *queueFlags) addTo(cmd *cobra.Command, sqsOnly string) {
	f := cmd.Flags()
	f.StringVar(&o.description, "description", "", "description of the queue")
	f.IntVar(&o.maxConsumeCount, "max-consume-count", 0, "failed deliveries before a message is dead-lettered; 0 is never")
	f.BoolVar(&o.untilConsumed, "until-consumed", false, "delete messages once all groups have acknowledged them")
	addOptionFlags(cmd, &o.options)
	f.DurationVar(&o.visibility, "visibility-timeout", 0, sqsOnly+"how long a message that an SQS client receives stays hidden (initially 30s)")
	f.DurationVar(&o.delay, "delay", 0, sqsOnly+"delay of new messages, up to 15m")
	f.StringVar(&o.deadQueue, "dead-letter-queue", "", sqsOnly+"move messages to this `queue` after --max-consume-count receives")
	f.StringArrayVar(&o.attributes, "sqs-attribute", nil, sqsOnly+"another queue attribute as `name=value`; repeatable")
	allowEmpty(cmd, "description")
}

// change returns the settings on the command line that are not SQS attributes.
func (o *queueFlags) change(s *session) api.QueueChange {
	c := api.QueueChange{
		Description: ifChanged(s, "description", o.description), RetentionHours: ifChanged(s, "retention", int(o.retention/time.Hour)),
		RedrivePolicy: ifChanged(s, "max-consume-count", "disable"), Keep: ifChanged(s, "until-consumed", "retention"),
		OptionsChange: givenOptions(s, o.options),
	}
	if o.maxConsumeCount > 0 {
		c.RedrivePolicy, c.MaxConsumeCount = new("enable"), &o.maxConsumeCount
	}
	if o.untilConsumed {
		c.Keep = new("until_consumed")
	}
	return c
}

// sqsAttributes returns the SQS attributes on the command line, except for the policy of --dead-letter-queue.
func (o *queueFlags) sqsAttributes(s *session) (map[string]string, error) {
	given, err := parsePairs("--sqs-attribute", o.attributes)
	if err != nil {
		return nil, err
	}
	attributes := make(map[string]string)
	for name, value := range given {
		attributes[name] = definitions.InUnit(name, value)
	}
	for _, f := range []struct {
		flag, attribute string
		duration        *time.Duration
	}{
		{"retention", sqsqueue.RetentionPeriod, &o.retention}, {"visibility-timeout", sqsqueue.VisibilityTimeout, &o.visibility},
		{"delay", sqsqueue.DelaySeconds, &o.delay}, {"dead-letter-queue", sqsqueue.RedrivePolicy, nil}, {"max-consume-count", sqsqueue.RedrivePolicy, nil},
	} {
		switch _, both := given[f.attribute]; {
		case !s.changed(f.flag):
		case both:
			return nil, Usage(fmt.Sprintf("--%s cannot be combined with --sqs-attribute %s", f.flag, f.attribute))
		case f.duration == nil:
		case *f.duration%time.Second != 0:
			return nil, Usage("--" + f.flag + " must be whole seconds")
		default:
			attributes[f.attribute] = number(int64(*f.duration / time.Second))
		}
	}
	return attributes, nil
}

// redrivePolicy returns the attribute that moves messages to the named queue after a number of receives.
func (s *session) redrivePolicy(deadQueue string, receives int) (string, error) {
	q, err := s.queue(deadQueue)
	if err != nil {
		return "", err
	}
	var dead api.Queue
	if err := s.Call(s.cmd.Context(), http.MethodGet, queueDetailsPath(q.ID), nil, &dead); err != nil {
		return "", err
	}
	policy, err := json.Marshal(object{"deadLetterTargetArn": dead.ARN, "maxReceiveCount": receives})
	return string(policy), err
}
