package middleware

import (
	"cmp"
	"errors"
	"net/http"
	"slices"

	"dms/facade/apierror"
	"dms/mapping/domain"
	"dms/mapping/policy"
	"dms/tenancy"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/ratelimit"
	"dms/tenancy/base/stored"
)

// The access policy of a queue or topic can deny what the caller's permissions allow. The gate enforces it on the queue in a URL, and
// service.FindQueue on the queue that an AWS request names. An operation that uses further queues calls Enforce for them.

var (
	listTags = policy.Action{Queue: "ListQueueTags", Topic: "ListTagsForResource"}
	listSubs = policy.Action{Queue: "GetQueueAttributes", Topic: "ListSubscriptionsByTopic"}
	extend   = policy.Action{Queue: "ChangeMessageVisibility", Topic: "Subscribe"}
	purge    = policy.Action{Queue: "PurgeQueue", Topic: "SetTopicAttributes"}
	discard  = policy.Action{Queue: "DeleteMessage", Topic: "SetSubscriptionAttributes"}
	move     = policy.Action{Queue: "StartMessageMoveTask", Topic: "SetSubscriptionAttributes"}
	change   = policy.Action{Queue: "SetQueueAttributes", Topic: "SetSubscriptionAttributes"}
	remove   = policy.Action{Queue: "SetQueueAttributes", Topic: "Unsubscribe"}
)

// CancelOperation names the cancellation of a delayed message in every API.
const CancelOperation = "cancelMessage"

// policyActions has the operations whose action does not follow from their permission or their name in AWS.
var policyActions = map[string]policy.Action{
	"deleteQueue": policy.Delete, "deleteTopic": policy.Delete,
	"queueTags": listTags, "addTag": policy.Tag, "deleteTag": policy.Untag, "deleteTagWithoutKey": policy.Untag,
	"listGroups": listSubs, "listGroupsAlias": listSubs, "listSubscriptions": listSubs,
	"updateGroup": change, "setSubscriptionAttributes": change, "deleteGroup": remove, "unsubscribe": remove,
	"subscribeQueue": change, "unsubscribeQueue": change,
	"shareQueue": policy.Named("AddPermission"), "unshareQueue": policy.Named("RemovePermission"),
	"ackMessages": policy.Settle, "ackDeadLetters": policy.Settle, "extendMessages": extend, "extendDeadLetters": extend,
	"purgeQueue": purge, "moveGroup": {Queue: "PurgeQueue", Topic: "SetSubscriptionAttributes"}, "skipMessage": discard, "deadLetterMessage": discard,
	"redriveDeadLetters": move, "redriveToSource": move, "locateMessage": policy.Receive, CancelOperation: policy.Send,

	// The body decides, so the handler enforces the policy.
	"changeTags": {}, "subscribe": {}, "Subscribe": {}, "StartMessageMoveTask": {},
	// These only look a topic up, or act on the authority of a token.
	"CreateTopic": {}, "createTopic": {}, "ConfirmSubscription": {},
}

// managerOperations are open to a manager of the project under any policy, so that it can always be read and replaced. Those that
// change attributes call service.checkUpdate.
var managerOperations = []string{
	"GetQueueUrl", "GetQueueAttributes", "GetTopicAttributes", "showQueue", "showTopic", "testPolicy",
	"SetQueueAttributes", "SetTopicAttributes", "updateSQSAttributes", "setTopicAttributes",
}

// PolicyAction returns the action that the call's route performs on its queue.
func (c *Call) PolicyAction() policy.Action {
	rt := &c.Route
	if action, listed := policyActions[rt.Action]; listed {
		return action
	}
	switch {
	case rt.SignedBody: // an AWS action
		return policy.Named(rt.Action)
	case rt.Needs == tenancy.Produce:
		return policy.Send
	case rt.Needs == tenancy.Observe:
		return policy.Describe
	case rt.Needs == tenancy.Manage:
		return policy.Update
	}
	return policy.Receive
}

// EnforceRoute is Enforce for the action of the call's route.
func (c *Call) EnforceRoute(queue domain.QueueID) error {
	if c.Route.Class == Admin && slices.Contains(managerOperations, c.Route.Action) && c.ManagesProject() {
		return nil
	}
	return c.Enforce(queue, c.PolicyAction())
}

// Enforce returns AccessDenied if the policy of a queue or topic denies one of the actions to the caller.
func (c *Call) Enforce(queue domain.QueueID, actions ...policy.Action) error {
	for _, action := range actions {
		if err := c.enforce(queue, action, nil); err != nil {
			return err
		}
	}
	return nil
}

// EnforceRouting is Enforce for setting a filter, a target or a subscription, which reads the source.
func (c *Call) EnforceRouting(source domain.QueueID, t *domain.GroupTarget) error {
	return c.enforce(source, policy.Receive, func(r *policy.Request) {
		switch {
		case t == nil:
		case t.IsHTTP():
			r.SetEndpoint(t.HTTP.URL)
		case t.Queue.Project != "":
			r.SetEndpoint(policy.ARN(t.Queue.Shared()))
		case t.Queue.Name != "":
			r.SetEndpoint(policy.ARN(r.Account, t.Queue.Name))
		default:
			q, _, _ := c.gate.deps.Broker.SQSQueue(c.Context(), domain.QueueRef{Project: c.Project.ID, Queue: t.Queue.ID}) // a missing queue is rejected later
			r.SetEndpoint(policy.ARN(r.Account, q.Name))
		}
	})
}

