package repair

import (
	"context"
	"errors"
	"strings"
	"time"

	"dms/tenancy/base/tick"
	"dms/tenancy/storage/jsclient"
	"dms/tenancy/storage/kv"
)

const (
	// repairKey is the record of the lock. A record without a value is free.
	repairKey = "scrub.repair"
	// repairStale is how long the record must be unchanged before another node takes it. No repair takes that long.
	repairStale = 15 * time.Minute
	repairPoll  = time.Second
	// unlockLimit is how long a node may take to release the lock, even while it stops.
	unlockLimit = 10 * time.Second
)

// clusterLock allows one repair at a time in the cluster, because each repair restarts a server.
type clusterLock struct {
	store     *kv.Bucket
	node, run string
	local     jsclient.Turn // held while a goroutine of this server uses the record; guards released
	released  bool          // the record is known not to name this server
}

func newClusterLock(store *kv.Bucket, node, run string) *clusterLock {
	return &clusterLock{store: store, node: node, run: run}
}

func (l *clusterLock) acquire(ctx context.Context) (release func() error, err error) {
	if err := l.local.Take(ctx); err != nil {
		return nil, err
	}
	l.released = false // a write that fails may still have been stored
	held, err := l.claim(ctx)
	if err != nil {
		l.local.End()
		return nil, err
	}
	return func() error {
		defer l.local.End()
		return l.free(context.WithoutCancel(ctx), held)
	}, nil
}

// claim writes the record and returns its revision. It compares no clocks: if a node has died with the lock, another
// node takes it when the record has not changed for repairStale.
func (l *clusterLock) claim(ctx context.Context) (uint64, error) {
	var last uint64
	var since time.Time
	for {
		record, err := l.store.Get(ctx, repairKey)
		if err != nil {
			return 0, err
		}
		if record.Revision != last || last == 0 {
			last, since = record.Revision, time.Now()
		}
		if len(record.Value) == 0 || l.isOwn(record.Value) || time.Since(since) > repairStale {
			held, err := l.store.Put(ctx, repairKey, []byte(l.node+"."+l.run), record.Revision)
			if !errors.Is(err, kv.ErrConflict) {
				return held, err
			}
		}
		if !tick.Sleep(ctx, repairPoll) {
			return 0, context.Cause(ctx)
		}
	}
}

func (l *clusterLock) isOwn(value []byte) bool { return strings.HasPrefix(string(value), l.node+".") }

// free empties the record, unless another node has taken it.
func (l *clusterLock) free(ctx context.Context, revision uint64) error {
	ctx, cancel := context.WithTimeout(ctx, unlockLimit)
	defer cancel()
	_, err := l.store.Put(ctx, repairKey, nil, revision)
	l.released = err == nil
	return err
}

// releaseAbandoned frees a lock that this server held when it crashed, or failed to release. Other nodes would wait for
// repairStale. After it has succeeded once, it makes no request until the next failure.
func (l *clusterLock) releaseAbandoned(ctx context.Context) error {
	if !l.local.TryTake() { // a repair is in progress
		return nil
	}
	defer l.local.End()
	if l.released {
		return nil
	}
	record, err := l.store.Get(ctx, repairKey)
	if err != nil {
		return err
	}
	if l.isOwn(record.Value) {
		return l.free(ctx, record.Revision)
	}
	l.released = true
	return nil
}
