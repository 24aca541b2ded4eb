package facade_test

import (
	"cmp"
	"context"
	"time"

	"dms/facade"
	"dms/mapping/dms"
	"dms/tenancy"
	"dms/tenancy/base/errcode"
)

type fakeTriage struct{ w *fakeWorkbench }

func (f fakeTriage) BlockedKeys(context.Context, dms.GroupRef) (dms.Blocked, error) {
	return dms.Blocked{Total: 1, Keys: []dms.BlockedKey{{Key: "a", Sequence: 1, Since: time.Unix(1_700_000_000, 0)}}}, f.w.err
}

func (f fakeTriage) DeadLetterCauses(context.Context, dms.QueueRef, dms.GroupID) (dms.Causes, error) {
	return dms.Causes{Counted: 1, Causes: []dms.Cause{{Cause: "unknown", Count: 1, Last: time.Unix(1_700_000_000, 0)}}}, f.w.err
}

func (f fakeTriage) SkipMessage(context.Context, dms.GroupRef, uint64) error { return f.w.err }

func (f fakeTriage) DeadLetterMessage(context.Context, dms.GroupRef, uint64, string) error {
	return f.w.err
}

// fakeSQS implements the methods that REST routes use.
type fakeSQS struct {
	facade.SQS
	w *fakeWorkbench
}

func (f fakeSQS) QueueNamed(context.Context, tenancy.ProjectID, string, bool) (dms.QueueRef, error) {
	return dms.QueueRef{}, cmp.Or[error](f.w.err, &errcode.Error{Code: errcode.QueueNotFound})
}

func (f fakeSQS) SQSQueue(context.Context, dms.QueueRef) (dms.Queue, dms.GroupID, error) {
	return dms.Queue{}, groupID, f.w.err
}

func (f fakeSQS) MakeSQSGroup(context.Context, dms.QueueRef) (dms.GroupID, error) {
	return groupID, f.w.err
}

func (f fakeSQS) ChangeSQS(_ context.Context, _ dms.QueueRef, change func(map[string]string) (dms.SQSChange, error)) error {
	_, err := change(nil)
	return err
}

func (f fakeSQS) MoveQueued(context.Context, dms.QueueRef, dms.QueueID, string, int) (dms.Job, error) {
	return f.w.job(), f.w.err
}

// withDeadLetterSource makes the usual queue a dead-letter queue.
func withDeadLetterSource(f *fake) {
	list := f.queues
	f.queues = func(ctx context.Context, p tenancy.ProjectID) ([]dms.Queue, error) {
		all, err := list(ctx, p)
		all[1].MaxConsumeCount, all[1].SQS = 1, map[string]string{dms.SQSDeadQueue: queueID}
		return all, err
	}
}

func (f fakeTriage) Locate(context.Context, dms.QueueRef, dms.Locate) (dms.Location, error) {
	return dms.Location{Presence: dms.PresenceUnknown}, f.w.err
}
