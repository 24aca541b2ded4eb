package space

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"slices"
	"syscall"

	"dms/deploy/config"
	"dms/deploy/disk"
	"dms/deploy/node/servers"
)

// Disks are the file systems that hold the data of this node's servers, each listed once.
type Disks []Disk

// Disk is one file system, with the embedded servers that store data on it.
type Disk struct {
	*disk.Watch
	Dir     string // holds the reserve
	Servers []string
}

// WatchDisks watches every disk of the node and allocates its reserve.
func WatchDisks(c config.Config, log *slog.Logger) (all Disks, err error) {
	root, dirs := c.DataDir, servers.Dirs(c)
	found, err := groupByDisk(root, dirs, deviceOf)
	if err != nil {
		return nil, err
	}
	for _, dir := range append(slices.Collect(maps.Values(dirs)), root) {
		if found[dir] != nil {
			continue
		}
		if err := disk.Release(dir); err != nil {
			log.Warn("failed to remove an unused disk reserve", "err", err)
		}
	}
	for _, dir := range slices.Sorted(maps.Keys(found)) {
		w, err := disk.Open(disk.Options{
			Dir: dir, KeepFree: int64(c.Disk.KeepFree), Reserve: int64(c.Disk.Reserve), Log: log.With("dir", dir),
		})
		if err != nil {
			return all, err
		}
		all = append(all, Disk{w, dir, found[dir]})
	}
	return all, nil
}

// groupByDisk groups the servers by the directory in which their disk is watched: root, unless theirs is on another device.
func groupByDisk(root string, dirs map[string]string, device func(string) (uint64, error)) (map[string][]string, error) {
	rootDevice, err := device(root)
	if err != nil {
		return nil, err
	}
	watched, members := map[uint64]string{rootDevice: root}, make(map[string][]string)
	for _, member := range slices.Sorted(maps.Keys(dirs)) {
		d, err := device(dirs[member])
		if errors.Is(err, fs.ErrNotExist) {
			d = rootDevice // the server will create it
		} else if err != nil {
			return nil, err
		}
		watched[d] = cmp.Or(watched[d], dirs[member])
		members[watched[d]] = append(members[watched[d]], member)
	}
	return members, nil
}

func deviceOf(dir string) (uint64, error) {
	var s syscall.Stat_t
	if err := syscall.Stat(dir, &s); err != nil {
		return 0, fmt.Errorf("data directory %s: %w", dir, err)
	}
	return uint64(s.Dev), nil
}

func (all Disks) Close() {
	for _, d := range all {
		d.Close()
	}
}

// Of returns the disk of one of the node's servers.
func (all Disks) Of(member string) Disk {
	return all[slices.IndexFunc(all, func(d Disk) bool { return slices.Contains(d.Servers, member) })]
}

// full returns an error while any disk is nearly full: every send would also be written to that one.
func (all Disks) full() error {
	for _, d := range all {
		if err := d.Full(); err != nil {
			return err
		}
	}
	return nil
}

// Fullest returns the state of a full disk, or else of the disk that is closest to its limit.
func (all Disks) Fullest() (worst disk.State) {
	for i, d := range all {
		s := d.State()
		if i == 0 || s.Full && !worst.Full || s.Full == worst.Full && s.Free-s.KeepFree < worst.Free-worst.KeepFree {
			worst = s
		}
	}
	return worst
}

// Broken returns an error while most of the node's servers are on disks that reject writes.
func (all Disks) Broken() (err error) {
	members, lost := 0, 0
	for _, d := range all {
		members += len(d.Servers)
		if why := d.Broken(); why != nil {
			lost, err = lost+len(d.Servers), why
		}
	}
	if 2*lost <= members {
		return nil
	}
	return err
}
