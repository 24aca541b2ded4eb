//go:build !linux

package disk

import (
	"crypto/rand"
	"io"
	"os"
)

// allocate gives an empty file size bytes of disk blocks. Random data cannot be compressed or stored as holes.
func allocate(f *os.File, size int64) error {
	_, err := io.CopyN(f, rand.Reader, size)
	return err
}
