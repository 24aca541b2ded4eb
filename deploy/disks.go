package deploy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"syscall"

	"dms/deploy/disk"
	"dms/deploy/engine"
)

// disks are the file systems that hold the data of this node's members, each listed once.
type disks []watchedDisk

type watchedDisk struct {
	*disk.Watch
	dir     string // holds the reserve
	members []string
}

// watchDisk watches every disk of the node and allocates its reserve.
func (n *Node) watchDisk(context.Context) (stop, error) {
	root, dirs := n.config.DataFolder, memberDirs(n.config)
	found, err := groupByDisk(root, dirs, deviceOf)
	if err != nil {
		return nil, err
	}
	for _, dir := range append(slices.Collect(maps.Values(dirs)), root) {
		if found[dir] != nil {
			continue
		}
		if err := disk.Release(dir); err != nil {
			n.log.Warn("failed to remove an unused disk reserve", "err", err)
		}
	}
	for _, dir := range slices.Sorted(maps.Keys(found)) {
		w, err := disk.Open(disk.Options{
			Dir: dir, KeepFree: int64(n.config.Disk.KeepFree), Reserve: int64(n.config.Disk.Reserve), Log: n.log.With("dir", dir),
		})
		if err != nil {
			return closing(n.disks.close), err
		}
		n.disks = append(n.disks, watchedDisk{w, dir, found[dir]})
	}
	return closing(n.disks.close), nil
}

// memberDirs returns the data directories of a node's members, by name.
func memberDirs(c Config) map[string]string {
	if !c.OneMachine() {
		return map[string]string{c.Node: filepath.Join(c.DataFolder, memberFolder)}
	}
	dirs := make(map[string]string)
	for i := range replicas {
		dirs[engine.LocalName(i)] = filepath.Join(c.DataFolder, engine.LocalName(i))
	}
	return dirs
}

// groupByDisk takes each member's directory, and returns the members by the directory in which their
// disk is watched. That is root, unless the member's directory is on another device.
func groupByDisk(root string, dirs map[string]string, device func(string) (uint64, error)) (map[string][]string, error) {
	rootDevice, err := device(root)
	if err != nil {
		return nil, err
	}
	watched, members := map[uint64]string{rootDevice: root}, make(map[string][]string)
	for _, member := range slices.Sorted(maps.Keys(dirs)) {
		d, err := device(dirs[member])
		if errors.Is(err, fs.ErrNotExist) {
			d = rootDevice // the member will create it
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

func (all disks) close() {
	for _, d := range all {
		d.Close()
	}
}

// of returns the disk of one of the node's members.
func (all disks) of(member string) watchedDisk {
	return all[slices.IndexFunc(all, func(d watchedDisk) bool { return slices.Contains(d.members, member) })]
}

// full returns an error while any disk is nearly full: every send would also be written to that one.
func (all disks) full() error {
	for _, d := range all {
		if err := d.Full(); err != nil {
			return err
		}
	}
	return nil
}

// fullest returns the state of a full disk, or else of the disk that is closest to its limit.
func (all disks) fullest() (worst disk.State) {
	for i, d := range all {
		s := d.State()
		if i == 0 || s.Full && !worst.Full || s.Full == worst.Full && s.Free-s.KeepFree < worst.Free-worst.KeepFree {
			worst = s
		}
	}
	return worst
}

// broken returns an error while most of the node's members are on disks that reject writes.
func (all disks) broken() (err error) {
	members, lost := 0, 0
	for _, d := range all {
		members += len(d.members)
		if why := d.Broken(); why != nil {
			lost, err = lost+len(d.members), why
		}
	}
	if 2*lost <= members {
		return nil
	}
	return err
}
