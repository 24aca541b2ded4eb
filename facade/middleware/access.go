package middleware

import (
	"context"
	"errors"
	"fmt"

	"dms/mapping/domain"
	"dms/mapping/policy"
	"dms/tenancy"
	"dms/tenancy/auth/accesskey"
	"dms/tenancy/base/errcode"
)

// Authorize checks Route.Action on a queue or topic. Every API passes each queue that a request names through it, by ParseQueueID or
// service.FindQueue. A queue that the caller may not observe is reported as not found.
func (c *Call) Authorize(queue domain.QueueID) error {
	if !c.QueueScoped { // authorizeMember has checked the permissions on the whole project
		return nil
	}
	var failure error
	switch {
	case c.Caller().CanOnNamed(c.Route.Needs, c.Project.ID, string(queue), func() string { return c.nameOf(queue, &failure) }):
		return nil
	case failure != nil && !errors.Is(failure, &errcode.Error{Code: errcode.QueueNotFound}): // an outage must not look like a deletion
		return errcode.Wrap(errcode.Unavailable, failure)
	case c.May(tenancy.Observe, queue):
		return &errcode.Error{Code: errcode.AccessDenied}
	}
	return &errcode.Error{Code: errcode.QueueNotFound}
}

// ParseQueueID parses a queue ID and calls Authorize. Handlers must parse queue IDs in no other way, so that none skips the check.
func (c *Call) ParseQueueID(text string) (domain.QueueID, error) {
	id, err := domain.ParseQueueID(text)
	if err == nil {
		err = c.Authorize(id)
	}
	if err != nil {
		return "", err
	}
	return id, nil
}

// checkQueueScope rejects a queue-scoped caller if the request is not about one queue.
func (c *Call) checkQueueScope() error {
	if c.QueueScoped && c.Queue.Queue == "" && c.QueueName == "" && !c.Route.QueueScoped {
		return &errcode.Error{Code: errcode.AccessDenied}
	}
	return nil
}

func (c *Call) May(p tenancy.Permission, queue domain.QueueID) bool {
	return c.Grants(c.Caller(), p, queue)
}

// Grants is May for another version of the caller's identity.
func (c *Call) Grants(caller tenancy.Identity, p tenancy.Permission, queue domain.QueueID) bool {
	if c.Shared() && queue == c.Queue.Queue { // no ID or prefix of the caller's project means this queue
		return caller.CanOn(p, c.Project.ID, c.sharedARN)
	}
	return caller.CanOnNamed(p, c.Project.ID, string(queue), func() string { return c.nameOf(queue, new(error)) })
}

// nameOf returns the name of a queue, which never changes, or "".
func (c *Call) nameOf(queue domain.QueueID, failure *error) string {
	if queue == AllQueues {
		return ""
	}
	q, _, err := c.gate.deps.Broker.SQSQueue(c.Context(), domain.QueueRef{Project: c.Project.ID, Queue: queue})
	*failure = err
	return q.Name
}

// MayObserve reports whether the caller may know that a queue exists.
func (c *Call) MayObserve(id domain.QueueID) bool {
	return !c.QueueScoped || c.May(tenancy.Observe, id)
}

// ManagesProject reports whether the caller has the manage permission on the whole project.
func (c *Call) ManagesProject() bool { return c.Caller().Can(tenancy.Manage, c.Project.ID) }

// A route's permission says who may call it. The checks in this file add what an operation needs because of the messages that it
// touches. REST, SQS, SNS and definitions all decide through CheckData.

// DataUse is how an operation uses the messages of a queue.
type DataUse uint8

const (
	// ReadsContents is an operation whose result depends on message contents: a search, a filtered count or a filtered redrive.
	ReadsContents DataUse = iota
	// MovesMessages is an operation that makes messages available somewhere else.
	MovesMessages
)

// AllQueues is the source of an operation that can affect any queue of the project.
const AllQueues domain.QueueID = ""

// CheckData checks that the caller may use the messages of source in this way. operation is the subject of the error message.
func (c *Call) CheckData(use DataUse, source domain.QueueID, operation string) error {
	if err := c.CheckDataPermission(use, source, operation); err != nil || source == AllQueues {
		return err
	}
	return c.Enforce(source, policy.Receive)
}

