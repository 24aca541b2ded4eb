package domain

import (
	"encoding/json"
	"regexp"
	"slices"
	"strings"
)

// Keys of NewQueue.SQS that describe a dead-letter queue, besides SQSDeadQueue.
const (
	SQSRedrivePolicy      = "RedrivePolicy"
	SQSRedriveAllowPolicy = "RedriveAllowPolicy"
	// SQSDeadQueueARN is the ARN in the redrive policy. It is present only if the caller who set the policy manages the whole
	// project, and so may also use a future queue of that name.
	SQSDeadQueueARN = "dms.dead-letter-arn"
)

// DeadQueueName returns the name by which the redrive policy finds a recreated dead-letter queue, or "" if it is bound to an ID.
func (q NewQueue) DeadQueueName() string {
	var policy struct {
		DeadLetterTargetArn string `json:"DeadLetterTargetArn"`
	}
	arn := q.SQS[SQSDeadQueueARN]
	// A node of an earlier version keeps the stored ARN when it changes the policy.
	if arn == "" || json.Unmarshal([]byte(q.SQS[SQSRedrivePolicy]), &policy) != nil || policy.DeadLetterTargetArn != arn {
		return ""
	}
	return arn[strings.LastIndexByte(arn, ':')+1:]
}

// DeadLettersGoTo reports whether target, an existing queue, is the dead-letter queue of q. A recreated queue must have the
// same mode as q, and its redrive allow policy must admit q.
func (q NewQueue) DeadLettersGoTo(target Queue) bool {
	switch {
	case !q.DeadLetters():
		return false
	case q.DeadQueueID() == target.Ref.Queue:
		return true
	case q.DeadQueueName() != target.Name || q.Mode != target.Mode:
		return false
	}
	allowed, _ := RedriveAllowed(target.SQS[SQSRedriveAllowPolicy], strings.TrimSuffix(q.SQS[SQSDeadQueueARN], target.Name)+q.Name)
	return allowed
}

// Holder is a dead-letter queue, and which of its messages a request means.
type Holder struct {
	Queue QueueID `json:"Queue"`
	// From is the name of the queue or topic whose dead letters are meant. "" means those of all sources.
	From         string  `json:"From,omitempty"`
	Subscription GroupID `json:"Subscription,omitempty"` // narrows From to one subscription
	Shared       bool    `json:"Shared,omitempty"`       // instead of From: only the dead letters of other projects' topics
	// OnlyFailed excludes the messages that were sent to the queue like to any other. An SQS move task takes those too.
	OnlyFailed bool `json:"OnlyFailed,omitempty"`
}

// Selects reports whether the request means a message of the dead-letter queue.
func (h Holder) Selects(l DeadLetter) bool {
	switch {
	case h.Shared:
		return strings.Contains(l.QueueName, ":"+TopicPrefix)
	case h.From == "":
		return l.QueueName != "" || !h.OnlyFailed
	}
	return l.QueueName == h.From && (h.Subscription == "" || l.Group == h.Subscription)
}

// DeadLetterQueue is a Holder with the groups that send its dead letters. The group of an SQS queue has only its queue.
type DeadLetterQueue struct {
	Holder
	Sources []Group
}

// QueueARNPrefix matches a queue's ARN up to its name. It captures the part before the account number, and that number.
var QueueARNPrefix = regexp.MustCompile(`(arn:[\w-]+:sqs:[\w-]*:)(\d{12}):`)

// WithoutRegion removes the region from all queue ARNs in a text. A queue has no region: each client sees it in its own.
func WithoutRegion(text string) string {
	return QueueARNPrefix.ReplaceAllString(text, "arn:aws:sqs::${2}:")
}

// maxRedriveSources limits the sourceQueueArns of a redrive allow policy.
const maxRedriveSources = 10

// RedriveAllowed evaluates a redrive allow policy for the ARN of a source queue, in any region. The empty policy allows every
// source, and an invalid one allows none.
func RedriveAllowed(policy, source string) (allowed, valid bool) {
	var p struct {
		RedrivePermission string   `json:"RedrivePermission"`
		SourceQueueArns   []string `json:"SourceQueueArns"`
	}
	switch {
	case policy == "":
		return true, true
	case json.Unmarshal([]byte(policy), &p) != nil:
		return false, false
	case p.RedrivePermission == "byQueue":
		valid = len(p.SourceQueueArns) > 0 && len(p.SourceQueueArns) <= maxRedriveSources
		return valid && slices.ContainsFunc(p.SourceQueueArns, func(arn string) bool { return WithoutRegion(arn) == WithoutRegion(source) }), valid
	}
	valid = (p.RedrivePermission == "allowAll" || p.RedrivePermission == "denyAll") && len(p.SourceQueueArns) == 0
	return valid && p.RedrivePermission == "allowAll", valid
}

// DeadQueues maps each of the queues that has a dead-letter queue among them to that queue.
func DeadQueues(queues []Queue) map[QueueID]Queue {
	byID, byName := make(map[string]*Queue, len(queues)), make(map[string]*Queue, len(queues))
	for i, q := range queues {
		byID[string(q.Ref.Queue)], byName[q.Name] = &queues[i], &queues[i]
	}
	targets := make(map[QueueID]Queue)
	for _, q := range queues {
		target := byID[q.SQS[SQSDeadQueue]]
		if target == nil {
			target = byName[q.DeadQueueName()]
		}
		if target != nil && target.Ref != q.Ref && q.DeadLettersGoTo(*target) {
			targets[q.Ref.Queue] = *target
		}
	}
	return targets
}
