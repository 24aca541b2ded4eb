// Package disk watches the space of one disk. It reports when nothing more should be stored, keeps a
// reserve for essential writes, and checks that the disk accepts writes at all.
package disk

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"syscall"
	"time"

	"dms/tenancy/base/tick"
)

// Space describes a disk's capacity, in bytes.
type Space struct {
	Total int64 // of the file system
	Used  int64
	Free  int64 // that may still be written
}

// ReadSpace reads the space of the disk that holds a directory.
func ReadSpace(dir string) (Space, error) {
	var s syscall.Statfs_t
	if err := syscall.Statfs(dir, &s); err != nil {
		return Space{}, fmt.Errorf("read disk usage of %s: %w", dir, err)
	}
	block := int64(s.Bsize)
	return Space{Total: int64(s.Blocks) * block, Used: int64(s.Blocks-s.Bfree) * block, Free: int64(s.Bavail) * block}, nil
}

// Defaults of Options.
const (
	defaultEvery = 200 * time.Millisecond
	maxKept      = 4 << 30
	leastKept    = 64 << 20
	maxReserved  = 1 << 30
	reserveFile  = "reserve"
)

type Options struct {
	Dir      string // directory on the disk; the reserve is a file in it
	KeepFree int64  // bytes below which the disk is full; 0 is 8 % of it, 64 MiB to 4 GiB
	Reserve  int64  // bytes in the reserve; 0 is 5 % of the disk, at most 1 GiB; negative is none
	// ReadSpace reads the space. nil reads that of the directory's disk.
	ReadSpace func() (Space, error)
	// Every is the time between two checks; 0 means 200 ms.
	Every time.Duration
	// Try writes to the disk. nil writes a block to a file in the directory.
	Try func() error
	// TryEvery is the time between two such writes; 0 means 2 s.
	TryEvery time.Duration
	Log      *slog.Logger
}

// State is the last known state of the disk.
type State struct {
	Space
	KeepFree int64 // with less than this free the disk is full
	Reserve  int64 // bytes that the reserve holds at present
	Full     bool  // nothing more should be stored
}

// Watch monitors one disk, with hysteresis on the full state. If other programs take the space that was kept free, it releases the reserve,
// so that JetStream can still settle, delete and elect. It retakes the reserve when there is room.
type Watch struct {
	o    Options
	stop context.CancelFunc
	work sync.WaitGroup
	// given is the released part of the reserve. It will be retaken, so it is not free space. Only poll's goroutine uses it.
	given int64

	mu     sync.Mutex
	state  State
	broken error     // of the last trial
	tried  time.Time // begin of the trial under way; zero is none
}

// ErrFull means that nothing more should be stored.
var ErrFull = errors.New("the disk is nearly full")

// Open takes the reserve and watches the disk until Close.
func Open(o Options) (*Watch, error) {
	if o.ReadSpace == nil {
		o.ReadSpace = func() (Space, error) { return ReadSpace(o.Dir) }
	}
	if o.Try == nil {
		o.Try = func() error { return tryWrite(o.Dir) }
	}
	o.Every, o.TryEvery = cmp.Or(o.Every, defaultEvery), cmp.Or(o.TryEvery, defaultTryEvery)
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	now, err := o.ReadSpace()
	if err != nil {
		return nil, err
	}
	o.KeepFree = cmp.Or(o.KeepFree, max(min(now.Total/100*8, maxKept), min(leastKept, now.Total/5)))
	o.Reserve = cmp.Or(o.Reserve, min(now.Total/20, maxReserved))
	w := &Watch{o: o, state: State{KeepFree: o.KeepFree}}
	if info, err := os.Stat(w.path()); err == nil {
		w.state.Reserve = info.Size() // of an earlier run
	}
	w.poll()
	ctx, cancel := context.WithCancel(context.Background())
	w.stop = cancel
	w.work.Go(func() {
		for range tick.Every(ctx, o.Every) {
			w.poll()
		}
	})
	w.work.Go(func() {
		for range tick.Every(ctx, o.TryEvery) {
			w.try()
		}
	})
	return w, nil
}

