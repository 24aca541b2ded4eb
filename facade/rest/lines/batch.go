package lines

import (
	"crypto/sha256"
	"encoding/base64"
	"iter"
	"mime"
	"strings"

	"dms/mapping/domain"
	"dms/tenancy/base/errcode"
)

// Limits of one request.
const (
	MaxBytes    = 16 << 20 // of the body, also after decompression
	MaxMessages = 500_000
)

const (
	// maxPartBytes fits every request that 0.5.0 accepted, so that it stays atomic and either version recognizes its retry.
	maxPartBytes = 2*domain.MaxBulkBytes + domain.MaxBulkSend*len(`{"body":,"attributes":}`)
	// maxExpansion is how many bytes of a payload one byte of a line can become: an escape of six, and its base64.
	maxExpansion = 8
	// messageMemory is the memory that sending a message takes beside its payload.
	messageMemory = 512
)

// Memory returns the memory that sending a body takes beside the body itself: one part, and its copy in the connection.
func Memory(size int64) int64 {
	return 2*min(maxExpansion*size, int64(maxPartBytes)) + min(size, domain.MaxBulkSend)*messageMemory
}

type Options struct {
	ContentType string
	SplitArrays bool // each element of a JSON array becomes a message; implies JSON
	Digest      bool // compute Series.Digest
}

// Counts is the response to a request. Stored counts messages, and the other fields count lines or array elements.
type Counts struct {
	Stored      int `json:"stored"`
	InvalidUTF8 int `json:"invalid_utf8"`
	InvalidJSON int `json:"invalid_json,omitempty"`
	Split       int `json:"split,omitempty"`
}

// Batch is a validated and measured body.
type Batch struct {
	Counts Counts
	Series domain.Series

	body                []byte
	asJSON, splitArrays bool
	only                []domain.Message // the messages, if they are one part
}

// Parse validates and measures a body, which must not change while the batch is in use.
func Parse(body []byte, o Options) (*Batch, error) {
	mediaType, _, _ := mime.ParseMediaType(o.ContentType) // the type is returned even if a parameter is malformed
	_, subtype, _ := strings.Cut(mediaType, "/")
	subtype = strings.TrimPrefix(subtype, "x-")
	if err := checkIsText(body, subtype); err != nil {
		return nil, err
	}
	b := &Batch{body: body, asJSON: o.SplitArrays || isJSON(subtype), splitArrays: o.SplitArrays}
	digest := sha256.New()
	b.convert(&b.Counts, func(index int, part []domain.Message, last bool) bool {
		size := domain.PartSize{Messages: len(part)}
		for _, m := range part {
			if size.Bytes += len(m.Payload); o.Digest {
				digest.Write(m.Payload) // JSON objects need no separator
			}
		}
		if index == 0 && last {
			b.only = part
		}
		b.Series.Parts = append(b.Series.Parts, size)
		b.Counts.Stored += len(part)
		return b.Counts.Stored <= MaxMessages
	})
	if b.Counts.Stored > MaxMessages {
		return nil, errcode.Errorf(errcode.BadRequest, "the request body must have at most %d lines or array elements; split the request", MaxMessages)
	}
	if o.Digest {
		b.Series.Digest = base64.RawURLEncoding.EncodeToString(digest.Sum(nil)[:16])
	}
	return b, nil
}

// isJSON reports whether a media subtype declares JSON. All others mean text: shippers often keep their HTTP library's default.
func isJSON(subtype string) bool {
	switch subtype {
	case "ndjson", "json", "jsonl", "jsonlines", "json-lines":
		return true
	}
	return strings.HasSuffix(subtype, "+json")
}

// Parts yields the index and the messages of each part of the series.
func (b *Batch) Parts() iter.Seq2[int, []domain.Message] {
	return func(yield func(int, []domain.Message) bool) {
		if b.only != nil {
			yield(0, b.only)
			return
		}
		b.convert(new(Counts), func(index int, part []domain.Message, _ bool) bool { return yield(index, part) })
	}
}

// convert passes each part to yield until that returns false. A retry may reach another version, so the parts of a body must not change.
func (b *Batch) convert(counts *Counts, yield func(index int, part []domain.Message, last bool) bool) {
	var part []domain.Message
	index, size := 0, 0
	c := converter{asJSON: b.asJSON, splitArrays: b.splitArrays, counts: counts, emit: func(payload []byte) bool {
		if len(part) == domain.MaxBulkSend || size+len(payload) > maxPartBytes {
			if !yield(index, part, false) {
				return false
			}
			part, index, size = make([]domain.Message, 0, len(part)), index+1, 0
		}
		part, size = append(part, domain.Message{Payload: payload}), size+len(payload)
		return true
	}}
	if c.body(b.body) && len(part) > 0 {
		yield(index, part, true)
	}
}
