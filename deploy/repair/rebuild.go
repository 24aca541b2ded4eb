package repair

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"dms/deploy/engine"
	"dms/deploy/scrub"
)

// rebuild quarantines a stream's files while the server is stopped. After the restart, the server copies the stream from the
// leader. The old files are kept until the new replica is complete, because even a corrupt copy may be needed.
func (b *scrubbing) rebuild(ctx context.Context, k scrub.Key, ready, done func(context.Context) error) (err error) {
	release, err := b.lock.acquire(ctx)
	if err != nil {
		return fmt.Errorf("wait for other repairs: %w", err)
	}
	defer func() { err = errors.Join(err, release()) }()
	if err := b.checkSpace(k); err != nil {
		return err
	}
	if err := ready(ctx); err != nil {
		return err
	}
	m := b.supervisor.Server()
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
			return context.Cause(ctx) // another node may hold the lock by now
		}
		if err := quarantine(scrub.StreamDir(store, k), b.quarantineDir(k)); err != nil {
			return fmt.Errorf("quarantine the replica: %w", err)
		}
		moved = true
		// Otherwise each further start would remove from the new replica what the old one lacked.
		return engine.MoveSnapshots(store, log, filepath.Join(b.quarantineDir(k), "snapshots"))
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

func (b *scrubbing) discard(k scrub.Key) error { return os.RemoveAll(b.quarantineDir(k)) }

func (b *scrubbing) quarantineRoot() string {
	return filepath.Join(filepath.Dir(b.supervisor.Store()), "aside")
}

func (b *scrubbing) quarantineDir(k scrub.Key) string {
	return filepath.Join(b.quarantineRoot(), k.Account, k.Stream)
}

// quarantine moves files, and replaces an earlier copy at the destination. A missing source is not an error.
func quarantine(from, to string) error {
	if err := errors.Join(os.RemoveAll(to), os.MkdirAll(filepath.Dir(to), 0o700)); err != nil {
		return err
	}
	if err := os.Rename(from, to); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

var errNoRoom = errors.New("not enough disk space for a second copy of the replica")

// checkSpace checks that the disk has room for a second copy of the replica.
func (b *scrubbing) checkSpace(k scrub.Key) error {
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
