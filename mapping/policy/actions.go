package policy

import (
	"fmt"
	"strings"
)

// An Action is an operation under its names in the policies of queues and of topics. No policy restricts an empty name.
type Action struct{ Queue, Topic string }

// The actions that several APIs need.
var (
	Send     = Action{"SendMessage", "Publish"}
	Receive  = Action{"ReceiveMessage", "Subscribe"} // every way to read messages
	Settle   = Action{"DeleteMessage", "Subscribe"}
	Describe = Action{"GetQueueAttributes", "GetTopicAttributes"}
	Update   = Action{"SetQueueAttributes", "SetTopicAttributes"}
	Delete   = Action{"DeleteQueue", "DeleteTopic"}
	Tag      = Action{"TagQueue", "TagResource"}
	Untag    = Action{"UntagQueue", "UntagResource"}
)

// Named returns the action of an SQS or SNS operation. A batch counts as its single form.
func Named(operation string) Action {
	name := strings.TrimSuffix(operation, "Batch")
	return Action{name, name}
}

// actionSet has one bit for each action of the two services.
type actionSet uint64

type service struct {
	prefix string
	names  []string
	folded []string // with the prefix, in lower case
	bits   map[string]actionSet
	all    actionSet
}

func newService(prefix string, firstBit int, names string) *service {
	s := &service{prefix: prefix, names: strings.Fields(names), bits: make(map[string]actionSet)}
	for i, name := range s.names {
		s.bits[name] = 1 << (firstBit + i)
		s.all |= s.bits[name]
		s.folded = append(s.folded, prefix+strings.ToLower(name))
	}
	return s
}

var (
	sqs = newService("sqs:", 0, `AddPermission CancelMessageMoveTask ChangeMessageVisibility CreateQueue DeleteMessage DeleteQueue
		GetQueueAttributes GetQueueUrl ListDeadLetterSourceQueues ListMessageMoveTasks ListQueueTags ListQueues PurgeQueue ReceiveMessage
		RemovePermission SendMessage SetQueueAttributes StartMessageMoveTask TagQueue UntagQueue`)
	sns = newService("sns:", 32, `AddPermission ConfirmSubscription CreateTopic DeleteTopic GetDataProtectionPolicy GetSubscriptionAttributes
		GetTopicAttributes ListSubscriptions ListSubscriptionsByTopic ListTagsForResource ListTopics Publish PutDataProtectionPolicy Receive
		RemovePermission SetSubscriptionAttributes SetTopicAttributes Subscribe TagResource Unsubscribe UntagResource`)

	// shareable are the only actions that an Allow can grant to another project.
	shareable = sqs.bits["SendMessage"] | sqs.bits["ReceiveMessage"] | sqs.bits["DeleteMessage"] | sqs.bits["ChangeMessageVisibility"] |
		sqs.bits["GetQueueUrl"] | sqs.bits["GetQueueAttributes"] | sns.bits["Publish"] | sns.bits["Subscribe"]
)

func (s *service) matching(pattern string) (set actionSet) {
	pattern = strings.ToLower(pattern)
	for i, name := range s.folded {
		if glob(pattern, name) {
			set |= s.bits[s.names[i]]
		}
	}
	return set
}

func actionsMatching(pattern string) actionSet { return sqs.matching(pattern) | sns.matching(pattern) }

func (s *service) describe(set actionSet) string {
	if set&s.all == s.all {
		return s.prefix + "*"
	}
	return strings.Join(s.list(set), ", ")
}

func (s *service) list(set actionSet) (names []string) {
	for _, name := range s.names {
		if set&s.bits[name] != 0 {
			names = append(names, s.prefix+name)
		}
	}
	return names
}

func (s Source) service() *service {
	if s.IsTopic() {
		return sns
	}
	return sqs
}

func (s Source) nameOf(a Action) string {
	if s.IsTopic() {
		return a.Topic
	}
	return a.Queue
}

func (p *Policy) bit(a Action) actionSet { return p.service().bits[p.nameOf(a)] }

// ActionName returns an action as this policy spells it, such as "sqs:SendMessage".
func (s Source) ActionName(a Action) string { return s.service().prefix + s.nameOf(a) }

// ParseAction reads the name of an action on this queue or topic. The service prefix is optional.
func (s Source) ParseAction(text string) (Action, error) {
	wanted := strings.TrimSuffix(strings.TrimPrefix(strings.ToLower(text), s.service().prefix), "batch")
	for _, name := range s.service().names {
		if strings.ToLower(name) == wanted {
			return Named(name), nil
		}
	}
	return Action{}, fmt.Errorf("%.64q is not an action on a %s, such as %s", text, s.Kind(), s.ActionName(Send))
}
