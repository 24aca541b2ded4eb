package disk

import (
	"errors"
	"fmt"
	"path/filepath"
	"syscall"
	"time"

	"dms/tenancy/base/files"
)

const (
	defaultTryEvery = 2 * time.Second
	// stuckAfter is how long a write may take before the disk counts as broken. JetStream waits as long.
	stuckAfter = 15 * time.Second
	trialFile  = "trial"
	trialBytes = 4096
)

// ErrBroken means that the disk accepts no writes.
var ErrBroken = errors.New("the disk is failing")

// Broken returns an error that wraps ErrBroken while the disk takes no writes. A full disk is not broken.
func (w *Watch) Broken() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	switch {
	case w.broken != nil:
		return fmt.Errorf("%w: %w", ErrBroken, w.broken)
	case !w.tried.IsZero() && time.Since(w.tried) > stuckAfter:
		return fmt.Errorf("%w: a write has been blocked for %v", ErrBroken, time.Since(w.tried).Truncate(time.Second))
	}
	return nil
}

// try writes to the disk. The write may hang, so this does not share a goroutine with poll.
func (w *Watch) try() {
	w.mu.Lock()
	w.tried = time.Now()
	w.mu.Unlock()
	err := w.o.Try()
	if errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) {
		err = nil
	}
	w.mu.Lock()
	before := w.broken
	w.broken, w.tried = err, time.Time{}
	w.mu.Unlock()
	switch {
	case before == nil && err != nil:
		w.o.Log.Error("disk write failed; its replicas are unavailable until writes succeed", "err", err)
	case before != nil && err == nil:
		w.o.Log.Warn("disk accepts writes again")
	}
}

// tryWrite writes a block to a file in the directory, and waits until it is on the disk.
func tryWrite(dir string) error {
	return files.Write(filepath.Join(dir, trialFile), make([]byte, trialBytes))
}
