package schema

import (
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"time"

	"dms/mapping/domain"
	"dms/tenancy"
	"dms/tenancy/base/seal"
)

// A receipt handle is an encrypted record of one delivery, which any node can decrypt and no client can forge. It is valid in one project
// only, because the project ID is authenticated with it. The format, with sizes in bytes:
//
//	version 1 | key ID 1 | nonce 24 | sealed: queue 16, group 16, kind 1, index 1, size 1,
//	batch 16, node 8, deliveries 4, sequence 8, consumer sequence 8, deadline 8
//
// The encoding is unpadded base64url. Decoding is strict, so each handle has exactly one valid spelling.
//
// Version 2 appends the generation (4) and the origin (8), only if one is nonzero, so that earlier versions can open other handles.
const (
	handleVersion  = 1
	handleVersion2 = 2
	refSize        = 16 + 16
	receiptSize    = refSize + 1 + 1 + 1 + 16 + 8 + 4 + 8 + 8 + 8
	receiptSize2   = receiptSize + 4 + 8
	boxSize        = 1 + seal.Overhead + receiptSize
	boxSize2       = 1 + seal.Overhead + receiptSize2
)

// Receipt is the decrypted content of a receipt handle.
type Receipt struct {
	Ref         domain.GroupRef
	Kind        domain.Kind
	Batch       [16]byte // ID of the consume request that returned the message
	Index, Size byte     // Index is the message's zero-based index in the delivered batch of Size messages
	Node        [8]byte  // ID of the node process that delivered the message
	Deliveries  uint32
	Seq         uint64 // the message's sequence number in the stream that it was read from
	ConsumerSeq uint64 // JetStream consumer sequence; nonzero only in receipt handles issued by earlier DMS versions
	Deadline    time.Time
	Gen         uint32    // the consumer group's generation at the time of delivery
	origin      time.Time // when the queue was last restored, or zero; in earlier DMS versions, when an extended delivery began
}

// version returns the lowest format version that can encode r, and its size before encryption.
func (r Receipt) version() (version byte, size int) {
	if r.Gen == 0 && r.origin.IsZero() {
		return handleVersion, receiptSize
	}
	return handleVersion2, receiptSize2
}

func (r Receipt) BatchKey() string { return hex.EncodeToString(r.Batch[:]) }

// Sealer has the keys of receipt handles.
type Sealer struct{ *seal.Sealer }

var handleEncoding = base64.RawURLEncoding.Strict()

// Handles seals and opens the receipt handles of one request in one project. These almost always name the same group, so it converts
// the IDs of the queue and the group only when they change, and it reuses its buffers. It is not safe for concurrent use.
type Handles struct {
	sealer     *seal.Sealer
	associated []byte          // the project's ID and a format version, to which a handle is bound
	ref        domain.GroupRef // of the latest handle
	rawRef     [refSize]byte   // its encoding

	plain [receiptSize2]byte
	box   [boxSize2]byte
	text  [(boxSize2*4 + 2) / 3]byte
}

// For returns the Handles of a project.
func (s Sealer) For(project tenancy.ProjectID) *Handles {
	h := &Handles{sealer: s.Sealer, associated: append([]byte(project), 0)}
	h.ref.Project = project
	return h
}

// Seal returns a new handle for a receipt of the project.
func (h *Handles) Seal(r Receipt) domain.Handle { return h.sealWith(h.sealer.Append, r) }

// SealRepeatably is Seal, but returns the same handle for the same receipt on every node.
func (h *Handles) SealRepeatably(r Receipt) domain.Handle {
	return h.sealWith(h.sealer.AppendRepeatably, r)
}

