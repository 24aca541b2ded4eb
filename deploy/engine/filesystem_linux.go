package engine

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"

	"golang.org/x/sys/unix"
)

// checkFileSystem warns unless fsync of a new file is known to persist its directory entry; see WORKAROUNDS.md, "File systems".
// Source: nats-server v2.15.3, server/filestore.go, newMsgBlockForWrite and syncBlocks.
func (o Options) checkFileSystem() {
	var s unix.Statfs_t
	if unix.Statfs(o.Dir, &s) != nil {
		return // a later startup step reports the unusable directory
	}
	switch kind := uint32(s.Type); kind {
	case unix.EXT4_SUPER_MAGIC, unix.XFS_SUPER_MAGIC, unix.BTRFS_SUPER_MAGIC:
	default:
		o.Log.LogAttrs(context.Background(), slog.LevelWarn,
			"data directory is not on ext4, XFS or Btrfs; a power cut of several nodes may lose recently accepted messages",
			slog.String("dir", o.Dir), slog.String("file_system", fmt.Sprintf("%#x", kind)))
	}
}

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
