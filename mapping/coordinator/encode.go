package coordinator

import (
	"slices"
	"time"

	"dms/mapping/domain"
	"dms/mapping/schema"

	"github.com/nats-io/nats.go"
)

// Every message that is delivered through another node is in the response to a poll, and in a SettleRequest or UseRequest. JSON would
// cost more than the rest of that hop, so these have a binary encoding.
// A node uses the encoding only after its peer has asked for it. Node names are new for each start, so that holds for the name.

// binaryVersion is the first byte of a binary encoding. The JSON encodings begin with '{' or 0.
const binaryVersion = 1

func isBinary(data []byte) bool { return len(data) > 0 && data[0] == binaryVersion }

// appendLeasedBatch appends the response to a poll, in the encoding that the poll asks for.
func appendLeasedBatch(dst []byte, request ConsumeRequest, batch LeasedBatch) []byte {
	switch {
	case len(batch.Messages) == 0 && !batch.Late:
		return dst
	case !request.Binary:
		return appendLeasedJSON(dst, batch)
	}
	const fixedSize, typicalHeaders = 48, 256
	size := fixedSize
	for _, m := range batch.Messages {
		size += fixedSize + len(m.Found.Payload)
		if !request.Bare {
			size += typicalHeaders
		}
	}
	w := encoder(slices.Grow(dst, size))
	w.uint8(binaryVersion)
	w.uint8(uint8(batch.Kind))
	w.flags(batch.Late)
	w.uint32(batch.Gen)
	w.uint64(uint64(batch.Deadline))
	w.uint64(batch.Origin.Batch)
	w.uint64(uint64(batch.Origin.At))
	w.uint32(uint32(len(batch.Messages)))
	for _, m := range batch.Messages {
		w.uint64(m.Seq)
		w.uint32(uint32(m.Failures))
		w.uint64(uint64(m.First))
		w.uint64(uint64(m.Found.Stored.UnixNano()))
		subject, header := m.Found.Subject, m.Found.Header
		if request.Bare {
			subject, header = "", nil
			if trace := schema.TraceOf(m.Found); trace != "" {
				header = nats.Header{schema.HeaderTrace: {trace}}
			}
		}
		w.text(subject)
		w.header(header)
		w.bytes(m.Found.Payload)
	}
	return w
}

// decodeLeasedBatch decodes the response to a poll. The payloads remain part of data.
func decodeLeasedBatch(data []byte, batch *LeasedBatch) error {
	switch {
	case len(data) == 0:
		return nil
	case !isBinary(data):
		return decodeLeasedJSON(data, batch)
	}
	r := decoder{rest: data[1:]}
	batch.Kind = domain.Kind(r.uint8())
	r.flags(&batch.Late)
	batch.Gen, batch.Deadline = r.uint32(), int64(r.uint64())
	batch.Origin = LeaseOrigin{Batch: r.uint64(), At: int64(r.uint64())}
	batch.Messages = make([]leasedMessage, r.count())
	for i := range batch.Messages {
		m := &batch.Messages[i]
		m.Seq, m.Failures, m.First = r.uint64(), int(r.uint32()), int64(r.uint64())
		m.Found.Seq, m.Found.Stored = m.Seq, time.Unix(0, int64(r.uint64())).UTC()
		m.Found.Subject, m.Found.Header, m.Found.Payload = r.text(), r.header(), r.bytes()
	}
	return r.err
}

func encodeSettleRequest(request SettleRequest) []byte {
	const deliverySize = 64
	w := encoder(make([]byte, 0, deliverySize*(1+len(request.All))))
	w.uint8(binaryVersion)
	w.text(string(request.Group))
	w.uint8(uint8(request.Kind))
	w.flags(request.Each, request.Stopped, request.Again)
	w.uint64(uint64(request.Ago))
	w.uint32(uint32(len(request.All)))
	for _, d := range request.All {
		w.bytes(d.Batch.bytes[:d.Batch.size])
		w.uint32(uint32(d.Index))
		w.uint64(d.Seq)
		w.uint32(d.Count)
		w.uint32(d.Gen)
		w.uint64(uint64(d.Until))
		w.flags(d.Success, d.Release)
		w.uint64(uint64(d.Delay))
		w.text(d.Reason)
	}
	return w
}

func decodeSettleRequest(data []byte, request *SettleRequest) error {
	r := decoder{rest: data[1:]}
	request.Group, request.Kind = domain.GroupID(r.text()), domain.Kind(r.uint8())
	r.flags(&request.Each, &request.Stopped, &request.Again)
	request.Ago = time.Duration(r.uint64())
	request.All = make([]Delivery, r.count())
	for i := range request.All {
		d := &request.All[i]
		d.Batch.size = uint8(copy(d.Batch.bytes[:], r.bytes()))
		d.Index, d.Seq, d.Count, d.Gen, d.Until = int(r.uint32()), r.uint64(), r.uint32(), r.uint32(), int64(r.uint64())
		r.flags(&d.Success, &d.Release)
		d.Delay, d.Reason = time.Duration(r.uint64()), r.text()
	}
	return r.err
}

func encodeUseRequest(request UseRequest) []byte {
	const useSize = 48
	w := encoder(make([]byte, 0, useSize*(2+len(request.All))))
	w.uint8(binaryVersion)
	w.text(string(request.Group))
	w.uint8(uint8(request.Kind))
	w.flags(request.Again)
	w.uint32(uint32(len(request.All)))
	for _, u := range request.All {
		w.bytes(u.Batch.bytes[:u.Batch.size])
		w.uint64(u.Seq)
		w.uint32(u.Gen)
		w.flags(u.Delete)
		w.uint64(uint64(u.Hide))
	}
	return w
}

func decodeUseRequest(data []byte, request *UseRequest) error {
	r := decoder{rest: data[1:]}
	request.Group, request.Kind = domain.GroupID(r.text()), domain.Kind(r.uint8())
	r.flags(&request.Again)
	request.All = make([]Use, r.count())
	for i := range request.All {
		u := &request.All[i]
		u.Batch.size = uint8(copy(u.Batch.bytes[:], r.bytes()))
		u.Seq, u.Gen = r.uint64(), r.uint32()
		r.flags(&u.Delete)
		u.Hide = time.Duration(r.uint64())
	}
	return r.err
}