func (h *Handles) sealWith(appendBox func(dst, plain, associated []byte) []byte, r Receipt) domain.Handle {
	if r.Ref.Queue != h.ref.Queue || r.Ref.Group != h.ref.Group {
		h.ref.Queue, h.ref.Group = r.Ref.Queue, r.Ref.Group
		h.rawRef = [refSize]byte(appendHex(appendHex(h.plain[:0], QueueToken(r.Ref.Queue)), GroupToken(r.Ref.Group)))
	}
	version, size := r.version()
	r.putDelivery(append(h.plain[:0], h.rawRef[:]...))
	box := appendBox(append(h.box[:0], version), h.plain[:size], h.associatedData(version))
	return domain.Handle(handleEncoding.AppendEncode(h.text[:0], box))
}

func (h *Handles) associatedData(version byte) []byte {
	h.associated[len(h.associated)-1] = version
	return h.associated
}

// putDelivery writes the fields that follow the group's ID into the spare capacity of b.
func (r Receipt) putDelivery(b []byte) {
	b = append(b, byte(r.Kind), r.Index, r.Size)
	b = append(b, r.Batch[:]...)
	b = append(b, r.Node[:]...)
	b = binary.BigEndian.AppendUint32(b, r.Deliveries)
	b = binary.BigEndian.AppendUint64(b, r.Seq)
	b = binary.BigEndian.AppendUint64(b, r.ConsumerSeq)
	b = binary.BigEndian.AppendUint64(b, uint64(r.Deadline.UnixMilli()))
	b = binary.BigEndian.AppendUint32(b, r.Gen)
	var origin int64
	if !r.origin.IsZero() {
		origin = r.origin.UnixMilli()
	}
	binary.BigEndian.AppendUint64(b, uint64(origin))
}

func appendHex(b []byte, s string) []byte {
	var raw [16]byte
	if n, err := hex.Decode(raw[:], []byte(s)); err != nil || n != len(raw) {
		panic("mapping: an id of our own is not a UUID")
	}
	return append(b, raw[:]...)
}

var errHandle = errors.New("the receipt handle does not belong to this project")

// Open returns errHandle unless Seal created the handle for this project. The caller checks the deadline, queue and group.
func (h *Handles) Open(handle domain.Handle) (Receipt, error) {
	if n := len(handle); n != handleEncoding.EncodedLen(boxSize) && n != handleEncoding.EncodedLen(boxSize2) {
		return Receipt{}, errHandle
	}
	// Even the strict decoder skips line breaks, so check the decoded length too.
	b, err := handleEncoding.AppendDecode(h.box[:0], append(h.text[:0], handle...))
	if err != nil || !(len(b) == boxSize && b[0] == handleVersion || len(b) == boxSize2 && b[0] == handleVersion2) {
		return Receipt{}, errHandle
	}
	p, err := h.sealer.Open(b[1:], h.associatedData(b[0]))
	if err != nil {
		return Receipt{}, errHandle
	}
	if raw := [refSize]byte(p); raw != h.rawRef || h.ref.Queue == "" {
		h.rawRef = raw
		h.ref.Queue = domain.QueueID(Hyphenate(hex.EncodeToString(p[:16])))
		h.ref.Group = domain.GroupID("g-" + Hyphenate(hex.EncodeToString(p[16:32])))
	}
	r := Receipt{Ref: h.ref}
	r.Kind, r.Index, r.Size = domain.Kind(p[32]), p[33], p[34]
	copy(r.Batch[:], p[35:51])
	copy(r.Node[:], p[51:59])
	r.Deliveries = binary.BigEndian.Uint32(p[59:63])
	r.Seq = binary.BigEndian.Uint64(p[63:71])
	r.ConsumerSeq = binary.BigEndian.Uint64(p[71:79])
	r.Deadline = time.UnixMilli(int64(binary.BigEndian.Uint64(p[79:87])))
	if len(p) == receiptSize2 {
		r.Gen = binary.BigEndian.Uint32(p[87:91])
		if origin := int64(binary.BigEndian.Uint64(p[91:99])); origin != 0 {
			r.origin = time.UnixMilli(origin)
		}
	}
	return r, nil
}
