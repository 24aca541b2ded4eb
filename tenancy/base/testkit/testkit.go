// Package testkit has the test helpers that several packages share.
package testkit

import (
	"bytes"
	"os"
	"sync"
	"testing"
	"time"
)

// Clock stands still until a test moves it. It is safe for concurrent use.
type Clock struct {
	mu  sync.Mutex
	now time.Time
}

func NewClock(now time.Time) *Clock { return &Clock{now: now} }

func (c *Clock) Now() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.now
}

func (c *Clock) Advance(d time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.now = c.now.Add(d)
}

// Buffer is a bytes.Buffer that one goroutine may write while another reads it.
type Buffer struct {
	mu  sync.Mutex
	buf bytes.Buffer
}

func (b *Buffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.buf.Write(p)
}

func (b *Buffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.buf.String()
}

// DiskDir is t.TempDir for a test that depends on the file system of a real disk. "make test" may keep t.TempDir
// in memory, and then names the original temporary directory in DMS_TEST_DISK.
func DiskDir(t testing.TB) string {
	t.Helper()
	parent := os.Getenv("DMS_TEST_DISK")
	if parent == "" {
		return t.TempDir()
	}
	dir, err := os.MkdirTemp(parent, "dms-test-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := os.RemoveAll(dir); err != nil {
			t.Error(err)
		}
	})
	return dir
}
