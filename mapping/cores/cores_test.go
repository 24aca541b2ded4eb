package cores

import (
	"runtime"
	"testing"
	"testing/fstest"
)

func TestSharesIgnoreARaisedGOMAXPROCS(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(8 * runtime.NumCPU()))
	if got, limit := Share(2), int64(max(1, runtime.NumCPU()/2)); got < 1 || got > limit {
		t.Errorf("half of the cores is %d, want 1 to %d", got, limit)
	}
}

func TestControlGroupLimits(t *testing.T) {
	const self, mount = "proc/self/cgroup", "sys/fs/cgroup/"
	for name, c := range map[string]struct {
		files map[string]string
		want  int
	}{
		"no control group": {nil, 32},
		"unlimited":        {map[string]string{self: "0::/\n", mount + "cpu.max": "max 100000\n"}, 32},
		"container":        {map[string]string{self: "0::/\n", mount + "cpu.max": "250000 100000\n"}, 3},
		"above the cores":  {map[string]string{self: "0::/\n", mount + "cpu.max": "6400000 100000\n"}, 32},
		"parent":           {map[string]string{self: "0::/a/b\n", mount + "a/cpu.max": "400000 100000\n", mount + "a/b/cpu.max": "800000 100000\n"}, 4},
		"version 1": {map[string]string{
			self: "5:cpuset:/x\n4:cpu,cpuacct:/docker/1\n", mount + "cpu,cpuacct/cpu.cfs_quota_us": "50000\n", mount + "cpu,cpuacct/cpu.cfs_period_us": "100000\n",
		}, 1},
		"version 1, unlimited": {map[string]string{self: "4:cpu:/\n", mount + "cpu/cpu.cfs_quota_us": "-1\n", mount + "cpu/cpu.cfs_period_us": "100000\n"}, 32},
	} {
		root := fstest.MapFS{}
		for file, text := range c.files {
			root[file] = &fstest.MapFile{Data: []byte(text)}
		}
		if got := limitIn(root, 32); got != c.want {
			t.Errorf("%s: %d cores, want %d", name, got, c.want)
		}
	}
}
