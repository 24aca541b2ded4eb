package main

import (
	"fmt"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"dms/deploy/internal/seccomp"
)

// disk counts and delays the fsyncs of this process, once interceptFsyncs has succeeded.
var disk fsyncMeter

// interceptFsyncs routes every later fsync through disk. That cannot be undone, and costs CPU time for each fsync.
var interceptFsyncs = sync.OnceValue(func() error {
	_, err := seccomp.DelayFsyncs(true, disk.observe)
	return err
})

type fsyncMeter struct {
	delay     atomic.Int64 // nanoseconds
	all, raft atomic.Int64
}

// observe counts an fsync of a file descriptor, and returns how long it must wait.
func (m *fsyncMeter) observe(fd int) time.Duration {
	m.all.Add(1)
	path, _ := os.Readlink(fmt.Sprint("/proc/self/fd/", fd)) // a file that was closed meanwhile counts as no Raft log
	if strings.Contains(path, "/_js_/") && strings.HasSuffix(path, ".blk") {
		m.raft.Add(1)
	}
	return time.Duration(m.delay.Load())
}

// slowDown delays every fsync until restore is called.
func (m *fsyncMeter) slowDown(delay time.Duration) (restore func()) {
	before := m.delay.Swap(int64(delay))
	return func() { m.delay.Store(before) }
}