// enforce decides by the cached policy, and confirms a denial with the current one. describe, if set, adds to the request.
func (c *Call) enforce(queue domain.QueueID, action policy.Action, describe func(*policy.Request)) error {
	if c.Shared() && queue == c.Queue.Queue {
		return c.enforceShared(action, describe)
	}
	for wanted := policy.ForOwner(action); ; wanted = policy.Confirmed {
		p, err := c.gate.deps.Broker.Policy(c.Context(), domain.QueueRef{Project: c.Project.ID, Queue: queue}, wanted)
		current := wanted == policy.Confirmed
		switch {
		case err == nil && !p.MayDeny(action):
			return nil
		case err == nil:
		case !current && apierror.Is(err, errcode.QueueNotFound): // the operation reports it, after the errors in its parameters
			return nil
		case action == policy.Delete && errors.Is(err, stored.ErrUnreadable): // deletion is the only way to get rid of the record
			return nil
		default:
			return err
		}
		r := c.PolicyRequest(p.Account, queue, action)
		if describe != nil {
			describe(&r)
		}
		d := p.Evaluate(&r)
		if d.Allowed {
			return nil
		}
		if current {
			if count := c.gate.config.Denied; count != nil {
				count(p.ActionName(action), 1)
			}
			return &errcode.Error{Code: errcode.AccessDenied, Message: p.Denial(&r, d)}
		}
	}
}

// Denied reports whether a policy denies an action to the caller. It is for omitting parts of a response.
func (c *Call) Denied(p *policy.Policy, queue domain.QueueID, action policy.Action) bool {
	if !p.MayDeny(action) {
		return false
	}
	r := c.PolicyRequest(p.Account, queue, action)
	return !p.Evaluate(&r).Allowed
}

// policyAllows is Enforce for omitting parts of a response. It counts no denial.
func (c *Call) policyAllows(queue domain.QueueID, action policy.Action) bool {
	p, err := c.gate.deps.Broker.Policy(c.Context(), domain.QueueRef{Project: c.Project.ID, Queue: queue}, policy.ForOwner(action))
	return err == nil && !c.Denied(p, queue, action)
}

// PolicyRequest describes the call to the policy of a queue. account is that of the caller's project.
func (c *Call) PolicyRequest(account string, queue domain.QueueID, action policy.Action) policy.Request {
	permissions := c.Caller().Grants[c.Project.ID].On(string(queue), func() string { return c.nameOf(queue, new(error)) })
	return c.requestWith(account, permissions, action)
}

// requestWith is PolicyRequest for a caller that has the given permissions on the queue, beside its roles.
func (c *Call) requestWith(account string, permissions []tenancy.Permission, action policy.Action) policy.Request {
	caller := c.Caller()
	roles := slices.Clip(caller.Grants[c.Project.ID].Roles)
	for _, permission := range permissions {
		roles = append(roles, impliedRoles[permission])
	}
	r := policy.Request{Action: action, Account: account, Address: c.Info.address, Secure: c.Info.secure, Time: c.gate.deps.Now()}
	r.ARNs = append(make([]string, 0, 1+len(roles)), c.UserARN(account))
	for _, role := range roles {
		r.ARNs = append(r.ARNs, policy.RoleARN(account, string(role)))
	}
	if caller.Session != nil {
		r.Session = policy.SessionARN(account, roles, caller.Session.Name)
	}
	return r
}

// impliedRoles has the role that a policy sees for each permission on a single queue.
var impliedRoles = map[tenancy.Permission]tenancy.Role{
	tenancy.Observe: tenancy.Viewer, tenancy.Produce: tenancy.Producer, tenancy.Consume: tenancy.Consumer, tenancy.Inspect: tenancy.Consumer,
	tenancy.Manage: tenancy.Manager,
}

// UserARN returns the ARN of the caller as an IAM user. account is that of the caller's project.
func (c *Call) UserARN(account string) string {
	return policy.UserARN(account, userName(c.Caller(), c.gate.deps.ProviderIDs))
}

// userName returns the ID of an access key, or PROVIDER/SUBJECT. The issuer stands for a provider that is no longer configured.
func userName(caller tenancy.Identity, providerIDs map[string]string) string {
	if caller.KeyID != "" {
		return caller.Subject
	}
	return cmp.Or(providerIDs[caller.Issuer], caller.Issuer) + "/" + caller.Subject
}

// secureTransport returns aws:SecureTransport. A trusted proxy reports it, and otherwise loopback is as good as TLS.
func secureTransport(r *http.Request, proxies ratelimit.Proxies) bool {
	peer := ratelimit.Peer(r.RemoteAddr)
	switch {
	case !proxies.Trusted(peer):
		return r.TLS != nil || peer.IsLoopback()
	case r.Header.Get("X-Forwarded-Proto") == "":
		return r.TLS != nil
	}
	return proxies.Confidential(r)
}
