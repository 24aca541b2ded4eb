package cli

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	"dms/facade/api"
	"dms/facade/service/sqsqueue"
	"dms/mapping/domain"
)

// defaultTopicMessageSize is the MaximumMessageSize of a topic that does not set it.
const defaultTopicMessageSize = 256 << 10

func queueDetailsPath(id string) string {
	return "/queues/" + id + "?include_deadletter=true&include_sqs=true"
}

func (s *session) showQueue(id string) error {
	return showView(s, http.MethodGet, queueDetailsPath(id), nil, describeQueue)
}

func describeQueue(q api.Queue) (v view) {
	name, isTopic := strings.CutPrefix(q.Name, domain.TopicPrefix)
	kind := "standard"
	if q.Mode == string(domain.FIFO) {
		kind = "FIFO"
	}
	size := byteSize(q.MaxSize)
	switch {
	case isTopic:
		kind += " topic"
		size = fmt.Sprintf("%s through SNS, %s through REST", byteSize(takeNumber(q.SNS, sqsqueue.MaximumMessageSize, defaultTopicMessageSize)), size)
	case q.IsSQS():
		kind += " SQS queue"
		size = fmt.Sprintf("%s through SQS, %s through REST", byteSize(takeNumber(q.SQS, sqsqueue.MaximumMessageSize, int64(sqsqueue.Attributes(nil).Number(sqsqueue.MaximumMessageSize)))), size)
	default:
		kind += " queue"
	}
	v.add("Name", name)
	v.add("ID", q.ID)
	v.add("Type", kind)
	v.add("Description", api.Value(q.Description))
	v.add("Created", moment(time.UnixMilli(q.CreatedMillis)))
	v.add("URL", q.URL)
	v.add("ARN", q.ARN)
	v.add("Messages", number(q.Messages))
	v.add("Groups", number(q.Groups))
	retention := durationText(time.Duration(takeNumber(q.SQS, sqsqueue.RetentionPeriod, q.Minutes*60)) * time.Second)
	if q.Keep != "" {
		retention += ", or until consumed"
	}
	v.add("Retention", retention)
	v.add("Maximum message size", size)
	describeOptions(&v, q)
	if q.SQS != nil {
		visibility := takeNumber(q.SQS, sqsqueue.VisibilityTimeout, int64(sqsqueue.Attributes(nil).Number(sqsqueue.VisibilityTimeout)))
		v.add("Visibility timeout", durationText(time.Duration(visibility)*time.Second))
	}
	if !isTopic || q.MaxConsumeCount > 0 {
		v.add("Dead letters", deadLettersCell(q))
	}
	var sources []string
	for _, source := range q.DeadSources {
		sources = append(sources, source.Name)
	}
	v.add("Dead-letter queue of", strings.Join(sources, ", "))
	delete(q.SQS, sqsqueue.RedrivePolicy)
	delete(q.SQS, sqsqueue.FifoQueue)
	v.addAll(q.SQS)
	v.addAll(q.SNS)
	for _, warning := range q.Warnings {
		v.add("Warning", warning)
	}
	return v
}

func deadLettersCell(q api.Queue) string {
	if q.MaxConsumeCount == 0 {
		return "off"
	}
	text := "after " + Counted(q.MaxConsumeCount, "failed attempt")
	if target := deadLetterQueueOf(q); target != "" {
		text += ", to " + target
	}
	return text
}

// deadLetterQueueOf returns the name of the queue's dead-letter queue, or else its ARN.
func deadLetterQueueOf(q api.Queue) string {
	var policy struct{ DeadLetterTargetArn string }
	_ = json.Unmarshal([]byte(q.SQS[sqsqueue.RedrivePolicy]), &policy) // most queues have none
	return cmp.Or(q.DeadQueue.Name, policy.DeadLetterTargetArn)
}

// takeNumber removes a numeric attribute and returns its value.
func takeNumber(attributes map[string]string, name string, unset int64) int64 {
	n, err := strconv.ParseInt(attributes[name], 10, 64)
	delete(attributes, name)
	if err != nil {
		return unset
	}
	return n
}
