package facade_test

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"dms/mapping/domain"
	"dms/tenancy"
	"dms/tenancy/audit"
	"dms/tenancy/auth/accesskey"
	"dms/tenancy/base/errcode"
)

// fake is the rest of the service. A method whose function is not set reports that the queue does not exist. The name of every
// call is recorded.
type fake struct {
	createQueue     func(context.Context, tenancy.ProjectID, domain.NewQueue) (domain.Queue, error)
	queues          func(context.Context, tenancy.ProjectID) ([]domain.Queue, error)
	queue           func(context.Context, domain.QueueRef) (domain.Queue, error)
	deleteQueue     func(context.Context, domain.QueueRef) error
	createGroups    func(context.Context, domain.QueueRef, []domain.NewGroup) ([]domain.Group, error)
	groups          func(context.Context, domain.QueueRef, domain.GroupView) (domain.Queue, []domain.Group, error)
	deleteGroup     func(context.Context, domain.GroupRef) error
	send            func(context.Context, domain.QueueRef, domain.Send) ([]domain.Sent, error)
	receive         func(context.Context, domain.GroupRef, domain.Receive) (domain.Batch, error)
	acknowledge     func(context.Context, domain.GroupRef, domain.Kind, []domain.Ack) (int, error)
	acknowledgeEach func(context.Context, domain.GroupRef, domain.Kind, []domain.Ack) ([]error, error)
	queueTags       func(context.Context, domain.QueueRef) ([]domain.Tag, error)
	putTags         func(context.Context, domain.QueueRef, []domain.Tag) error
	removeTags      func(context.Context, domain.QueueRef, []domain.TagRemoval) (int, error)
	projectTags     func(context.Context, tenancy.ProjectID) ([]domain.TagValues, error)
	findQueues      func(context.Context, tenancy.ProjectID, domain.TagQuery) ([]domain.TaggedQueue, error)
	admit           func(context.Context, tenancy.ProjectID, string) (tenancy.Project, error)
	signature       func(*http.Request, []byte) (tenancy.Identity, error)
	tenants         []tenancy.Project
	unrecorded      func() error // of Ready and Write
	unread          func() error // of Page and Verify
	idToken         func(ctx context.Context, provider, token string) (tenancy.Identity, time.Time, error)
	issue           func(tenancy.Identity, time.Time) (string, time.Time, error)
	inspect         func(context.Context, string) (tenancy.Token, error)
	revoke          func(context.Context, tenancy.Token, tenancy.Identity) error
	secret          func(keyID, secret, source string) (tenancy.Identity, time.Time, error)
	listKeys        func(context.Context, tenancy.ProjectID) ([]tenancy.AccessKey, error)
	createKey       func(context.Context, tenancy.Project, tenancy.Identity, tenancy.NewAccessKey) (tenancy.AccessKey, accesskey.Secret, error)
	changeKey       func(context.Context, tenancy.ProjectID, string, tenancy.Identity, tenancy.KeyChange) (tenancy.AccessKey, error)
	rotateKey       func(context.Context, tenancy.ProjectID, string, tenancy.Identity, time.Duration) (tenancy.AccessKey, accesskey.Secret, error)
	deleteKey       func(context.Context, tenancy.ProjectID, string) error
	workbench       fakeWorkbench
	meter           fakeMeter

	mu      sync.Mutex
	calls   []string
	records []recorded
}

// recorded is one record or count, and the trail that it went to.
type recorded struct {
	trail  tenancy.ProjectID
	record audit.Record
}

func (f *fake) note(name string) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.calls = append(f.calls, name)
	return &errcode.Error{Code: errcode.QueueNotFound}
}

// called returns the names of the calls so far.
func (f *fake) called() string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return strings.Join(f.calls, " ")
}

func (f *fake) CreateQueue(ctx context.Context, p tenancy.ProjectID, q domain.NewQueue) (domain.Queue, error) {
	if err := f.note("CreateQueue"); f.createQueue == nil {
		return domain.Queue{}, err
	}
	return f.createQueue(ctx, p, q)
}

func (f *fake) Queues(ctx context.Context, p tenancy.ProjectID) ([]domain.Queue, error) {
	if err := f.note("Queues"); f.queues == nil {
		return nil, err
	}
	return f.queues(ctx, p)
}

func (f *fake) Queue(ctx context.Context, ref domain.QueueRef) (domain.Queue, error) {
	if err := f.note("Queue"); f.queue == nil {
		return domain.Queue{}, err
	}
	q, err := f.queue(ctx, ref)
	if f.workbench.topic {
		q.Name = domain.TopicPrefix + q.Name
	}
	return q, err
}

