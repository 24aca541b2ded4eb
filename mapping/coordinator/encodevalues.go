package coordinator

import (
	"encoding/binary"
	"errors"

	"github.com/nats-io/nats.go"
	"golang.org/x/crypto/cryptobyte"
)

// In the binary encodings, integers are big-endian, and a text or a list follows its length in four bytes.

var errTruncated = errors.New("truncated message from another node")

// encoder appends the values of a binary encoding.
type encoder []byte

func (w *encoder) uint8(v uint8)   { *w = append(*w, v) }
func (w *encoder) uint32(v uint32) { *w = binary.BigEndian.AppendUint32(*w, v) }
func (w *encoder) uint64(v uint64) { *w = binary.BigEndian.AppendUint64(*w, v) }

func (w *encoder) bytes(v []byte) {
	w.uint32(uint32(len(v)))
	*w = append(*w, v...)
}

func (w *encoder) text(v string) {
	w.uint32(uint32(len(v)))
	*w = append(*w, v...)
}

// flags appends up to eight booleans as one byte. The first is its lowest bit.
func (w *encoder) flags(all ...bool) {
	var bits uint8
	for i, set := range all {
		if set {
			bits |= 1 << i
		}
	}
	w.uint8(bits)
}

func (w *encoder) header(h nats.Header) {
	w.uint32(uint32(len(h)))
	for name, values := range h {
		w.text(name)
		w.uint32(uint32(len(values)))
		for _, value := range values {
			w.text(value)
		}
	}
}

// decoder reads what an encoder has appended. Once the data has ended, err is set, and it returns zero values.
type decoder struct {
	rest cryptobyte.String
	err  error
}

func (r *decoder) check(ok bool) {
	if !ok {
		r.rest, r.err = nil, errTruncated
	}
}

func (r *decoder) uint8() (v uint8)   { r.check(r.rest.ReadUint8(&v)); return v }
func (r *decoder) uint32() (v uint32) { r.check(r.rest.ReadUint32(&v)); return v }
func (r *decoder) uint64() (v uint64) { r.check(r.rest.ReadUint64(&v)); return v }
func (r *decoder) text() string       { return string(r.bytes()) }

// count reads how many elements follow. Each has at least one byte, so a corrupt count cannot cause a huge allocation.
func (r *decoder) count() int {
	n := int(r.uint32())
	r.check(n <= len(r.rest))
	return min(n, len(r.rest))
}

func (r *decoder) bytes() (v []byte) {
	n := r.count()
	r.check(r.rest.ReadBytes(&v, n))
	return v[:len(v):len(v)]
}

func (r *decoder) flags(all ...*bool) {
	bits := r.uint8()
	for i, flag := range all {
		*flag = bits&(1<<i) != 0
	}
}

func (r *decoder) header() nats.Header {
	n := r.count()
	if n == 0 {
		return nil
	}
	h := make(nats.Header, n)
	for range n {
		name, values := r.text(), make([]string, r.count())
		for i := range values {
			values[i] = r.text()
		}
		h[name] = values
	}
	return h
}
