package service

import (
	"slices"

	"dms/facade/apierror"
	"dms/facade/middleware"
	"dms/mapping/domain"
	"dms/mapping/policy"
	"dms/tenancy"
	"dms/tenancy/base/errcode"
)

// The dead letters of a group are those that it stores, and its own in its dead-letter queue. Those of a queue are those of its groups
// and, if it is a dead-letter queue, its messages that have failed elsewhere. A sequence means a dead letter that the named group
// stores or, without a group, a message of the dead-letter queue.

// deadLetterQueues returns those of a group of the call's queue, or of the whole queue, on which the caller may perform the call's action.
func (s *Service) deadLetterQueues(c *middleware.Call, group domain.GroupID) ([]domain.DeadLetterQueue, error) {
	all, err := s.Broker.DeadLetterQueues(c.Context(), domain.GroupRef{QueueRef: c.Queue, Group: group})
	return slices.DeleteFunc(all, func(d domain.DeadLetterQueue) bool { return c.Authorize(d.Queue) != nil }), err
}

// Holders returns where a peek or a count finds further dead letters of a group, or of the call's queue. It omits the dead-letter
// queues whose policy denies the call's action.
func (s *Service) Holders(c *middleware.Call, group domain.GroupID) (holders []domain.Holder, _ error) {
	all, err := s.deadLetterQueues(c, group)
	for _, d := range all {
		if err := c.EnforceRoute(d.Queue); err == nil {
			holders = append(holders, d.Holder)
		} else if !apierror.Is(err, errcode.AccessDenied) {
			return nil, err
		}
	}
	return holders, err
}

// isItself reports whether the first dead-letter queue is the call's queue.
func isItself(all []domain.DeadLetterQueue) bool { return len(all) > 0 && all[0].From == "" }

// purgeParts returns one purge for each place that has dead letters of p, which is only p for another source.
func (s *Service) purgeParts(c *middleware.Call, p domain.Purge) ([]domain.Purge, error) {
	parts := []domain.Purge{p}
	if p.Source != domain.InDead || p.Group != "" && len(p.Sequences) > 0 {
		return parts, nil
	}
	all, err := s.deadLetterQueues(c, p.Group)
	if len(p.Sequences) > 0 {
		if isItself(all) {
			parts[0].Holder = &all[0].Holder
		}
		return parts, err
	}
	for _, d := range all {
		if err := c.EnforceRoute(d.Queue); err != nil {
			return nil, err
		}
		if d.Queue != c.Queue.Queue { // a purge must not delete the dead letters that Holders omits
			if err := c.Enforce(d.Queue, policy.Receive); err != nil {
				return nil, err
			}
		}
		if !p.Search().Empty() {
			if err := c.CheckData(middleware.ReadsContents, d.Queue, selectingInQueue); err != nil {
				return nil, err
			}
		}
		p.Holder = &d.Holder
		parts = append(parts, p)
	}
	return parts, err
}

const selectingInQueue = "selecting the messages of a dead-letter queue by their contents"

// AcknowledgeStored removes dead letters of the call's group from its dead-letter queue. It fails unless it has removed all of them.
func (s *Service) AcknowledgeStored(c *middleware.Call, holder domain.QueueID, sequences []uint64) error {
	all, err := s.deadLetterQueues(c, c.Group.Group)
	if err != nil {
		return err
	}
	i := slices.IndexFunc(all, func(d domain.DeadLetterQueue) bool { return d.Queue == holder })
	if i < 0 {
		return errcode.Errorf(errcode.HandleOfOther, "the handler does not name a dead-letter queue of this consumer group")
	}
	if err := c.Enforce(holder, policy.Receive, policy.Settle); err != nil {
		return err
	}
	n, err := s.Broker.Purge(c.Context(), c.Queue, domain.Purge{Source: domain.InDead, Holder: &all[i].Holder, Sequences: sequences, Acknowledge: true})
	if err == nil && n < int64(len(sequences)) {
		return errcode.Errorf(errcode.HandleInvalid, "%d of %d dead letters were acknowledged; the others are gone, in flight, or behind one in flight", n, len(sequences))
	}
	return err
}

// Redrive redrives the dead letters of a group of the call's queue or, without a group, all those of that dead-letter queue. It
// returns one job for each place that has dead letters, and at least one.
func (s *Service) Redrive(c *middleware.Call, group domain.GroupID, req domain.Redrive) (jobs []domain.Job, err error) {
	var all []domain.DeadLetterQueue
	if group == "" || len(req.Sequences) == 0 {
		if all, err = s.deadLetterQueues(c, group); err != nil {
			return nil, err
		}
	}
	if group == "" && !isItself(all) {
		return nil, errcode.Errorf(errcode.BadManageBody, "group_id is required, unless the queue is a dead-letter queue")
	}
	ref := domain.GroupRef{QueueRef: c.Queue, Group: group}
	parts := []redrivePart{{ref, req}}
	if len(all) > 0 {
		own, held, err := s.whereToRedrive(c, ref, all[0].Holder)
		if err != nil {
			return nil, err
		}
		if !own {
			parts = nil
		}
		if held {
			inHolder, err := s.heldRedrive(c, all[0], req)
			if err != nil {
				return nil, err
			}
			parts = append(parts, redrivePart{ref, inHolder})
		}
	}
	if group == "" && len(req.Sequences) == 0 {
		own, err := s.ownFailures(c, all[1:], req)
		if err != nil {
			return nil, err
		}
		parts = append(parts, own...)
	}
	for _, part := range parts {
		job, err := s.Broker.Redrive(c.Context(), part.group, part.request)
		if err != nil {
			return nil, err
		}
		jobs = append(jobs, job)
	}
	return jobs, nil
}

