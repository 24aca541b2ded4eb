package facade

import (
	"dms/facade/service/confirm"
	"dms/facade/sns"
	"dms/mapping/domain"
	"dms/tenancy"
	"dms/tenancy/base/seal"
)

// HTTPSubscriptions are the dependencies of SNS subscriptions over HTTP.
type HTTPSubscriptions struct {
	Pusher    domain.Pusher // sends the confirmation requests
	Keys      SigningKeys
	TokenKeys []seal.Key // seal the confirmation tokens
	// LocalURL is the scheme and host of the API for the subscriptions that Preload creates without Options.PublicURL.
	LocalURL string
}

// NewEndpointCompiler returns the second result of NewCompilers, with derived account numbers.
func NewEndpointCompiler(keys SigningKeys, publicURL string) domain.EndpointCompiler {
	_, endpoints := NewCompilers(keys, publicURL, nil)
	return endpoints
}

// NewCompilers returns the compilers for the subscriptions that this API creates. publicURL and accounts are those of Options.
func NewCompilers(keys SigningKeys, publicURL string, accounts map[tenancy.ProjectID]string) (domain.SubscriptionCompiler, domain.EndpointCompiler) {
	service := sns.Service{Keys: keys, PublicURL: publicURL, Accounts: accounts}
	return service.Compile, func(group domain.GroupRef, attributes, topic map[string]string) (domain.Endpoint, error) {
		return service.Endpoint(group, attributes, sns.TopicOf(domain.NewQueue{SQS: topic})), nil
	}
}

// newConfirmations returns nil if subscriptions over HTTP are disabled.
func newConfirmations(o Options) (*confirm.Service, error) {
	h := o.HTTPSubscriptions
	if h == nil || o.Targets == nil {
		return nil, nil
	}
	held := func(id tenancy.ProjectID) bool {
		if o.Tenants == nil {
			return false
		}
		p, _ := o.Tenants.Project(id) // a project that cannot be read has no subscriptions either
		return p.Held
	}
	return confirm.New(confirm.Options{
		Held:  held,
		Queue: o.Queues.Queue, Routes: o.Targets.Routes, Update: o.Targets.UpdateGroup, Pusher: h.Pusher, TokenKeys: h.TokenKeys,
		Messages: sns.Service{Keys: h.Keys, PublicURL: o.PublicURL, Accounts: o.Accounts}, Log: o.Log, Now: o.Now,
	})
}
