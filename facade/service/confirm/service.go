package confirm

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"dms/facade/sns"
	"dms/mapping/domain"
	"dms/tenancy"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/panics"
	"dms/tenancy/base/seal"

	"github.com/google/uuid"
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

// Options are the dependencies of a Service.
type Options struct {
	Queue     func(context.Context, domain.QueueRef) (domain.Queue, error)
	Routes    func(context.Context, domain.QueueRef) ([]domain.Group, error)
	Update    func(context.Context, domain.GroupRef, func(*domain.Routing) error) (domain.Group, error)
	Held      func(tenancy.ProjectID) bool // may be nil
	Pusher    domain.Pusher
	Messages  sns.Service
	TokenKeys []seal.Key
	Log       *slog.Logger
	Now       func() time.Time
}

// A Service sends confirmation requests in the background. They are not stored: after a restart, the client subscribes again.
type Service struct {
	o       Options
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
func New(o Options) (*Service, error) {
	tokens, err := seal.New(o.TokenKeys)
	if err != nil {
		return nil, err
	}
	s := &Service{o: o, tokens: tokens, projects: make(map[tenancy.ProjectID]*share)}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	return s, nil
}

// Close abandons the outstanding confirmations. The service can be nil.
func (s *Service) Close() {
	if s != nil {
		s.cancel()
		s.running.Wait()
	}
}

// CheckURL rejects a URL that the operator does not allow.
func (s *Service) CheckURL(url string) error { return s.o.Pusher.CheckURL(url) }

// Certificate returns a signing certificate, or nil if there is none with this ID.
func (s *Service) Certificate(ctx context.Context, id string) ([]byte, error) {
	return s.o.Messages.Keys.Certificate(ctx, id)
}

// Subscribe calls store, and sends a confirmation request if the resulting subscription is pending. A project with too many
// outstanding confirmations gets an error before anything is stored.
func (s *Service) Subscribe(project tenancy.ProjectID, store func() (domain.Group, error)) (g domain.Group, err error) {
	slots := s.reserve(project)
	if slots == nil {
		return g, errcode.Errorf(errcode.TooManyRequests, "%d subscription confirmations of the project are being sent or retried; retry later", maxOutstanding)
	}
	if g, err = store(); err != nil || !sns.SubscriptionOf(g.Routing).Pending() {
		s.release(project)
		return g, err
	}
	s.running.Go(func() {
		defer s.release(project)
		s.deliver(&confirmation{group: g.Ref, id: uuid.NewString(), created: s.o.Now()}, slots, g.Routing.Target.HTTP.Origin())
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
		s.sleep(slotTime - time.Since(began))
		<-slots
		switch {
		case err == nil || s.ctx.Err() != nil:
			return
		case !retry || attempt == attempts:
			s.o.Log.Info("failed to send an SNS subscription confirmation; the subscription stays pending",
				"project", c.group.Project, "queue", c.group.Queue, "group", c.group.Group, "host", host, "err", err)
			return
		}
		s.sleep(retryAfter)
	}
}

// attempt sends nothing if the subscription has been confirmed or deleted.
func (s *Service) attempt(c *confirmation) (retry bool, err error) {
	defer panics.Recover(s.o.Log.With("project", string(c.group.Project)), "subscription confirmation", &err)
	ctx, cancel := context.WithTimeout(s.ctx, timeout)
	defer cancel()
	groups, err := s.o.Routes(ctx, c.group.QueueRef)
	if err != nil && !errors.Is(err, &errcode.Error{Code: errcode.QueueNotFound}) {
		return true, err
	}
	i := slices.IndexFunc(groups, func(g domain.Group) bool { return g.Ref == c.group && sns.SubscriptionOf(g.Routing).Pending() })
	if i < 0 {
		return false, nil
	}
	if s.o.Held != nil && s.o.Held(c.group.Project) {
		const reason = "the project is held"
		s.record(c.group, &sns.ConfirmationFailure{At: s.o.Now(), Reason: reason})
		return true, errors.New(reason)
	}
	topic, err := s.o.Queue(ctx, c.group.QueueRef)
	if err != nil {
		return true, err
	}
	subscription := sns.SubscriptionOf(groups[i].Routing)
	if c.token == "" {
		c.token = s.newToken(c.group, subscription.PendingUntil())
	}
	endpoint := s.o.Messages.Endpoint(c.group, subscription, sns.TopicOf(topic.NewQueue))
	request, err := endpoint.Confirmation(ctx, c.id, c.token, c.created)
	if err != nil {
		return true, err
	}
	request.URL, request.Timeout = groups[i].Routing.Target.HTTP.URL, timeout
	result := s.o.Pusher.Push(s.ctx, request)
	if class := endpoint.Classify(result); class != domain.PushDelivered {
		s.record(c.group, &sns.ConfirmationFailure{At: s.o.Now(), Status: result.Status, Reason: result.Reason})
		return class != domain.PushRejected, errors.New(result.Reason)
	}
	if subscription.Failure() != nil {
		s.record(c.group, nil)
	}
	return false, nil
}

// record stores the result of a request for the owner of a pending subscription. A nil failure is a success.
func (s *Service) record(group domain.GroupRef, failure *sns.ConfirmationFailure) {
	if s.ctx.Err() != nil { // the request was cancelled
		return
	}
	ctx, cancel := context.WithTimeout(s.ctx, timeout)
	defer cancel()
	_, err := s.o.Update(ctx, group, func(r *domain.Routing) error {
		if subscription := sns.SubscriptionOf(*r); subscription.Pending() {
			r.Target.SNS = subscription.WithFailure(failure)
		}
		return nil
	})
	if err != nil {
		s.o.Log.Info("failed to store the result of an SNS subscription confirmation", "project", group.Project, "queue", group.Queue, "group", group.Group, "err", err)
	}
}

func (s *Service) sleep(d time.Duration) {
	select {
	case <-time.After(d):
	case <-s.ctx.Done():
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
	return group, err == nil && s.o.Now().Unix() < expires
}
