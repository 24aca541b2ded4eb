package cores

import (
	"io/fs"
	"os"
	"path"
	"runtime"
	"strconv"
	"strings"
	"sync"
)

var cgroupLimit = sync.OnceValue(func() int { return limitIn(os.DirFS("/"), runtime.NumCPU()) })

// Share returns the given fraction of the usable cores, and at least one.
func Share(divisor int) int64 {
	return int64(max(1, min(runtime.GOMAXPROCS(0), cgroupLimit())/divisor))
}

// limitIn returns the lowest CPU quota of the process's control group and its parents, rounded up, or else cores.
func limitIn(root fs.FS, cores int) int {
	read := func(dir, name string) string {
		text, _ := fs.ReadFile(root, path.Join(dir, name)) // a missing file sets no limit
		return string(text)
	}
	for line := range strings.Lines(read("proc/self", "cgroup")) {
		entry := strings.SplitN(strings.TrimSpace(line), ":", 3) // hierarchy, controllers, path
		if len(entry) != 3 || entry[1] != "" && !strings.Contains(","+entry[1]+",", ",cpu,") {
			continue
		}
		for group := path.Clean("/" + entry[2]); ; group = path.Dir(group) {
			dir := path.Join("sys/fs/cgroup", entry[1], group)
			for _, limit := range []string{read(dir, "cpu.max"), read(dir, "cpu.cfs_quota_us") + " " + read(dir, "cpu.cfs_period_us")} {
				if n, ok := parseQuota(limit); ok {
					cores = min(cores, n)
				}
			}
			if group == "/" {
				break
			}
		}
	}
	return cores
}

// parseQuota reads "QUOTA PERIOD". No limit is written as "max" or -1.
func parseQuota(text string) (cores int, limited bool) {
	fields := strings.Fields(text)
	if len(fields) != 2 {
		return 0, false
	}
	quota, _ := strconv.Atoi(fields[0])
	period, _ := strconv.Atoi(fields[1])
	if quota <= 0 || period <= 0 {
		return 0, false
	}
	return (quota + period - 1) / period, true
}
