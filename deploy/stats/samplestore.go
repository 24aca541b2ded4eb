package stats

import (
	"context"
	"errors"
	"time"

	"dms/monitor/history"
	"dms/monitor/leader"
	"dms/tenancy/storage/control"
)

// Samples are the streams that store queue samples and alarm events.
type Samples struct{ Fine, Coarse, Alarms journal }

// OpenSamples opens the streams, which together hold at most bytes.
func OpenSamples(ctx context.Context, store *control.Store, bytes int64) (l Samples, err error) {
	for _, one := range []struct {
		to *journal
		o  control.LogOptions
	}{
		{&l.Fine, control.LogOptions{Name: "fine", MaxAge: history.FineFor, Bytes: bytes / 2}},
		{&l.Coarse, control.LogOptions{Name: "coarse", MaxAge: history.CoarseFor, Bytes: bytes * 3 / 8}},
		{&l.Alarms, control.LogOptions{Name: "alarms", MaxAge: 30 * 24 * time.Hour, Bytes: bytes / 8, PerKey: 500}},
	} {
		stream, err := store.Log(ctx, one.o)
		if err != nil {
			return l, err
		}
		*one.to = journal{stream}
	}
	return l, nil
}

// Records keeps the records of package leader in the control store.
type Records struct{ Store *control.Store }

func (r Records) Get(ctx context.Context, key string) (leader.Record, error) {
	got, err := r.Store.Get(ctx, key)
	return leader.Record(got), err
}

func (r Records) Put(ctx context.Context, key string, value []byte, revision uint64) (uint64, error) {
	next, err := r.Store.Put(ctx, key, value, revision)
	if errors.Is(err, control.ErrConflict) {
		err = leader.ErrConflict
	}
	return next, err
}

func (r Records) Delete(ctx context.Context, key string) error { return r.Store.Delete(ctx, key) }

func (r Records) List(ctx context.Context, pattern string, from uint64) ([]leader.Record, error) {
	got, err := r.Store.List(ctx, pattern, from)
	all := make([]leader.Record, len(got))
	for i := range got {
		all[i] = leader.Record(got[i])
	}
	return all, err
}

// journal keeps samples and events of package leader in a stream of the control store.
type journal struct{ stream *control.Log }

func (j journal) Append(ctx context.Context, key, id string, value []byte) error {
	return j.stream.Append(ctx, key, id, value)
}

func (j journal) Read(ctx context.Context, key string, from time.Time, f func(time.Time, []byte) error) error {
	return j.stream.Read(ctx, key, from, func(e control.Entry) error { return f(e.At, e.Value) })
}

func (j journal) Last(ctx context.Context, key string) (time.Time, []byte, bool, error) {
	e, ok, err := j.stream.Last(ctx, key)
	return e.At, e.Value, ok, err
}

func (j journal) Forget(ctx context.Context, key string) error { return j.stream.Forget(ctx, key) }
