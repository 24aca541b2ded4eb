package memory

import (
	"io/fs"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"
	"syscall"
)

func systemLimits() (cgroup, machine int64) {
	var info syscall.Sysinfo_t
	if syscall.Sysinfo(&info) == nil {
		machine = int64(info.Totalram) * int64(info.Unit)
	}
	return cgroupLimit(os.DirFS("/")), machine
}

// cgroupLimit returns the lowest memory limit of the process's cgroup and its ancestors, or 0. A container may see its own
// cgroup at the root of the mount, which the walk also reaches.
func cgroupLimit(root fs.FS) (lowest int64) {
	groups, _ := fs.ReadFile(root, "proc/self/cgroup") // absent without cgroups
	for line := range strings.Lines(string(groups)) {
		_, rest, _ := strings.Cut(strings.TrimSpace(line), ":")
		controllers, group, _ := strings.Cut(rest, ":")
		mount, names := "sys/fs/cgroup", []string{"memory.max", "memory.high"}
		if slices.Contains(strings.Split(controllers, ","), "memory") { // version 1
			mount, names = "sys/fs/cgroup/memory", []string{"memory.limit_in_bytes"}
		} else if controllers != "" {
			continue
		}
		for dir := path.Join(mount, path.Join("/", group)); dir != path.Dir(mount); dir = path.Dir(dir) {
			for _, name := range names {
				text, _ := fs.ReadFile(root, path.Join(dir, name)) // absent, or "max", without a limit
				limit, err := strconv.ParseInt(strings.TrimSpace(string(text)), 10, 64)
				if err == nil && limit > 0 && (lowest == 0 || limit < lowest) {
					lowest = limit
				}
			}
		}
	}
	return lowest
}
