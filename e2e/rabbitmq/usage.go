package main

import (
	"fmt"
	"os"
	"strings"
	"time"
)

// usage is what the nodes of a broker have used together.
type usage struct {
	cpu    time.Duration
	memory int64 // proportional set size in bytes, which counts shared pages once
}

// cpuOf returns the user and system time of a broker's nodes; see proc_pid_stat(5).
func cpuOf(b broker) (sum time.Duration, err error) {
	const tick = 10 * time.Millisecond
	for _, pid := range b.pids() {
		stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
		if err != nil {
			return 0, err
		}
		_, rest, _ := strings.Cut(string(stat), ") ")
		var user, system time.Duration
		if _, err := fmt.Sscan(strings.Join(strings.Fields(rest)[11:], " "), &user, &system); err != nil {
			return 0, fmt.Errorf("read the CPU time of %s: %w", b.name(), err)
		}
		sum += (user + system) * tick
	}
	return sum, nil
}

func usageOf(b broker) (u usage, err error) {
	for _, pid := range b.pids() {
		maps, err := os.ReadFile(fmt.Sprintf("/proc/%d/smaps_rollup", pid))
		if err != nil {
			return u, err
		}
		_, rest, _ := strings.Cut(string(maps), "\nPss:")
		var kib int64
		if _, err := fmt.Sscan(rest, &kib); err != nil {
			return u, fmt.Errorf("read the memory of %s: %w", b.name(), err)
		}
		u.memory += kib << 10
	}
	u.cpu, err = cpuOf(b)
	return u, err
}
