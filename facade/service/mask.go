package service

import (
	"maps"
	"regexp"
	"strings"

	"dms/facade/middleware"
	"dms/facade/service/snstopic"
	"dms/mapping/domain"
	"dms/tenancy"
)

// A queue-scoped key cannot see other queues, even where the settings or messages of its own queues refer to them.

// hiddenName replaces the name of a queue, topic or access key that the caller may not see. No queue can have this name, so a
// client that writes a masked setting back gets an error.
const hiddenName = "(hidden)"

var queueOrTopicARN = regexp.MustCompile(`(arn:[\w-]*:(sqs|sns):[^:"\s]*:[^:"\s]*:)([\w.-]+)`)

// MaskARNs hides the queues and topics in a text that the caller may not see.
func (s *Service) MaskARNs(c *middleware.Call, text string) string {
	if !c.QueueScoped {
		return text
	}
	return queueOrTopicARN.ReplaceAllStringFunc(text, func(arn string) string {
		parts := queueOrTopicARN.FindStringSubmatch(arn)
		prefix, service, name := parts[1], parts[2], parts[3]
		if service == "sns" {
			name = domain.TopicPrefix + name
		}
		if s.mayObserveName(c, name) {
			return arn
		}
		return prefix + hiddenName
	})
}

// MaskAttributes applies MaskARNs to the policies among SQS or SNS attributes. It does not modify its argument.
func (s *Service) MaskAttributes(c *middleware.Call, attributes map[string]string) map[string]string {
	if !c.QueueScoped {
		return attributes
	}
	masked := maps.Clone(attributes)
	for name, value := range masked {
		if strings.HasSuffix(name, "Policy") && name != snstopic.FilterPolicy {
			masked[name] = s.MaskARNs(c, value)
		}
	}
	return masked
}

// MaskEndpoint shows the path and query of a URL, which may contain a token, only to callers that manage the topic.
func (s *Service) MaskEndpoint(c *middleware.Call, topic domain.QueueID, sub snstopic.Subscription) string {
	switch {
	case !sub.IsHTTP():
		return s.MaskARNs(c, sub[snstopic.Endpoint])
	case c.May(tenancy.Manage, topic):
		return sub[snstopic.Endpoint]
	}
	return sub.PublicEndpoint()
}

// MaskSubscription masks the attributes and the endpoint, and hides which other access key has created the subscription.
func (s *Service) MaskSubscription(c *middleware.Call, topic domain.QueueID, sub snstopic.Subscription) snstopic.Subscription {
	if len(sub) == 0 {
		return sub
	}
	masked := maps.Clone(s.MaskAttributes(c, sub))
	masked[snstopic.Endpoint] = s.MaskEndpoint(c, topic, sub)
	if creator := sub[snstopic.Principal]; c.QueueScoped && creator != "" && creator != s.CallerARN(c) {
		masked[snstopic.Principal] = creator[:strings.IndexByte(creator, '/')+1] + hiddenName
	}
	return masked
}

// MaskGroup hides the destinations of a group's target that the caller may not see.
func (s *Service) MaskGroup(c *middleware.Call, g domain.Group) domain.Group {
	if g.Routing.Target == nil || !c.QueueScoped && !g.Routing.Target.IsHTTP() {
		return g
	}
	t := *g.Routing.Target
	for _, d := range []*domain.Destination{&t.Queue, &t.DeadLetter} {
		if c.QueueScoped && d.ByName && !s.mayObserveName(c, d.Name) || !d.ByName && d.ID != "" && !c.MayObserve(d.ID) {
			*d = domain.Destination{Name: hiddenName}
		}
	}
	t.SNS = s.MaskSubscription(c, g.Ref.Queue, t.SNS)
	g.Routing.Target = &t
	return g
}

// MaskDeadLetter hides where a message of a dead-letter queue has failed, if the caller may not see that queue. It accepts nil.
func (s *Service) MaskDeadLetter(c *middleware.Call, l *domain.DeadLetter) *domain.DeadLetter {
	if l == nil || l.QueueName == "" || l.Queue != "" && c.MayObserve(l.Queue) || l.Queue == "" && s.mayObserveName(c, l.QueueName) {
		return l
	}
	masked := *l
	masked.Queue, masked.QueueName, masked.Group, masked.GroupName, masked.Sequence = "", hiddenName, "", "", 0
	return &masked
}

// mayObserveName is Call.MayObserve for a queue name. A queue that is missing or cannot be read counts as hidden.
func (s *Service) mayObserveName(c *middleware.Call, name string) bool {
	if !c.QueueScoped || c.Caller().CanOnNamed(tenancy.Observe, c.Project.ID, "", func() string { return name }) {
		return true
	}
	if c.VisibleNames == nil {
		c.VisibleNames = make(map[string]bool)
		for id := range c.Caller().Grants[c.Project.ID].Queues {
			if !strings.HasSuffix(id, "*") {
				c.VisibleNames[s.QueueName(c, domain.QueueID(id))] = true
			}
		}
	}
	return name != "" && c.VisibleNames[name]
}
