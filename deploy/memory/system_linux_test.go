package memory

import (
	"testing"
	"testing/fstest"
)

func TestCgroupLimit(t *testing.T) {
	type files = map[string]string
	for name, c := range map[string]struct {
		groups string
		files  files
		want   int64
	}{
		"no cgroups":            {"", nil, 0},
		"unlimited":             {"0::/a", files{"a/memory.max": "max"}, 0},
		"container":             {"0::/", files{"memory.max": "100"}, 100},
		"limited parent":        {"0::/a/b", files{"a/b/memory.max": "300", "a/memory.max": "200"}, 200},
		"throttling limit":      {"0::/a", files{"a/memory.max": "300", "a/memory.high": "250"}, 250},
		"outside the namespace": {"0::/../../a", files{"memory.max": "100"}, 100},
		"version 1 container":   {"5:cpu:/x\n4:memory:/docker/1\n0::/", files{"memory/memory.limit_in_bytes": "400", "x/memory.max": "1"}, 400},
	} {
		root := fstest.MapFS{"proc/self/cgroup": {Data: []byte(c.groups + "\n")}}
		for path, text := range c.files {
			root["sys/fs/cgroup/"+path] = &fstest.MapFile{Data: []byte(text + "\n")}
		}
		if got := cgroupLimit(root); got != c.want {
			t.Errorf("%s: got %d, want %d", name, got, c.want)
		}
	}
}
