package files

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
)

// Replace replaces a file atomically, also across a crash, which can leave path.new. One process may do so at a time.
//
// The file keeps its owner, group and mode. A new file, or one whose owner the caller may not set, is private to the caller.
func Replace(path string, data []byte) error {
	return replace(path, data, func(f *os.File) error {
		err := copyAccess(f, path)
		if errors.Is(err, fs.ErrNotExist) || errors.Is(err, errOwner) {
			return nil
		}
		return err
	})
}

// ReplaceLike is Replace for a file that another user's process must be able to read. A new file gets the owner, group and mode of
// model. If they cannot be set, nothing changes.
func ReplaceLike(path string, data []byte, model string) error {
	return replace(path, data, func(f *os.File) error {
		if err := copyAccess(f, path); !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		return copyAccess(f, model)
	})
}

func replace(path string, data []byte, setAccess func(*os.File) error) error {
	next := path + ".new"
	_ = os.Remove(next) // a leftover may have another owner, or be a link
	f, err := os.OpenFile(next, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	if _, err = f.Write(data); err == nil {
		err = setAccess(f)
	}
	if err = errors.Join(err, f.Sync(), f.Close()); err == nil {
		err = os.Rename(next, path)
	}
	if err != nil {
		_ = os.Remove(next)
		return err
	}
	return Sync(filepath.Dir(path))
}

var errOwner = errors.New("cannot keep the owner and mode")

// copyAccess gives f the owner, group and mode of the file at model.
func copyAccess(f *os.File, model string) error {
	want, err := os.Stat(model)
	if err != nil {
		return err
	}
	have, err := f.Stat()
	if err != nil {
		return err
	}
	w, h := want.Sys().(*syscall.Stat_t), have.Sys().(*syscall.Stat_t)
	if w.Uid != h.Uid || w.Gid != h.Gid {
		groupMatters := want.Mode().Perm()&0o070 != 0
		if err = f.Chown(int(w.Uid), int(w.Gid)); w.Uid == h.Uid && !groupMatters {
			err = nil
		}
	}
	if err == nil && want.Mode().Perm() != have.Mode().Perm() {
		err = f.Chmod(want.Mode().Perm())
	}
	if err != nil {
		return fmt.Errorf("%w of %s; run the command as its owner or as root: %w", errOwner, model, err)
	}
	return nil
}
