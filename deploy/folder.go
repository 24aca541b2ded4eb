package deploy

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
)

// ErrFolderInUse means that another process runs on the same data.
var ErrFolderInUse = errors.New("the directory is in use by another dms process")

const lockFile = "lock"

func (n *Node) lockDataFolder(context.Context) (stop, error) { return lockFolder(n.config.DataFolder) }

// lockFolder makes the folder and keeps other processes out of it. It returns a function that
// unlocks the folder. The lock also ends with the process.
func lockFolder(path string) (stop, error) {
	if err := os.MkdirAll(path, 0o700); err != nil {
		return nil, fmt.Errorf("data directory: %w", err)
	}
	f, err := os.OpenFile(filepath.Join(path, lockFile), os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, fmt.Errorf("data directory: %w", err)
	}
	if err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		f.Close()
		if errors.Is(err, syscall.EWOULDBLOCK) {
			return nil, fmt.Errorf("%s: %w", path, ErrFolderInUse)
		}
		return nil, fmt.Errorf("data directory: lock: %w", err)
	}
	// The file stays. If it were removed, two processes could each lock a file of this name.
	return func(context.Context) error { return f.Close() }, nil
}