// redrivePart is the request for one job of a redrive.
type redrivePart struct {
	group   domain.GroupRef
	request domain.Redrive
}

// ownFailures returns the parts of a redrive for the messages that have failed in the call's dead-letter queue itself. Its groups store
// them, or its own dead-letter queues do.
func (s *Service) ownFailures(c *middleware.Call, holders []domain.DeadLetterQueue, req domain.Redrive) (parts []redrivePart, _ error) {
	_, groups, err := s.Broker.Groups(c.Context(), c.Queue, domain.GroupView{Counters: true, DeadLetters: true})
	if err != nil {
		return nil, err
	}
	for _, g := range groups {
		if g.DeadAvailable == 0 {
			continue
		}
		if req.Target == domain.ToQueue {
			if err := c.Enforce(c.Queue.Queue, policy.Send); err != nil {
				return nil, err
			}
		}
		if err := CheckRedriveOf(c, g, req.Target); err != nil {
			return nil, err
		}
		parts = append(parts, redrivePart{g.Ref, req})
	}
	ref := domain.GroupRef{QueueRef: c.Queue}
	for _, d := range holders {
		counted, err := s.Broker.Redrive(c.Context(), ref, domain.Redrive{Target: domain.ToQueue, DryRun: true, Holder: &d.Holder})
		if err != nil {
			return nil, err
		}
		if counted.Total == 0 {
			continue
		}
		inHolder, err := s.heldRedrive(c, d, req)
		if err != nil {
			return nil, err
		}
		parts = append(parts, redrivePart{ref, inHolder})
	}
	return parts, nil
}

// CheckRedriveOf returns an error unless the caller may redrive the dead letters of a group in this way.
func CheckRedriveOf(c *middleware.Call, g domain.Group, to domain.Target) error {
	switch {
	case to == domain.ToOther: // the caller may be able to read the other queue
		return c.CheckData(middleware.MovesMessages, c.Queue.Queue, "a redrive to another queue")
	case to == domain.ToGroup && g.Routing.Target != nil:
		return c.CheckRouting(c.Queue.Queue, g.Routing)
	}
	return nil
}

// whereToRedrive reports whether a group stores dead letters, and whether its dead-letter queue needs a job. One of them is true.
func (s *Service) whereToRedrive(c *middleware.Call, ref domain.GroupRef, h domain.Holder) (own, held bool, _ error) {
	if ref.Group == "" {
		return false, true, nil
	}
	count := domain.Redrive{Target: domain.ToQueue, DryRun: true}
	if job, err := s.Broker.Redrive(c.Context(), ref, count); err != nil || job.Total == 0 {
		return false, true, err
	}
	count.Holder = &h
	job, err := s.Broker.Redrive(c.Context(), ref, count)
	return true, job.Total > 0, err
}

// heldRedrive returns req for a dead-letter queue, if the caller may move its messages in this way.
func (s *Service) heldRedrive(c *middleware.Call, d domain.DeadLetterQueue, req domain.Redrive) (domain.Redrive, error) {
	if err := s.EnforceMove(c, d.Queue); err != nil {
		return req, err
	}
	d.OnlyFailed = d.OnlyFailed && !req.All
	if req.Holder = &d.Holder; !req.Search.Empty() {
		if err := c.CheckData(middleware.ReadsContents, d.Queue, selectingInQueue); err != nil {
			return req, err
		}
	}
	if req.Target == domain.ToOther { // any queue can be named in a redrive policy, so its messages need not be dead letters
		return req, c.CheckData(middleware.MovesMessages, d.Queue, "a redrive from a dead-letter queue to another queue")
	}
	if len(d.Sources) == 0 && !d.Shared && !c.ManagesProject() {
		return req, errcode.Errorf(errcode.AccessDenied, `a redrive from a former dead-letter queue to its sources requires the "manage" permission on the project`)
	}
	var denied error
	for _, g := range d.Sources {
		var err error
		if !c.May(tenancy.Manage, g.Ref.Queue) {
			err = &errcode.Error{Code: errcode.AccessDenied}
		} else if g.Routing.Target != nil {
			err = c.CheckRouting(g.Ref.Queue, g.Routing)
		} else {
			err = c.Enforce(g.Ref.Queue, policy.Send)
		}
		switch {
		case err == nil && !slices.Contains(req.Permitted, g.Ref.Queue):
			req.Permitted = append(req.Permitted, g.Ref.Queue)
		case err == nil:
		case g.Routing.Target == nil:
			return req, err
		default: // the job leaves the dead letters of that subscription
			denied = err
		}
	}
	switch {
	case len(req.Permitted) == 0:
		return req, denied
	case denied == nil && c.ManagesProject():
		req.Permitted = nil // also queues that no longer have this dead-letter queue
	}
	return req, nil
}

// CheckOrigins checks the messages that are sent to the call's queue as dead letters of other queues. A redrive delivers each to the
// queue that it names, so the caller must be allowed to send there.
func (s *Service) CheckOrigins(c *middleware.Call, messages []domain.Message) error {
	checked := map[string]bool{"": true}
	for _, m := range messages {
		name := m.Origin.FailedIn
		if checked[name] {
			continue
		}
		checked[name] = true
		if c.Shared() || isTopicName(name) {
			return errcode.Errorf(errcode.BadFields, "dead_letter_source must be the name of a queue in the same project")
		}
		source, err := s.resolve(c, name, false)
		if apierror.Is(err, errcode.QueueNotFound) {
			return errcode.Errorf(errcode.BadFields, "dead_letter_source: the project has no queue %q", apierror.Shorten(name))
		}
		if err != nil {
			return err
		}
		if err := c.Enforce(source.Queue, policy.Send); err != nil {
			return err
		}
	}
	return nil
}
