package service

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"dms/facade/api"
	"dms/facade/apierror"
	"dms/facade/middleware"
	"dms/facade/service/snstopic"
	"dms/facade/service/sqsqueue"
	"dms/mapping/domain"
	"dms/mapping/policy"
	"dms/tenancy/base/errcode"
)

// This file starts and ends the sharing of a queue or topic, by editing its policy.

// useActions has the action that decides each use.
var useActions = map[string]policy.Action{
	sqsqueue.UseSend: policy.Send, sqsqueue.UsePublish: policy.Send, sqsqueue.UseReceive: policy.Receive, sqsqueue.UseSubscribe: policy.Receive,
}

// sharing is a validated request about the call's queue or topic.
type sharing struct {
	queue   domain.Queue
	account string
	shares  []sqsqueue.Share // empty for all shares with the account
}

func (s *Service) parseSharing(c *middleware.Call, req api.Share) (in sharing, err error) {
	if in.queue, _, err = s.Broker.CurrentSQSQueue(c.Context(), c.Queue); err != nil {
		return in, err
	}
	invalid := func(format string, args ...any) (sharing, error) {
		return in, errcode.Errorf(errcode.BadManageBody, format, args...)
	}
	kind, uses := "queue", []string{sqsqueue.UseSend, sqsqueue.UseReceive}
	if in.queue.IsTopic() {
		kind, uses = "topic", []string{sqsqueue.UsePublish, sqsqueue.UseSubscribe}
	}
	in.account = req.Account
	for _, use := range req.Uses {
		if !slices.Contains(uses, use) {
			return invalid("uses: a %s can be shared for %q and %q, but not for %.32q", kind, uses[0], uses[1], use)
		}
		in.shares = append(in.shares, sqsqueue.Share{Account: req.Account, Use: use})
	}
	if req.TopicARN != "" {
		topic, _, err := snstopic.ParseARN("TopicArn", req.TopicARN)
		switch {
		case req.Account != "" || len(req.Uses) > 0:
			return invalid("topic_arn cannot be combined with account or uses")
		case err != nil:
			return invalid("topic_arn must have the form arn:aws:sns:REGION:ACCOUNT:TOPIC")
		case in.queue.IsTopic():
			return invalid("topic_arn: a topic can deliver only to a queue")
		}
		in.account, in.shares = topic.Account, []sqsqueue.Share{{Account: topic.Account, Topic: topic.Topic}}
	}
	switch {
	case !sqsqueue.IsAccount(in.account):
		return invalid("account must have 12 digits")
	case in.account == s.Account(c):
		return invalid("account %s is this project, whose access keys need no grant", in.account)
	}
	return in, nil
}

func (in sharing) covers(share sqsqueue.Share) bool {
	return len(in.shares) == 0 || slices.Contains(in.shares, share)
}

// Share adds the statements for the request to the policy of the call's queue or topic, and puts the account's grants into effect.
func (s *Service) Share(c *middleware.Call, req api.Share) (result api.SharingResult, _ error) {
	in, err := s.parseSharing(c, req)
	if err != nil {
		return result, err
	}
	switch projects, err := s.projectsOf(c.Context(), in.account); {
	case len(in.shares) == 0:
		return result, errcode.Errorf(errcode.BadManageBody, "uses must have at least one element")
	case err != nil:
		return result, err
	case projects[in.account] == "":
		return result, errcode.Errorf(errcode.BadManageBody, "no project has the account %s", in.account)
	}
	if err := s.checkInactiveGrants(c, in); err != nil {
		return result, err
	}
	result.Account = in.account
	err = s.EditPolicy(c, in.account, func(text string) (next string, err error) {
		next, result.Statements, err = sqsqueue.AddShares(text, in.shares)
		return next, err
	})
	if err != nil {
		return result, err
	}
	q, _, err := s.Broker.CurrentSQSQueue(c.Context(), c.Queue)
	if err != nil {
		return result, err
	}
	p := s.PolicyOf(c.Project.ID, q.Name, q.SQS)
	result.Actions = actionsOf(p, in.account)
	result.Warnings = slices.Concat(s.PolicyWarnings(c.Project.ID, q.Name, q.SQS), s.denials(p, in), ownerWarning(q, result))
	return result, nil
}