// prepare makes the usual queue a topic, and its group a subscription, while the route is one of topics.
func (f *fake) prepare(rt listed) { f.workbench.topic = strings.Contains(rt.pattern, "/topics/") }

func (f *fake) DeleteQueue(ctx context.Context, ref domain.QueueRef) error {
	if err := f.note("DeleteQueue"); f.deleteQueue == nil {
		return err
	}
	return f.deleteQueue(ctx, ref)
}

func (f *fake) CreateGroupsAt(ctx context.Context, ref domain.QueueRef, wanted []domain.NewGroup) ([]domain.Group, error) {
	if slices.ContainsFunc(wanted, func(g domain.NewGroup) bool { return g != domain.NewGroup{Name: g.Name} }) {
		return f.workbench.CreateGroupsAt(ctx, ref, wanted)
	}
	if err := f.note("CreateGroupsAt"); f.createGroups == nil {
		return nil, err
	}
	return f.createGroups(ctx, ref, wanted)
}

func (f *fake) Groups(ctx context.Context, ref domain.QueueRef, v domain.GroupView) (domain.Queue, []domain.Group, error) {
	if err := f.note("Groups"); f.groups == nil {
		return domain.Queue{}, nil, err
	}
	return f.groups(ctx, ref, v)
}

func (f *fake) DeleteGroup(ctx context.Context, ref domain.GroupRef) error {
	if err := f.note("DeleteGroup"); f.deleteGroup == nil {
		return err
	}
	return f.deleteGroup(ctx, ref)
}

func (f *fake) Send(ctx context.Context, ref domain.QueueRef, s domain.Send) ([]domain.Sent, error) {
	if err := f.note("Send"); f.send == nil {
		return nil, err
	}
	return f.send(ctx, ref, s)
}

func (f *fake) Receive(ctx context.Context, ref domain.GroupRef, r domain.Receive) (domain.Batch, error) {
	if err := f.note("Receive"); f.receive == nil {
		return domain.Batch{}, err
	}
	return f.receive(ctx, ref, r)
}

func (f *fake) Acknowledge(ctx context.Context, ref domain.GroupRef, k domain.Kind, acks []domain.Ack) (int, error) {
	if err := f.note("Acknowledge"); f.acknowledge == nil {
		return 0, err
	}
	return f.acknowledge(ctx, ref, k, acks)
}

func (f *fake) AcknowledgeEach(ctx context.Context, ref domain.GroupRef, k domain.Kind, acks []domain.Ack) ([]error, error) {
	if err := f.note("AcknowledgeEach"); f.acknowledgeEach == nil {
		return make([]error, len(acks)), err
	}
	return f.acknowledgeEach(ctx, ref, k, acks)
}

func (f *fake) QueueTags(ctx context.Context, ref domain.QueueRef) ([]domain.Tag, error) {
	if err := f.note("QueueTags"); f.queueTags == nil {
		return nil, err
	}
	return f.queueTags(ctx, ref)
}

func (f *fake) PutTags(ctx context.Context, ref domain.QueueRef, tags []domain.Tag) error {
	if err := f.note("PutTags"); f.putTags == nil {
		return err
	}
	return f.putTags(ctx, ref, tags)
}

func (f *fake) RemoveTags(ctx context.Context, ref domain.QueueRef, tags []domain.TagRemoval) (int, error) {
	if err := f.note("RemoveTags"); f.removeTags == nil {
		return 0, err
	}
	return f.removeTags(ctx, ref, tags)
}

func (f *fake) ProjectTags(ctx context.Context, p tenancy.ProjectID) ([]domain.TagValues, error) {
	if err := f.note("ProjectTags"); f.projectTags == nil {
		return nil, err
	}
	return f.projectTags(ctx, p)
}

func (f *fake) FindQueues(ctx context.Context, p tenancy.ProjectID, q domain.TagQuery) ([]domain.TaggedQueue, error) {
	if err := f.note("FindQueues"); f.findQueues == nil {
		return nil, err
	}
	return f.findQueues(ctx, p, q)
}

func (f *fake) Admit(ctx context.Context, id tenancy.ProjectID, name string) (tenancy.Project, error) {
	if f.admit == nil {
		return tenancy.Project{ID: id, Name: name, Limits: tenancy.DefaultLimits()}, nil
	}
	return f.admit(ctx, id, name)
}

// VerifyToken accepts tokens that are named like roles, and knows several invalid ones.
