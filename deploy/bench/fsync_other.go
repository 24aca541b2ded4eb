//go:build !linux

package main

import (
	"errors"
	"time"
)

func superviseFsyncs(func(fd int) time.Duration) error { return errors.ErrUnsupported }
