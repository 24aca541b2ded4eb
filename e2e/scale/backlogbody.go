package main

import (
	"fmt"
	"hash/crc32"
	"math/bits"
	"strings"
)

// bodySize is the length in bytes of the message bodies of a run.
//
// A body verifies itself. Two digits count the messages of its batch that follow. Up to half of the rest is the start
// of the batch's random key, and the remainder repeats a checksum of these fields and the queue's number.
// The smallest body has 15 bits of the key and 18 bits of the checksum.
type bodySize int

const (
	minBody bodySize = 8
	maxBody bodySize = 1024

	digits    = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_" // need no escapes in JSON
	digitBits = 6
	leftWidth = 2
	keyWidth  = 26 // the least that crypto/rand.Text returns
)

func (s bodySize) batchWidth() int { return min((int(s)-leftWidth)/2, keyWidth) }

// append appends the body of a message that left more messages follow in the batch with this key.
func (s bodySize) append(dst []byte, queue int, key string, left int) []byte {
	start := len(dst)
	dst = append(dst, digits[left/len(digits)], digits[left%len(digits)])
	dst = append(dst, key[:s.batchWidth()]...)
	sum := crc32.Update(uint32(queue), crc32.IEEETable, dst[start:])
	for len(dst) < start+int(s) {
		dst = append(dst, digits[sum%uint32(len(digits))])
		sum = bits.RotateLeft32(sum, -digitBits)
	}
	return dst
}

// parse checks a body, and returns the start of its batch's key and the number of messages that follow in the batch.
func (s bodySize) parse(queue int, body string) (batch string, left int, err error) {
	if len(body) == int(s) {
		high, low := strings.IndexByte(digits, body[0]), strings.IndexByte(digits, body[1])
		batch, left = body[leftWidth:][:s.batchWidth()], high*len(digits)+low
		if high >= 0 && low >= 0 && body == string(s.append(make([]byte, 0, s), queue, batch, left)) {
			return batch, left, nil
		}
	}
	return "", 0, fmt.Errorf("queue %d has a corrupt or foreign message: %q", queue, body)
}
