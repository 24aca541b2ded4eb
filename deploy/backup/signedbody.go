package backup

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"

	"dms/tenancy/base/errcode"
)

// A signed body is a series of chunks: length (4 bytes), data, and an HMAC of the chunk's number and data. An empty chunk ends it.

const maxChunk = 64 << 10

var errBodySignature = errcode.Errorf(errcode.TokenInvalid, "the request body does not match its signature")

// chunks is a body that is produced one chunk at a time.
type chunks struct {
	io.Closer
	next   func(number uint64) ([]byte, error)
	number uint64
	rest   []byte
	err    error
}

func (c *chunks) Read(b []byte) (int, error) {
	for len(c.rest) == 0 {
		if c.err != nil {
			return 0, c.err
		}
		c.rest, c.err = c.next(c.number)
		c.number++
	}
	n := copy(b, c.rest)
	c.rest = c.rest[n:]
	return n, nil
}

func chunkMAC(key []byte, number uint64, data []byte) []byte {
	mac := hmac.New(sha256.New, key)
	mac.Write(binary.BigEndian.AppendUint64(nil, number))
	mac.Write(data)
	return mac.Sum(nil)
}

func signBody(body io.ReadCloser, key []byte) io.ReadCloser {
	buffer := make([]byte, maxChunk)
	return &chunks{Closer: body, next: func(number uint64) ([]byte, error) {
		n, err := io.ReadAtLeast(body, buffer, 1)
		if err != nil && !errors.Is(err, io.EOF) {
			return nil, err
		}
		return slices.Concat(binary.BigEndian.AppendUint32(nil, uint32(n)), buffer[:n], chunkMAC(key, number, buffer[:n])), err
	}}
}

func verifyBody(body io.ReadCloser, key []byte) io.ReadCloser {
	buffer := make([]byte, maxChunk+sha256.Size)
	fill := func(n uint32) error {
		if _, err := io.ReadFull(body, buffer[:n]); err != nil {
			return fmt.Errorf("incomplete request body: %v", err) // not wrapped: readers take EOF errors for a regular end
		}
		return nil
	}
	return &chunks{Closer: body, next: func(number uint64) ([]byte, error) {
		if err := fill(4); err != nil {
			return nil, err
		}
		n := binary.BigEndian.Uint32(buffer)
		if n > maxChunk {
			return nil, errBodySignature
		}
		if err := fill(n + sha256.Size); err != nil {
			return nil, err
		}
		if !hmac.Equal(buffer[n:n+sha256.Size], chunkMAC(key, number, buffer[:n])) {
			return nil, errBodySignature
		}
		if n == 0 {
			return nil, io.EOF
		}
		return buffer[:n], nil
	}}
}
