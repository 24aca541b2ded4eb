// Package files writes small files that only their owner can read. The data is on disk when a function returns.
package files

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
)

// Write writes a file in place. It keeps the file's blocks, so that it also works on a full disk.
func Write(path string, data []byte) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(data)
	return errors.Join(err, f.Truncate(int64(len(data))), f.Sync(), f.Close())
}

// Private reports whether only the owner can read a file, or a group if root owns it, as with Kubernetes secrets for non-root users.
func Private(info fs.FileInfo) bool {
	others := info.Mode().Perm() & 0o077
	return others == 0 || others == 0o040 && ownedByRoot(info)
}

// PrivateDir is Private for a directory. A Kubernetes secret directory is open to all, but root owns the files.
func PrivateDir(info fs.FileInfo) bool {
	return info.Mode().Perm()&0o077 == 0 || info.Mode()&fs.ModeSticky != 0 && ownedByRoot(info)
}

func ownedByRoot(info fs.FileInfo) bool {
	of, ok := info.Sys().(*syscall.Stat_t)
	return ok && of.Uid == 0
}

// Sync flushes the names of the files in a directory to disk.
func Sync(dir string) error {
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}

// NearestExisting returns the path if it is accessible, or else its closest ancestor that is.
func NearestExisting(path string) string {
	for {
		if _, err := os.Stat(path); err == nil || path == filepath.Dir(path) {
			return path
		}
		path = filepath.Dir(path)
	}
}

// Replace replaces a file atomically, also across a crash, which can leave path.new. One process may do so at a time. The file keeps its
// owner, group and mode. A new file, or one whose owner the caller may not set, is private to the caller.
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
