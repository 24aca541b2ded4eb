//go:build !linux

package seccomp

import (
	"errors"
	"io"
	"time"
)

// DelayFsyncs needs Linux.
func DelayFsyncs(bool, func(fd int) time.Duration) (io.Closer, error) {
	return nil, errors.ErrUnsupported
}
