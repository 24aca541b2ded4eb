// Package scratch lends buffers for encodings that are written out at once. Allocating and clearing a large one for each
// response would cost more than filling it.
package scratch

import "sync"

// maxKept is the capacity in bytes above which a buffer is not reused. The garbage collector frees unused buffers.
const maxKept = 1 << 20

var pool = sync.Pool{New: func() any { return new([]byte) }}

// Use calls f with an empty buffer. f returns the buffer, which it may have grown, and keeps no reference to it.
// The spare capacity holds the data of earlier users, so f must only append.
func Use(f func(empty []byte) []byte) {
	kept := pool.Get().(*[]byte)
	if *kept = f((*kept)[:0]); cap(*kept) <= maxKept {
		pool.Put(kept)
	}
}
