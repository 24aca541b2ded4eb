package scratch

import "testing"

func TestABufferIsEmptyAndWithinTheLimit(t *testing.T) {
	for _, size := range []int{10, 2 * maxKept, 10, maxKept / 2, 10} {
		Use(func(b []byte) []byte {
			if len(b) > 0 || cap(b) > maxKept {
				t.Errorf("the buffer has %d of %d bytes", len(b), cap(b))
			}
			return append(b, make([]byte, size)...)
		})
	}
}
