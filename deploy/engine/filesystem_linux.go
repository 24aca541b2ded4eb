package engine

import (
	"context"
	"fmt"
	"log/slog"

	"golang.org/x/sys/unix"
)

// checkFileSystem warns unless fsync of a new file is known to persist its directory entry. The server
// relies on that: it syncs a new block at once, but the block's directory only every syncStores.
// Source: nats-server v2.15.3, server/filestore.go, newMsgBlockForWrite and syncBlocks.
func (o Options) checkFileSystem() {
	var s unix.Statfs_t
	if unix.Statfs(o.Dir, &s) != nil {
		return // the start fails elsewhere
	}
	switch kind := uint32(s.Type); kind {
	case unix.EXT4_SUPER_MAGIC, unix.XFS_SUPER_MAGIC, unix.BTRFS_SUPER_MAGIC:
	default:
		o.Log.LogAttrs(context.Background(), slog.LevelWarn,
			"data directory is not on ext4, XFS or Btrfs; a power cut of several nodes may lose recently accepted messages",
			slog.String("dir", o.Dir), slog.String("file_system", fmt.Sprintf("%#x", kind)))
	}
}
