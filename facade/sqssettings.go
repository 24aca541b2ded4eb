package facade

import (
	"encoding/json"
	"log/slog"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"dms/facade/sqs"
	"dms/mapping/dms"
	"dms/tenancy/audit"
)

// The retention and the dead-letter limit belong to the queue, and either API can change them. The stored SQS attributes only
// preserve how a client has spelled them.

// sqsAttributes returns the stored attributes of a queue, without internal entries. Use sqsSettings to show or compare them.
func sqsAttributes(q dms.Queue) sqs.Attributes {
	all := make(sqs.Attributes, len(q.SQS)+1)
	for name, value := range q.SQS {
		if !strings.HasPrefix(name, "dms.") {
			all[name] = value
		}
	}
	if q.Mode == dms.FIFO {
		all[sqs.FifoQueue] = "true"
	}
	return all
}

// sqsSettings returns the attributes that are in effect.
func sqsSettings(q dms.Queue) sqs.Attributes {
	all := sqsAttributes(q)
	if all.Seconds(sqs.RetentionPeriod) != q.Retention {
		all[sqs.RetentionPeriod] = strconv.Itoa(int(q.Retention / time.Second))
	}
	switch policy := all.Redrive(); {
	case !q.DeadLetters():
		delete(all, sqs.RedrivePolicy)
	case policy.Target != "" && int(policy.Most) != q.MaxConsumeCount:
		policy.Most = sqs.Int(q.MaxConsumeCount)
		text, _ := json.Marshal(policy) // a string and a number cannot fail
		all[sqs.RedrivePolicy] = string(text)
	}
	return all
}

// configuredBySQS reports whether an SQS client has created or changed the queue. A purge does not count.
func configuredBySQS(q dms.Queue) bool {
	return q.SQS != nil && (len(q.SQS) != 1 || q.SQS[dms.SQSForgot] == "")
}

// noteSQSAttributes adds the attributes that a call has set to its audit record, and logs those that are not enforced.
func (a *API) noteSQSAttributes(c *call, given, stored sqs.Attributes) {
	object, set := &eventOf(c.ctx()).object, make(sqs.Attributes)
	for _, name := range slices.Sorted(maps.Keys(given)) {
		set[name] = stored[name]
		object.Attributes = append(object.Attributes, audit.Clip(name+"="+stored[name]))
	}
	for _, warning := range set.Warnings(a.o.Encrypted) {
		a.o.Log.LogAttrs(c.ctx(), slog.LevelWarn, "SQS queue attribute is not enforced",
			slog.String("project", string(c.project.ID)), slog.String("queue", object.Queue), slog.String("warning", warning))
	}
}
