// Package confirm asks the endpoints of SNS subscriptions over HTTP for their consent, and verifies the tokens that they return.
// The SNS API and definitions files share it.
package confirm

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"
	"uuid"

	"dms/facade/ports"
	"dms/facade/service/snstopic"
	"dms/mapping/domain"
	"dms/tenancy"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/panics"
	"dms/tenancy/base/seal"
	"dms/tenancy/base/tick"
)

// Limits per project and node. They bound what a project can send to an endpoint that has not consented.
const (
	maxOutstanding = 100
	maxConcurrent  = 8
	perSecond      = 10
	// slotTime is how long each request holds its slot at least, which enforces the rate.
	slotTime = maxConcurrent * time.Second / perSecond
)

const (
	attempts   = 4
	retryAfter = 20 * time.Second
	timeout    = 15 * time.Second // of a request, and of the lookups before it
)

// A Service sends confirmation requests in the background. They are not stored: after a restart, the client subscribes again.
type Service struct {
	deps    *ports.Deps
	tokens  *seal.Sealer
	ctx     context.Context
	cancel  context.CancelFunc
	running sync.WaitGroup

	mu       sync.Mutex                   // guards the fields below, and the counts of all shares
	projects map[tenancy.ProjectID]*share // those with outstanding confirmations
}

type share struct {
	outstanding int
	slots       chan struct{}
}

// New returns a Service, which must be closed.
func New(deps *ports.Deps) (*Service, error) {
	tokens, err := seal.New(deps.TokenKeys)
	if err != nil {
		return nil, err
	}
	s := &Service{deps: deps, tokens: tokens, projects: make(map[tenancy.ProjectID]*share)}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	return s, nil
}

// Close abandons the outstanding confirmations.
func (s *Service) Close() {
	s.cancel()
	s.running.Wait()
}

// Subscribe calls store, and sends a confirmation request if the resulting subscription is pending. A project with too many
// outstanding confirmations gets an error before anything is stored.
func (s *Service) Subscribe(project tenancy.ProjectID, store func() (domain.Group, error)) (g domain.Group, err error) {
	slots := s.reserve(project)
	if slots == nil {
		return g, errcode.Errorf(errcode.TooManyRequests, "%d subscription confirmations of the project are being sent or retried; retry later", maxOutstanding)
	}
	if g, err = store(); err != nil || !snstopic.SubscriptionOf(g.Routing).Pending() {
		s.release(project)
		return g, err
	}
	s.running.Go(func() {
		defer s.release(project)
		s.deliver(&confirmation{group: g.Ref, id: uuid.New().String(), created: s.deps.Now()}, slots, g.Routing.Target.HTTP.Origin())
	})
	return g, nil
}

// reserve returns the project's request slots, or nil at its limit.
func (s *Service) reserve(project tenancy.ProjectID) chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	p := s.projects[project]
	if p == nil {
		p = &share{slots: make(chan struct{}, maxConcurrent)}
		s.projects[project] = p
	}
	if p.outstanding == maxOutstanding {
		return nil
	}
	p.outstanding++
	return p.slots
}

func (s *Service) release(project tenancy.ProjectID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	p := s.projects[project]
	if p.outstanding--; p.outstanding == 0 {
		delete(s.projects, project)
	}
}

// confirmation has the values that stay the same in all attempts.
type confirmation struct {
	group     domain.GroupRef
	id, token string
	created   time.Time
}

func (s *Service) deliver(c *confirmation, slots chan struct{}, host string) {
	for attempt := 1; ; attempt++ {
		select {
		case slots <- struct{}{}:
		case <-s.ctx.Done():
			return
		}
		began := time.Now()
		retry, err := s.attempt(c)
		tick.Sleep(s.ctx, slotTime-time.Since(began))
		<-slots
		switch {
		case err == nil || s.ctx.Err() != nil:
			return
		case !retry || attempt == attempts:
			s.deps.Log.Info("failed to send an SNS subscription confirmation; the subscription stays pending",
				"project", c.group.Project, "queue", c.group.Queue, "group", c.group.Group, "host", host, "err", err)
			return
		}
		tick.Sleep(s.ctx, retryAfter)
	}
}

