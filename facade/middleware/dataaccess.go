package middleware

import (
	"dms/mapping/domain"
	"dms/tenancy"
	"dms/tenancy/base/errcode"
)

// A route's permission says who may call it. The checks in this file add what an operation needs because of the messages that it
// touches. REST, SQS, SNS and definitions all decide through CheckData.

// DataUse is how an operation uses the messages of a queue.
type DataUse uint8

const (
	// ReadsContents is an operation whose result depends on message contents: a search, a filtered count or a filtered redrive.
	ReadsContents DataUse = iota
	// MovesMessages is an operation that makes live messages available somewhere else.
	MovesMessages
)

// AllQueues is the source of an operation that can affect any queue of the project.
const AllQueues domain.QueueID = ""

// CheckData checks that the caller may use the messages of source in this way. operation is the subject of the error message.
func (c *Call) CheckData(use DataUse, source domain.QueueID, operation string) error {
	switch {
	case c.May(tenancy.Consume, source), use == ReadsContents && c.May(tenancy.Inspect, source):
		return nil
	case use == ReadsContents:
		return errcode.Errorf(errcode.AccessDenied, `%s requires the "inspect" or "consume" permission on the queue`, operation)
	}
	return errcode.Errorf(errcode.AccessDenied, `%s requires the "consume" permission on the source queue`, operation)
}

// CheckRouting checks that the caller may set, change or replay a filter and a target. A filter counts as a move, because it
// decides which messages the group's consumers receive.
func (c *Call) CheckRouting(source domain.QueueID, r domain.Routing) error {
	if err := c.CheckData(MovesMessages, source, "a filter, target or subscription"); err != nil {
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
	return c.CheckData(MovesMessages, c.Queue.Queue, "a redrive policy to a queue that the caller can read")
}
