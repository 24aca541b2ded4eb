package backup

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"

	"dms/tenancy"
)

// stage holds the temporary backup of a move. It starts empty, so no move can restore the data of an earlier one.
type stage struct {
	folder Folder
	lock   *os.File // of the directory that contains folder
}

// openStage fails if another move of the project uses the directory.
func openStage(via string, id tenancy.ProjectID) (*stage, error) {
	dir := filepath.Join(via, "move-"+string(id))
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	lock, err := os.Open(dir)
	if err != nil {
		return nil, err
	}
	s := &stage{folder: Folder(filepath.Join(dir, "backup")), lock: lock}
	if err = syscall.Flock(int(lock.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		err = fmt.Errorf("lock %s: %w; another move of the project may be running", dir, err)
	} else {
		err = os.RemoveAll(string(s.folder))
	}
	if err != nil {
		return nil, errors.Join(err, lock.Close())
	}
	return s, nil
}

func (s *stage) close() error { return errors.Join(os.RemoveAll(s.lock.Name()), s.lock.Close()) }