// Close stops monitoring. The reserve stays.
func (w *Watch) Close() {
	w.stop()
	w.work.Wait()
}

// State returns the last measurement.
func (w *Watch) State() State {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.state
}

// Full returns an error that wraps ErrFull while nothing more should be stored.
func (w *Watch) Full() error {
	s := w.State()
	if !s.Full {
		return nil
	}
	return fmt.Errorf("%w: %d MiB of %d MiB are free; disk.keep_free is %d MiB", ErrFull, s.Free>>20, s.Total>>20, s.KeepFree>>20)
}

// margin is how much more than KeepFree must be free before a full disk has room again.
func (w *Watch) margin() int64 { return w.o.KeepFree / 4 }

func (w *Watch) set(s State) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.state = s
}

// poll reads the space, and gives up or takes the reserve. One goroutine at a time calls it.
func (w *Watch) poll() {
	now, err := w.o.ReadSpace()
	if err != nil {
		w.o.Log.Error("failed to read disk usage", "err", err)
		return
	}
	before := w.State()
	after := before
	after.Space = now
	switch {
	case now.Free < w.o.KeepFree:
		after.Full = true
	case now.Free >= w.o.KeepFree+w.margin()+w.given:
		after.Full = false
	}
	// The state is set before the rest, which may take a while on a full disk.
	w.set(after)
	after.Reserve = w.reserve(before.Reserve, now)
	w.set(after)
	if after.Full != before.Full {
		if after.Full {
			w.o.Log.Error("disk is nearly full; rejecting sends until space is freed", "free", now.Free, "total", now.Total, "keep_free", w.o.KeepFree)
		} else {
			w.o.Log.Warn("disk has free space again", "free", now.Free, "total", now.Total)
		}
	}
	switch {
	case after.Reserve < before.Reserve:
		w.o.Log.Warn("released the disk reserve", "free", now.Free)
	case after.Reserve > before.Reserve:
		w.o.Log.Info("allocated the disk reserve", "reserve", after.Reserve, "free", now.Free)
	}
}

func (w *Watch) path() string { return filepath.Join(w.o.Dir, reserveFile) }

// reserve gives up the reserve or takes it, and returns its size after that. A full disk does not get room by this.
func (w *Watch) reserve(held int64, now Space) int64 {
	switch {
	case held > 0 && (now.Free < w.o.KeepFree/4 || w.o.Reserve < 0):
		if err := os.Remove(w.path()); err != nil && !errors.Is(err, fs.ErrNotExist) {
			w.o.Log.Error("failed to release the disk reserve", "err", err)
			return held
		}
		w.given = max(w.o.Reserve, 0)
		return 0
	case held == 0 && w.o.Reserve > 0 && now.Free >= w.o.KeepFree+w.margin()+w.o.Reserve:
		if err := w.take(); err != nil {
			w.o.Log.Warn("failed to allocate the disk reserve; continuing without one", "err", err)
			w.o.Reserve = -1 // a file system without it; the rest works
			_ = os.Remove(w.path())
			w.given = 0
			return 0
		}
		w.given = 0
		return w.o.Reserve
	}
	return held
}

// take creates the file of the reserve, with blocks on the disk.
func (w *Watch) take() (err error) {
	f, err := os.OpenFile(w.path(), os.O_CREATE|os.O_WRONLY|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	return allocate(f, w.o.Reserve)
}

// OwnsFile reports whether a Watch creates a file of this name in its directory.
func OwnsFile(name string) bool { return name == reserveFile || name == trialFile }

// Release removes the reserve from a directory that is not watched, if there is one.
func Release(dir string) error {
	if err := os.Remove(filepath.Join(dir, reserveFile)); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
