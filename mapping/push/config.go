package push

import (
	"dms/mapping/domain"
	"dms/tenancy/base/errcode"
)

// Config is what a node needs to deliver to HTTP targets.
type Config struct {
	Pusher  domain.Pusher // nil disables HTTP targets
	Secrets Secrets
	Compile domain.EndpointCompiler // nil disables SNS subscriptions over HTTP
}

// ErrDisabled rejects a target that the node cannot serve.
var ErrDisabled = errcode.Errorf(errcode.BadManageBody, "HTTP targets are not enabled on this service")

// Endpoint returns the protocol of a group's HTTP target. topic is the Queue.SQS of its queue.
func (c Config) Endpoint(group domain.GroupRef, r domain.Routing, topic map[string]string) (domain.Endpoint, error) {
	switch {
	case c.Pusher == nil, r.Target.IsSubscription() && c.Compile == nil:
		return nil, ErrDisabled
	case r.Target.IsSubscription():
		return c.Compile(group, r.Target.SNS, topic)
	}
	return REST{Group: group, Attempts: r.EffectiveHTTP().MaxAttempts}, nil
}
