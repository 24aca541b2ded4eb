package engine

import (
	"errors"
	"fmt"
	"os"

	"golang.org/x/sys/unix"
)

// Inode flags from linux/fs.h.
const (
	flagSync    = 0x8     // writes return when they are on disk
	flagDirSync = 0x10000 // directory changes return when they are on disk
)

// enableSyncWrites makes writes to dir and its new files synchronous, like chattr +S +D, if the file system supports that.
func enableSyncWrites(dir string) error {
	// Some file systems support only flagSync, which suffices for new files. flagDirSync also covers removals.
	err := setFlags(dir, flagSync|flagDirSync)
	if err != nil {
		err = setFlags(dir, flagSync)
	}
	if err != nil {
		return fmt.Errorf("enable synchronous writes for %s: %w", dir, err)
	}
	return nil
}

func setFlags(path string, flags uint32) (err error) {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	fd := int(f.Fd())
	have, err := unix.IoctlGetUint32(fd, unix.FS_IOC_GETFLAGS)
	if err != nil || have&flags == flags {
		return err
	}
	return unix.IoctlSetPointerInt(fd, unix.FS_IOC_SETFLAGS, int(have|flags))
}
