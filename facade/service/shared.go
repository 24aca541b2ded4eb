package service

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"dms/facade/apierror"
	"dms/facade/middleware"
	"dms/facade/service/snstopic"
	"dms/facade/service/sqsqueue"
	"dms/mapping/domain"
	"dms/mapping/policy"
	"dms/tenancy"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/tick"
)

// This file has the requests to queues and topics of other projects. mapping.Broker.FindShared decides them.

const (
	// refusalTime is the least time that a request without a grant takes, so that its duration does not reveal what exists.
	refusalTime = 100 * time.Millisecond
	// grantCheckEvery is how often a waiting poll checks that it still has its grant.
	grantCheckEvery = 500 * time.Millisecond
)

// grantedActions are the operations that a policy can open to another project. subscriberActions concern that project's own
// subscriptions, which it can find without a grant.
var (
	grantedActions = []string{
		"SendMessage", "ReceiveMessage", "DeleteMessage", "ChangeMessageVisibility", "GetQueueUrl", "GetQueueAttributes", "Publish", "Subscribe",
	}
	subscriberActions = []string{"GetSubscriptionAttributes", "SetSubscriptionAttributes", "ListSubscriptionsByTopic", "Unsubscribe"}
)

// findShared sets c.Queue to a queue or topic of another project. The error is QueueNotFound unless its policy grants the operation.
// endpoint is that of a new subscription.
func (s *Service) findShared(c *middleware.Call, operation, account, name, endpoint string, uncached bool) error {
	begin, action, subscriber := time.Now(), policy.Named(operation), slices.Contains(subscriberActions, operation)
	switch {
	case c.QueueScoped && (subscriber || operation == "Subscribe"), !subscriber && !slices.Contains(grantedActions, action.Queue):
		return &errcode.Error{Code: errcode.QueueNotFound}
	case subscriber:
		action = policy.Receive
	}
	if err := c.AuthorizeShared(policy.ARN(account, name)); err != nil {
		return err
	}
	r := c.SharedRequest(action)
	if endpoint != "" {
		r.SetEndpoint(endpoint)
	}
	owners, err := s.projectsOf(c.Context(), account)
	if err != nil {
		return err
	}
	ref, err := s.Broker.FindShared(c.Context(), owners[account], name, r, subscriber, uncached)
	if err == nil {
		return c.EnterShared(ref)
	}
	if apierror.Is(err, errcode.QueueNotFound) {
		tick.Sleep(c.Context(), refusalTime-time.Since(begin))
	}
	return err
}

// projectsOf returns the projects that have the account numbers, and omits unknown numbers.
func (s *Service) projectsOf(ctx context.Context, accounts ...string) (map[string]tenancy.ProjectID, error) {
	if slices.ContainsFunc(accounts, func(account string) bool { return s.Tenants.OfAccount(account) == "" }) {
		if err := s.Tenants.Refresh(ctx); err != nil { // another node may have just created the project
			return nil, apierror.Unavailable(err)
		}
	}
	projects := make(map[string]tenancy.ProjectID, len(accounts))
	for _, account := range accounts {
		if project := s.Tenants.OfAccount(account); project != "" {
			projects[account] = project
		}
	}
	return projects, nil
}

// Owner returns the account number of the call's queue or topic.
func (s *Service) Owner(c *middleware.Call) string {
	if c.Shared() {
		return s.Accounts.Of(c.Queue.Project)
	}
	return s.Account(c)
}

// CheckSharedSend rejects the messages that another project could not send to the call's queue or topic through SQS or SNS.
func (s *Service) CheckSharedSend(c *middleware.Call, messages []domain.Message) error {
	if slices.ContainsFunc(messages, func(m domain.Message) bool { return len(m.MessageTags) > 0 || m.Origin != domain.Origin{} }) {
		return errcode.Errorf(errcode.BadFields, "a message for another project cannot have tags or a source_id")
	}
	var limit, largest int
	q, err := s.CheckSettings(c, func(q domain.Queue) bool {
		if limit = sqsqueue.StoredAttributes(q).Number(sqsqueue.MaximumMessageSize); q.IsTopic() {
			limit = snstopic.TopicOf(q.NewQueue).MaxMessageSize()
		}
		for _, m := range messages {
			if len(m.Payload) > limit { // the payload is never smaller than the content
				content, _ := sqsqueue.ReadContent(m.Payload) // the handler has encoded it
				largest = max(largest, len(content.Body)+content.Attributes.Size())
			}
		}
		return largest <= limit
	})
	switch {
	case err != nil:
		return err
	case largest > limit:
		return errcode.Errorf(errcode.MessageTooBig, "a message has %d bytes, more than the destination's MaximumMessageSize of %d", largest, limit)
	case q.Mode == domain.FIFO && slices.ContainsFunc(messages, func(m domain.Message) bool { return m.Delay > 0 || !m.At.IsZero() }):
		return errcode.Errorf(errcode.BadFields, "a message for another project's FIFO queue or topic cannot have a delay")
	}
	return nil
}

// sendShared is Broker.Send to another project's queue. A sender cannot suppress or detect the messages of other projects by their
// deduplication IDs or idempotency keys, and learns nothing about the owner's storage.
func (s *Service) sendShared(ctx context.Context, c *middleware.Call, req domain.Send) ([]domain.Sent, error) {
	account := s.Account(c)
	if req.Key != "" {
		req.Key = account + "\n" + req.Key
	}
	for i := range req.Messages {
		m := &req.Messages[i]
		if m.Sender = account; m.Once != "" {
			m.Once = account + "\n" + m.Once
		}
	}
	mask := func(err error) error {
		if own, ok := errors.AsType[*errcode.Error](err); ok && (own.Code == errcode.QuotaExceeded || own.Private != "") {
			return errcode.Errorf(own.Code, "the destination or its project is full")
		}
		return err
	}
	sent, err := s.Broker.Send(ctx, c.Queue, req)
	for i := range sent {
		sent[i].Err = mask(sent[i].Err)
	}
	return sent, mask(err)
}

// receiveShared is Broker.Receive from another project's queue. It stops waiting when the grant is revoked.
func (s *Service) receiveShared(ctx context.Context, c *middleware.Call, rec domain.Receive) (domain.Batch, error) {
	if len(rec.MessageTags) > 0 {
		return domain.Batch{}, errcode.Errorf(errcode.BadParameters, "tag cannot filter the queue of another project")
	}
	if rec.ReleaseOnTimeout {
		if err := c.Enforce(c.Queue.Queue, policy.Named("ChangeMessageVisibility")); err != nil {
			return domain.Batch{}, err
		}
	}
	if rec.Attempt != "" {
		rec.Attempt = s.Account(c) + "\n" + rec.Attempt
	}
	waiting, stop := context.WithCancel(s.Draining)
	rec.Until = waiting.Done()
	var revoked error
	var watch sync.WaitGroup
	watch.Go(func() {
		for tick.Sleep(waiting, grantCheckEvery) {
			if err := c.Enforce(c.Queue.Queue, policy.Receive); apierror.Is(err, errcode.QueueNotFound) {
				revoked = err
				stop()
			}
		}
	})
	batch, err := func() (domain.Batch, error) {
		defer watch.Wait()
		defer stop()
		return s.Broker.Receive(ctx, c.Group, rec)
	}()
	if err == nil && len(batch.Deliveries) == 0 { // Deliver checks again before it writes messages
		err = revoked
	}
	return batch, err
}
