//go:build soak

package incidents

import (
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"dms/e2e/seccomp"
)

// fsyncDelays has a time.Duration for each slow data directory.
var fsyncDelays sync.Map

// filterFsyncs lasts until the process ends, because a filter cannot be removed.
var filterFsyncs = sync.OnceValues(func() (io.Closer, error) { return seccomp.DelayFsyncs(true, fsyncDelay) })

func fsyncDelay(fd int) time.Duration {
	path, _ := os.Readlink(fmt.Sprint("/proc/self/fd/", fd)) // an unknown file is not delayed
	for dir, delay := range fsyncDelays.Range {
		if strings.HasPrefix(path, dir.(string)) {
			return delay.(time.Duration)
		}
	}
	return 0
}

// delayDisks delays each fsync of some nodes, until repairDisks or the end of the subtest.
func delayDisks(delay time.Duration, nodes ...int) func(*testing.T, *site) {
	return func(t *testing.T, s *site) {
		_, err := filterFsyncs()
		check(t, err)
		t.Cleanup(fsyncDelays.Clear)
		for _, i := range nodes {
			fsyncDelays.Store(s.DataDir(i), delay)
		}
	}
}

func repairDisks(*testing.T, *site) { fsyncDelays.Clear() }
