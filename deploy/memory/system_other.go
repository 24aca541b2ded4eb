//go:build !linux

package memory

func systemLimits() (cgroup, machine int64) { return 0, 0 }