// attempt sends nothing if the subscription has been confirmed or deleted.
func (s *Service) attempt(c *confirmation) (retry bool, err error) {
	defer panics.Recover(s.deps.Log.With("project", string(c.group.Project)), "subscription confirmation", &err)
	ctx, cancel := context.WithTimeout(s.ctx, timeout)
	defer cancel()
	groups, err := s.deps.Broker.Routes(ctx, c.group.QueueRef)
	if err != nil && !errors.Is(err, &errcode.Error{Code: errcode.QueueNotFound}) {
		return true, err
	}
	i := slices.IndexFunc(groups, func(g domain.Group) bool { return g.Ref == c.group && snstopic.SubscriptionOf(g.Routing).Pending() })
	if i < 0 {
		return false, nil
	}
	if p, _ := s.deps.Tenants.Project(c.group.Project); p.Held { // a project that cannot be read has no subscriptions either
		const reason = "the project is held"
		s.record(c.group, &snstopic.ConfirmationFailure{At: s.deps.Now(), Reason: reason})
		return true, errors.New(reason)
	}
	topic, err := s.deps.Broker.Queue(ctx, c.group.QueueRef)
	if err != nil {
		return true, err
	}
	subscription := snstopic.SubscriptionOf(groups[i].Routing)
	if c.token == "" {
		c.token = s.newToken(c.group, subscription.PendingUntil())
	}
	messages := snstopic.Service{Keys: s.deps.SigningKeys, PublicURL: s.deps.PublicURL, Accounts: s.deps.Accounts}
	endpoint := messages.Endpoint(c.group, subscription, snstopic.TopicOf(topic.NewQueue))
	request, err := endpoint.Confirmation(ctx, c.id, c.token, c.created)
	if err != nil {
		return true, err
	}
	request.URL, request.Timeout = groups[i].Routing.Target.HTTP.URL, timeout
	result := s.deps.Pusher.Push(s.ctx, request)
	if class := endpoint.Classify(result); class != domain.PushDelivered {
		s.record(c.group, &snstopic.ConfirmationFailure{At: s.deps.Now(), Status: result.Status, Reason: result.Reason})
		return class != domain.PushRejected, errors.New(result.Reason)
	}
	if subscription.Failure() != nil {
		s.record(c.group, nil)
	}
	return false, nil
}

// record stores the result of a request for the owner of a pending subscription. A nil failure is a success.
func (s *Service) record(group domain.GroupRef, failure *snstopic.ConfirmationFailure) {
	if s.ctx.Err() != nil { // the request was cancelled
		return
	}
	ctx, cancel := context.WithTimeout(s.ctx, timeout)
	defer cancel()
	_, err := s.deps.Broker.UpdateGroup(ctx, group, func(r *domain.Routing) error {
		if subscription := snstopic.SubscriptionOf(*r); subscription.Pending() {
			r.Target.SNS = subscription.WithFailure(failure)
		}
		return nil
	})
	if err != nil {
		s.deps.Log.Info("failed to store the result of an SNS subscription confirmation", "project", group.Project, "queue", group.Queue, "group", group.Group, "err", err)
	}
}

// maxToken is longer than any valid token.
const maxToken = 1024

func (s *Service) newToken(group domain.GroupRef, expires time.Time) string {
	plain := fmt.Appendln(nil, group.Project, group.Queue, group.Group, expires.Unix())
	return hex.EncodeToString(s.tokens.Append(nil, plain, nil))
}

// OpenToken returns the subscription of an authentic token that has not expired. It does no I/O.
func (s *Service) OpenToken(token string) (group domain.GroupRef, valid bool) {
	if len(token) > maxToken {
		return group, false
	}
	box, err := hex.DecodeString(token)
	if err != nil {
		return group, false
	}
	plain, err := s.tokens.Open(box, nil)
	if err != nil {
		return group, false
	}
	var expires int64
	_, err = fmt.Sscan(string(plain), &group.Project, &group.Queue, &group.Group, &expires)
	return group, err == nil && s.deps.Now().Unix() < expires
}
