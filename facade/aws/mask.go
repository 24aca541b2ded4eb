package aws

import (
	"maps"
	"regexp"
	"strings"

	"dms/facade/middleware"
	"dms/facade/sns"
	"dms/mapping/domain"
	"dms/tenancy"
)

// A queue-scoped key cannot see other queues, even where the settings or messages of its own queues refer to them.

// hiddenName replaces the name of a queue, topic or access key that the caller may not see. No queue can have this name, so a
// client that writes a masked setting back gets an error.
const hiddenName = "(hidden)"

var queueOrTopicARN = regexp.MustCompile(`(arn:[\w-]*:(sqs|sns):[^:"\s]*:[^:"\s]*:)([\w.-]+)`)

// maskARNs hides the queues and topics in a text that the caller may not see.
func (a *Adapter) maskARNs(c *middleware.Call, text string) string {
	if !c.QueueScoped {
		return text
	}
	return queueOrTopicARN.ReplaceAllStringFunc(text, func(arn string) string {
		parts := queueOrTopicARN.FindStringSubmatch(arn)
		prefix, service, name := parts[1], parts[2], parts[3]
		if service == "sns" {
			name = domain.TopicPrefix + name
		}
		if a.ops.MayObserveName(c, name) {
			return arn
		}
		return prefix + hiddenName
	})
}

// MaskAttributes applies maskARNs to the policies among SQS or SNS attributes. It does not modify its argument.
func (a *Adapter) MaskAttributes(c *middleware.Call, attributes map[string]string) map[string]string {
	if !c.QueueScoped {
		return attributes
	}
	masked := maps.Clone(attributes)
	for name, value := range masked {
		if strings.HasSuffix(name, "Policy") && name != sns.FilterPolicy {
			masked[name] = a.maskARNs(c, value)
		}
	}
	return masked
}

// maskEndpoint shows the path and query of a URL, which may contain a token, only to callers that manage the topic.
func (a *Adapter) maskEndpoint(c *middleware.Call, topic domain.QueueID, s sns.Subscription) string {
	switch {
	case !s.IsHTTP():
		return a.maskARNs(c, s[sns.Endpoint])
	case c.May(tenancy.Manage, topic):
		return s[sns.Endpoint]
	}
	return s.PublicEndpoint()
}

// maskSubscription masks the attributes and the endpoint, and hides which other access key has created the subscription.
func (a *Adapter) maskSubscription(c *middleware.Call, topic domain.QueueID, s sns.Subscription) sns.Subscription {
	if len(s) == 0 {
		return s
	}
	masked := maps.Clone(a.MaskAttributes(c, s))
	masked[sns.Endpoint] = a.maskEndpoint(c, topic, s)
	if creator := s[sns.Principal]; c.QueueScoped && creator != "" && creator != a.callerARN(c) {
		masked[sns.Principal] = creator[:strings.IndexByte(creator, '/')+1] + hiddenName
	}
	return masked
}

// MaskGroup hides the destinations of a group's target that the caller may not see.
func (a *Adapter) MaskGroup(c *middleware.Call, g domain.Group) domain.Group {
	if g.Routing.Target == nil || !c.QueueScoped && !g.Routing.Target.IsHTTP() {
		return g
	}
	t := *g.Routing.Target
	for _, d := range []*domain.Destination{&t.Queue, &t.DeadLetter} {
		if c.QueueScoped && d.ByName && !a.ops.MayObserveName(c, d.Name) || !d.ByName && d.ID != "" && !c.MayObserve(d.ID) {
			*d = domain.Destination{Name: hiddenName}
		}
	}
	t.SNS = a.maskSubscription(c, g.Ref.Queue, t.SNS)
	g.Routing.Target = &t
	return g
}