// MayRead reports whether a response may depend on the contents of a queue's messages.
func (c *Call) MayRead(queue domain.QueueID) bool {
	return c.CheckDataPermission(ReadsContents, queue, "") == nil && c.policyAllows(queue, policy.Receive)
}

// CheckDataPermission is CheckData without the access policy. It is for settings that AWS allows to a caller that may not receive.
func (c *Call) CheckDataPermission(use DataUse, source domain.QueueID, operation string) error {
	switch {
	case c.May(tenancy.Consume, source), use == ReadsContents && c.May(tenancy.Inspect, source):
		return nil
	case use == ReadsContents:
		return errcode.Errorf(errcode.AccessDenied, `%s requires the "inspect" or "consume" permission on the queue`, operation)
	}
	return errcode.Errorf(errcode.AccessDenied, `%s requires the "consume" permission on the source queue`, operation)
}

// CheckRouting authorizes setting or replaying a filter and a target. A filter counts as a move: it decides what consumers receive.
func (c *Call) CheckRouting(source domain.QueueID, r domain.Routing) error {
	if err := c.checkRoutingPermissions(source, r); err != nil {
		return err
	}
	return c.EnforceRouting(source, r.Target)
}

func (c *Call) checkRoutingPermissions(source domain.QueueID, r domain.Routing) error {
	if err := c.CheckDataPermission(MovesMessages, source, "a filter, target or subscription"); err != nil {
		return err
	}
	if r.Target == nil || c.ManagesProject() {
		return nil
	}
	for _, d := range []domain.Destination{r.Target.Queue, r.Target.DeadLetter} {
		switch {
		case d.ByName:
			return errcode.Errorf(errcode.AccessDenied, `a target that is bound to a queue name requires the "manage" permission on the project`)
		case d.ID == "" || c.May(tenancy.Manage, d.ID):
		case c.MayObserve(d.ID):
			return errcode.Errorf(errcode.AccessDenied, `a target requires the "manage" permission on the target queue`)
		default:
			return domain.ErrNoTargetQueue
		}
	}
	return nil
}

// CheckDeadLetterQueue checks a redrive policy of the call's queue. With a low receive count, a policy moves every message that is
// not acknowledged at once, so it must not lead to a queue that gives the caller access that the source does not.
func (c *Call) CheckDeadLetterQueue(target domain.QueueID) error {
	if !c.May(tenancy.Consume, target) && !c.May(tenancy.Inspect, target) {
		return nil
	}
	return c.CheckDataPermission(MovesMessages, c.Queue.Queue, "a redrive policy to a queue that the caller can read")
}

// Long polls and event streams can outlast their credential, so they check it again before they send anything.

// CurrentCaller returns the caller's identity as it is now, or an error if the project does not accept the credential any more.
func (g *Gate) CurrentCaller(c *Call) (tenancy.Identity, error) {
	caller, err := g.reauthenticate(c)
	if err != nil {
		return caller, err
	}
	switch p, err := g.deps.Tenants.Project(c.Project.ID); { // Admit would recreate a deleted project
	case errors.Is(err, tenancy.ErrNoProject) && c.Route.Class == Streams: // a poll ends with its queue
		return caller, errcode.Wrap(errcode.ProjectMismatch, err)
	case p.Frozen:
		return caller, errFrozen
	case err == nil:
		return caller, checkBound(p, caller, c.Signed)
	}
	return caller, nil
}

// reauthenticate verifies the request's credential again. It needs I/O only for console sessions.
func (g *Gate) reauthenticate(c *Call) (tenancy.Identity, error) {
	if !c.Signed {
		ctx, cancel := context.WithTimeout(c.Context(), authTimeout)
		defer cancel()
		return g.authenticate(ctx, c)
	}
	if c.unverified {
		return c.Caller(), nil
	}
	caller, err := g.deps.Current(c.Caller())
	if errors.Is(err, tenancy.ErrUnauthenticated) {
		if c.Caller().Session != nil {
			err = fmt.Errorf("%w: %w", accesskey.ErrSessionToken, err) // as for a new request with these credentials
		}
		err = &errcode.Error{Code: errcode.SignatureBad, Message: "the access key is no longer valid", Err: err}
	}
	return caller, err
}
