package files

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
)

// Write writes a file in place. It keeps the blocks that the file has, so that it also works on a disk
// that is full.
func Write(path string, data []byte) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(data)
	return errors.Join(err, f.Truncate(int64(len(data))), f.Sync(), f.Close())
}

// Private reports whether only its owner can read a file. If that is root, a group may read it as well: that is how Kubernetes passes
// secrets to non-root users.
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
