package history

import (
	"encoding/binary"
	"errors"
	"fmt"
	"uuid"

	"dms/mapping/domain"
	"dms/monitor/sample"
)

// A stored frame has a version byte, the row count, and per row: the queue ID (16 bytes), a byte that is 1 if a group ID follows, the value
// count, and the values. Numbers are varints. A missing value is 0; any other is its zig-zag form plus 1.
const version = 1

// A corrupt frame could claim to have more rows or values. Real ones have far fewer.
const (
	maxRows   = 1 << 20
	maxValues = 1 << 10
)

var errFrame = errors.New("a stored sample is corrupt")

func encode(rows []sample.Row) ([]byte, error) {
	b := make([]byte, 0, 16+len(rows)*64)
	b = append(b, version)
	b = binary.AppendUvarint(b, uint64(len(rows)))
	for _, r := range rows {
		queue, err := uuid.Parse(string(r.Queue))
		if err != nil {
			return nil, fmt.Errorf("encode sample: queue %q: %w", r.Queue, err)
		}
		b = append(b, queue[:]...)
		if r.Group == "" {
			b = append(b, 0)
		} else {
			group, err := uuid.Parse(string(r.Group[min(2, len(r.Group)):]))
			if err != nil {
				return nil, fmt.Errorf("encode sample: group %q: %w", r.Group, err)
			}
			b = append(append(b, 1), group[:]...)
		}
		b = binary.AppendUvarint(b, uint64(len(r.Values)))
		for _, v := range r.Values {
			if v == sample.Missing {
				b = append(b, 0)
				continue
			}
			b = binary.AppendUvarint(b, (uint64(v)<<1^uint64(v>>63))+1)
		}
	}
	return b, nil
}

// decode calls f with the rows of a stored frame. f must not keep the values.
func decode(b []byte, f func(sample.Row)) error {
	if len(b) == 0 || b[0] != version {
		return fmt.Errorf("%w: unknown version", errFrame)
	}
	d := decoder{b: b[1:]}
	var values []int64
	for range d.count(maxRows) {
		row := sample.Row{Key: sample.Key{Queue: domain.QueueID(d.id())}}
		switch d.byte() {
		case 0:
		case 1:
			row.Group = domain.GroupID("g-" + d.id())
		default:
			d.bad = true
		}
		values = values[:0]
		for range d.count(maxValues) {
			switch u := d.uvarint(); u {
			case 0:
				values = append(values, sample.Missing)
			default:
				u--
				values = append(values, int64(u>>1)^-int64(u&1))
			}
		}
		if d.bad {
			return errFrame
		}
		row.Values = values
		f(row)
	}
	if d.bad || len(d.b) > 0 {
		return errFrame
	}
	return nil
}

// decoder reads a stored frame. bad means that the frame is corrupt.
type decoder struct {
	b   []byte
	bad bool
}

func (d *decoder) take(n int) []byte {
	if d.bad || len(d.b) < n {
		d.bad = true
		return make([]byte, n)
	}
	head := d.b[:n]
	d.b = d.b[n:]
	return head
}

func (d *decoder) byte() byte { return d.take(1)[0] }

func (d *decoder) id() string { return uuid.UUID(d.take(16)).String() }

func (d *decoder) uvarint() uint64 {
	if d.bad {
		return 0
	}
	v, n := binary.Uvarint(d.b)
	if n <= 0 {
		d.bad = true
		return 0
	}
	d.b = d.b[n:]
	return v
}

// count reads how many things follow. Each needs at least a byte.
func (d *decoder) count(limit uint64) uint64 {
	n := d.uvarint()
	if d.bad || n > limit || n > uint64(len(d.b)) {
		d.bad = d.bad || n > 0
		return 0
	}
	return n
}
