//go:build !linux

package deploy

func bytesRead() int64 { return 0 }
