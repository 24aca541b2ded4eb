package readiness

import (
	"fmt"
	"os"
)

// bytesRead returns how much the process has read so far, or 0 if that is unknown.
func bytesRead() (n int64) {
	if text, err := os.ReadFile("/proc/self/io"); err == nil {
		_, _ = fmt.Sscanf(string(text), "rchar: %d", &n)
	}
	return n
}