// checkInactiveGrants rejects a share that would grant more than it names. The policy can have grants to the account that are not in
// effect, as after a restore, and all grants to one account take effect together.
func (s *Service) checkInactiveGrants(c *middleware.Call, in sharing) error {
	q, _, err := s.Broker.CurrentSQSQueue(c.Context(), c.Queue)
	if err != nil {
		return err
	}
	text, _, err := sqsqueue.AddShares("", in.shares)
	if err != nil {
		return err
	}
	requested := actionsOf(s.PolicyOf(c.Project.ID, q.Name, policy.WithText(nil, q.Name, text)), in.account)
	for _, g := range s.PolicyOf(c.Project.ID, q.Name, q.SQS).Grants() {
		further := slices.DeleteFunc(g.Actions, func(action string) bool { return slices.Contains(requested, action) })
		if g.Account == in.account && g.Project != s.Tenants.OfAccount(in.account) && len(further) > 0 {
			return errcode.Errorf(errcode.BadManageBody, "sharing would also put the policy's inactive grants of %s to account %s into effect: "+
				"remove those statements, or set the policy again to confirm them", strings.Join(further, ", "), in.account)
		}
	}
	return nil
}

func actionsOf(p *policy.Policy, account string) []string {
	for _, g := range p.Grants() {
		if g.Account == account {
			return g.Actions
		}
	}
	return nil
}

// denials describes the Deny statements that apply to a plain request of each share.
func (s *Service) denials(p *policy.Policy, in sharing) (all []string) {
	for _, share := range in.shares {
		r := policy.Request{Action: useActions[share.Use], Account: in.account, ARNs: []string{policy.RootARN(in.account)}, Secure: true, Time: s.Now()}
		if share.Topic != "" {
			r = policy.Delivery(in.account, domain.TopicPrefix+share.Topic, s.Now())
		}
		r.From = s.Tenants.OfAccount(in.account)
		if d := p.Evaluate(&r); !d.Allowed && d.Statement != "" {
			all = append(all, fmt.Sprintf("Policy statement %q can still deny %s to account %s", d.Statement, p.ActionName(r.Action), in.account))
		}
	}
	return all
}

// ownerWarning says that a definitions file can undo a change.
func ownerWarning(q domain.Queue, result api.SharingResult) []string {
	if q.Owner == "" || len(result.Statements) == 0 {
		return nil
	}
	return []string{fmt.Sprintf("The definitions file of %q owns the policy, and can undo this change: make the same change in the file", q.Owner)}
}

// errNoShare ends an edit that has nothing to remove.
var errNoShare = errors.New("the policy has no such share")

// Unshare removes the statements of Share, and then deletes the confirmed subscriptions. No state of a subscription or of the other
// project can keep the statements from being removed.
func (s *Service) Unshare(c *middleware.Call, req api.Unshare) (result api.SharingResult, _ error) {
	in, err := s.parseSharing(c, req.Share)
	if err != nil {
		return result, err
	}
	c.Info.DryRun = req.DryRun
	result = api.SharingResult{Account: in.account, DryRun: req.DryRun}
	if len(req.DeleteSubscriptions) > 0 {
		if err := s.checkUnsubscribe(c, in.queue); err != nil {
			return result, err
		}
	}
	var remaining string
	remove := func(text string) (_ string, err error) {
		remaining, result.Statements, err = sqsqueue.RemoveShares(text, in.account, in.covers)
		if err == nil && len(result.Statements) == 0 {
			err = errNoShare
		}
		return remaining, err
	}
	if req.DryRun {
		_, err = remove(s.policySource(c.Project.ID, in.queue.Name, in.queue.SQS).Text)
	} else {
		err = s.EditPolicy(c, "", remove)
	}
	if err != nil && !errors.Is(err, errNoShare) {
		return result, err
	}
	result.Actions, result.Remaining = s.remainingAccess(c, in, remaining)
	result.Warnings = ownerWarning(in.queue, result)
	return result, s.endSubscriptions(c, in, req, &result)
}

