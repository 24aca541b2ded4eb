package repair

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"dms/deploy/engine"
	"dms/deploy/scrub"
	"dms/mapping/control"
	"dms/tenancy/streams"
)

const (
	// repairKey is a record that a node holds while it rebuilds a replica. There is one for all
	// nodes, so that two replicas of a stream are never rebuilt at once.
	repairKey = "scrub.repair"
	// repairStale is after how long without a change the record counts as left behind. Nobody holds
	// it for so long.
	repairStale = 15 * time.Minute
	repairLook  = time.Second
	// unlockLimit is how long a node may take to give up the record, even while it stops.
	unlockLimit = 10 * time.Second
)

// rebuild moves the files of a stream out of the store while the member does not run. When the
// member runs again, it gets the stream from the leader. The old files are removed only when the
// new replica is whole, because even a damaged copy may be needed.
func (b *scrubbing) rebuild(ctx context.Context, k scrub.Key, ready, done func(context.Context) error) (err error) {
	release, err := b.lock(ctx)
	if err != nil {
		return fmt.Errorf("wait for other repairs: %w", err)
	}
	defer func() { err = errors.Join(err, release()) }()
	if err := b.room(k); err != nil {
		return err
	}
	if err := ready(ctx); err != nil {
		return err
	}
	m := b.supervisor.Member()
	if m == nil {
		return engine.ErrStopped
	}
	log, err := m.LogOf(k.Account, k.Stream)
	if err != nil {
		return err
	}
	moved := false
	err = b.supervisor.Work(ctx, func(store string) error {
		if ctx.Err() != nil {
			return context.Cause(ctx) // others may repair by now
		}
		if err := moveAside(scrub.StreamFolder(store, k), b.aside(k)); err != nil {
			return fmt.Errorf("quarantine the replica: %w", err)
		}
		moved = true
		// Otherwise each further start would remove from the new replica what the old one lacked.
		return engine.MoveSnapshots(store, log, filepath.Join(b.aside(k), "snapshots"))
	})
	if !moved {
		return err
	}
	ran := b.supervisor.Ready(ctx)
	if err := done(ctx); err != nil {
		return errors.Join(err, ran)
	}
	return nil
}

// discard deletes the quarantined files of a replica.
func (b *scrubbing) discard(k scrub.Key) error { return os.RemoveAll(b.aside(k)) }

// allAside is the folder of the files that are moved out of the store, and aside that of one
// replica.
func (b *scrubbing) allAside() string {
	return filepath.Join(filepath.Dir(b.supervisor.Store()), "aside")
}

func (b *scrubbing) aside(k scrub.Key) string {
	return filepath.Join(b.allAside(), k.Account, k.Stream)
}

// moveAside replaces what was moved there before. It is no error if there is nothing to move.
func moveAside(from, to string) error {
	if err := errors.Join(os.RemoveAll(to), os.MkdirAll(filepath.Dir(to), 0o700)); err != nil {
		return err
	}
	if err := os.Rename(from, to); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

var errNoRoom = errors.New("not enough disk space for a second copy of the replica")

// room checks that the disk has room for a second copy of the replica.
func (b *scrubbing) room(k scrub.Key) error {
	all, err := b.replicas()
	if err != nil {
		return err
	}
	var size int64
	for _, r := range all {
		if r.Key == k {
			size = int64(r.Bytes)
		}
	}
	if d := b.disk(b.node); d.Free < size+d.KeepFree {
		return fmt.Errorf("%w: %d MiB needed, %d MiB free", errNoRoom, size>>20, d.Free>>20)
	}
	return nil
}

// lock waits until this node may repair. It compares no clocks: if a node has died with the record,
// another node takes it when it has not changed for long. A record without a value is free.
func (b *scrubbing) lock(ctx context.Context) (release func() error, err error) {
	value := []byte(b.node + "." + b.run)
	var last uint64
	var since time.Time
	for {
		there, err := b.store.Get(ctx, repairKey)
		if err != nil {
			return nil, err
		}
		if there.Revision != last || last == 0 {
			last, since = there.Revision, time.Now()
		}
		own := strings.HasPrefix(string(there.Value), b.node+".") // of an earlier run
		if len(there.Value) == 0 || own || time.Since(since) > repairStale {
			held, err := b.store.Put(ctx, repairKey, value, there.Revision)
			if err == nil {
				return func() error { return b.unlock(held) }, nil
			}
			if !errors.Is(err, control.ErrConflict) {
				return nil, err
			}
		}
		if !streams.Sleep(ctx, repairLook) {
			return nil, context.Cause(ctx)
		}
	}
}

// unlock gives up the record, unless another node has taken it.
func (b *scrubbing) unlock(held uint64) error {
	ctx, cancel := context.WithTimeout(context.Background(), unlockLimit)
	defer cancel()
	_, err := b.store.Put(ctx, repairKey, nil, held)
	return err
}
