package facade_test

import (
	"cmp"
	"context"
	"time"

	"dms/mapping/domain"
	"dms/mapping/policy"
	"dms/tenancy"
	"dms/tenancy/base/errcode"
)

type fakeTriage struct{ w *fakeWorkbench }

func (f fakeTriage) BlockedKeys(context.Context, domain.GroupRef) (domain.Blocked, error) {
	return domain.Blocked{Total: 1, Keys: []domain.BlockedKey{{Key: "a", Sequence: 1, Since: time.Unix(1_700_000_000, 0)}}}, f.w.err
}

func (f fakeTriage) DeadLetterQueues(context.Context, domain.GroupRef) ([]domain.DeadLetterQueue, error) {
	return nil, f.w.err
}

func (f fakeTriage) DeadLetterCauses(context.Context, domain.QueueRef, domain.GroupID, ...domain.Holder) (domain.Causes, error) {
	return domain.Causes{Counted: 1, Causes: []domain.Cause{{Cause: "unknown", Count: 1, Last: time.Unix(1_700_000_000, 0)}}}, f.w.err
}

func (f fakeTriage) CancelMessage(context.Context, domain.QueueRef, domain.MessageID) error {
	return f.w.err
}

func (f fakeTriage) SkipMessage(context.Context, domain.GroupRef, uint64) error { return f.w.err }

func (f fakeTriage) DeadLetterMessage(context.Context, domain.GroupRef, uint64, string) error {
	return f.w.err
}

// fakeSQS implements the methods that REST routes use.
type fakeSQS struct{ w *fakeWorkbench }

func (f fakeSQS) QueueNamed(_ context.Context, p tenancy.ProjectID, name string, _ bool) (domain.QueueRef, error) {
	if id, ok := map[string]domain.QueueID{"q": queueID, seenQueue: seenQueue, hiddenQueue: hiddenQueue}[name]; ok && f.w.topic {
		return domain.QueueRef{Project: p, Queue: id}, f.w.err
	}
	return domain.QueueRef{}, cmp.Or[error](f.w.err, &errcode.Error{Code: errcode.QueueNotFound})
}

func (f fakeSQS) SQSQueue(context.Context, domain.QueueRef) (domain.Queue, domain.GroupID, error) {
	return domain.Queue{}, groupID, f.w.err
}

func (f fakeSQS) CurrentSQSQueue(ctx context.Context, ref domain.QueueRef) (domain.Queue, domain.GroupID, error) {
	return f.SQSQueue(ctx, ref)
}

func (fakeSQS) Policy(context.Context, domain.QueueRef, policy.Freshness) (*policy.Policy, error) {
	return nil, nil
}

func (f fakeSQS) CreateSQSGroup(context.Context, domain.QueueRef) (domain.GroupID, error) {
	return groupID, f.w.err
}

func (f fakeSQS) ChangeSQS(_ context.Context, _ domain.QueueRef, change func(map[string]string) (domain.SQSChange, error)) error {
	_, err := change(nil)
	return err
}

func (f fakeSQS) MoveQueued(context.Context, domain.QueueRef, domain.QueueID, string, int) (domain.Job, error) {
	return f.w.job(), f.w.err
}

// withDeadLetterSource makes the usual queue a dead-letter queue.
func withDeadLetterSource(f *fake) {
	list := f.queues
	f.queues = func(ctx context.Context, p tenancy.ProjectID) ([]domain.Queue, error) {
		all, err := list(ctx, p)
		all[1].MaxConsumeCount, all[1].SQS = 1, map[string]string{domain.SQSDeadQueue: queueID}
		return all, err
	}
}

func (f fakeTriage) Locate(context.Context, domain.QueueRef, domain.Locate) (domain.Location, error) {
	return domain.Location{Presence: domain.PresenceUnknown}, f.w.err
}