// checkUnsubscribe checks that the caller may delete the subscriptions of a topic, or those of a queue to other projects' topics.
func (s *Service) checkUnsubscribe(c *middleware.Call, q domain.Queue) error {
	if !q.IsTopic() && !c.ManagesProject() {
		return errSharedTopicDenied
	}
	return c.Enforce(c.Queue.Queue, policy.Action{Queue: "SetQueueAttributes", Topic: "Unsubscribe"})
}

// remainingAccess returns all that a policy offers to the account, and the statements written by hand that grant what was to end.
func (s *Service) remainingAccess(c *middleware.Call, in sharing, text string) (actions, statements []string) {
	compile := func(text string) *policy.Policy {
		return s.PolicyOf(c.Project.ID, in.queue.Name, policy.WithText(in.queue.SQS, in.queue.Name, text))
	}
	var ended []policy.Action
	for _, share := range in.shares {
		ended = append(ended, cmp.Or(useActions[share.Use], policy.Send))
	}
	p := compile(text)
	_, kept, _ := sqsqueue.RemoveShares(text, in.account, func(sqsqueue.Share) bool { return true })
	statements = slices.DeleteFunc(p.Granting(in.account, ended...), func(name string) bool { return slices.Contains(kept, name) })
	return actionsOf(p, in.account), statements
}

// An ending is a subscription that depends on a share.
type ending struct {
	group  domain.GroupRef
	name   string
	delete func() error
}

// endSubscriptions adds the subscriptions of the shares to the result, and deletes those that the request confirms.
func (s *Service) endSubscriptions(c *middleware.Call, in sharing, req api.Unshare, result *api.SharingResult) error {
	all, unavailable, err := s.endings(c, in)
	for _, topic := range unavailable {
		result.Warnings = append(result.Warnings, fmt.Sprintf("Topic %s is unavailable, so a subscription to it is kept: repeat the request later", topic))
	}
	for _, e := range all {
		item := api.EndedSubscription{ID: string(e.group.Group), Name: e.name}
		item.Deleted = !req.DryRun && slices.Contains(req.DeleteSubscriptions, item.ID)
		var failure error
		if item.Messages, failure = s.Broker.CountLoss(c.Context(), e.group, c.Project.ID); failure == nil && item.Deleted {
			failure = e.delete()
		}
		if failure == nil {
			result.Subscriptions = append(result.Subscriptions, item)
		} else if !apierror.Is(failure, errcode.GroupNotFound) && !apierror.Is(failure, errcode.QueueNotFound) {
			err = failure
		}
	}
	if err != nil && !req.DryRun { // a 5xx gets an audit record, and is retried
		return &errcode.Error{Code: errcode.Unavailable, Message: "the grant was removed, but not all of its subscriptions; repeat the request", Err: err}
	}
	return err
}

// endings returns the subscriptions of the account's queues to the call's topic, or those of the call's queue to the account's
// topics. unavailable names the topics that cannot be read.
func (s *Service) endings(c *middleware.Call, in sharing) (all []ending, unavailable []string, _ error) {
	if in.queue.IsTopic() {
		if !in.covers(sqsqueue.Share{Account: in.account, Use: sqsqueue.UseSubscribe}) {
			return nil, nil, nil
		}
		groups, err := s.Subscriptions(c, c.Queue)
		for _, g := range groups {
			if account, _ := g.Routing.Target.Queue.Shared(); g.Routing.Target.Queue.Project != "" && account == in.account {
				all = append(all, ending{g.Ref, s.MaskGroup(c, g).Label(), func() error {
					c.RecordObject(c.Queue.Queue, g.Ref.Group)
					return s.Broker.DeleteGroup(c.Context(), g.Ref)
				}})
			}
		}
		return all, nil, err
	}
	topics, err := s.SharedTopics(c, c.Queue, in.queue.Name)
	for _, t := range topics {
		switch name := t.ARN.Account + ":" + t.ARN.Topic; {
		case t.ARN.Account != in.account || !in.covers(sqsqueue.Share{Account: in.account, Topic: t.ARN.Topic}):
		case t.Unavailable:
			unavailable = append(unavailable, name)
		default:
			all = append(all, ending{t.Group.Ref, name, func() error { return s.UnsubscribeQueue(c, t.ARN, c.Queue, in.queue.Name) }})
		}
	}
	return all, unavailable, err
}
