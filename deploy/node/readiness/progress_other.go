//go:build !linux

package readiness

func bytesRead() int64 { return 0 }
