package engine

import (
	"errors"
	"fmt"
	"os"

	"golang.org/x/sys/unix"
)

// Flags of a file from linux/fs.h.
const (
	flagSync    = 0x8     // writes return when they are on disk
	flagDirSync = 0x10000 // the same for entries of a folder
)

// keepSynced makes the file system write the folder, and all new files in it, to disk before a
// write returns, as chattr +S +D does. The server itself does not sync the accounts that it stores
// there. An error means that the file system cannot do it.
func keepSynced(dir string) error {
	// Some file systems have only the first flag. A synced file also brings its name in the folder
	// to disk. The second flag is for removals.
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
