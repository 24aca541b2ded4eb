package schema

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/google/uuid"
	"github.com/nats-io/nats.go/jetstream"

	"dms/mapping/domain"
	"dms/tenancy/storage/jsclient"
)

// Accessors for the headers of stored messages.

// TraceOf returns the message's W3C traceparent header, or "" if it has none, as is usual. It is cheap, because headers
// are already parsed.
func TraceOf(f jsclient.Message) string {
	if v := f.Header[HeaderTrace]; len(v) == 1 {
		return v[0]
	}
	return ""
}

// IDOf returns the ID of a stored message. Batched messages, delayed messages and dead letters carry the ID in the HeaderID
// header. Messages of bulk requests derive the ID from their BatchID. Messages with an SQS deduplication ID derive the ID
// from their sequence number. All other messages use their JetStream deduplication ID.
func IDOf(f jsclient.Message) domain.MessageID {
	if id := f.Header.Get(HeaderID); id != "" {
		return domain.MessageID(id)
	}
	if id, ok := idFromBatch(f); ok {
		return id
	}
	id := f.Header.Get(jetstream.MsgIDHeader)
	if queue, ok := QueueOfSubject(f.Subject); ok && strings.HasPrefix(id, OncePrefix) {
		return SequenceID(queue, f.Seq)
	}
	return domain.MessageID(id)
}

// OncePrefix is the prefix of JetStream deduplication IDs that derive from an SQS deduplication ID.
const OncePrefix = "once-"

// OnceID converts an SQS deduplication ID of any length to a JetStream deduplication ID.
func OnceID(text string) string {
	sum := sha256.Sum256([]byte(text))
	return OncePrefix + hex.EncodeToString(sum[:])
}

// SequenceID derives a message ID from the queue and sequence number. It is used for messages with an SQS deduplication ID.
// That ID cannot identify a message, because a client may reuse it. A duplicate send gets the same message ID, because
// JetStream reports the original's sequence.
func SequenceID(queue domain.QueueID, seq uint64) domain.MessageID {
	return domain.MessageID(uuid.NewSHA1(uuid.NameSpaceOID, fmt.Appendf(nil, "%s %d", queue, seq)).String())
}

// OriginOf returns the time at which a message was originally sent. Dead letters carry that time in a header. For other
// messages, and dead letters of earlier versions, OriginOf returns the time at which f was stored.
func OriginOf(f jsclient.Message) time.Time {
	if at, err := strconv.ParseInt(f.Header.Get(HeaderOrigin), 10, 64); err == nil {
		return time.Unix(0, at)
	}
	return f.Stored
}

func OriginHeader(sent time.Time) []string { return []string{strconv.FormatInt(sent.UnixNano(), 10)} }

// GroupKeyHash returns the 64-bit hash of the message's group key (like an SQS MessageGroupId), read from the HeaderKey header. It
// returns 0 if the message has no such header.
func GroupKeyHash(f jsclient.Message) uint64 {
	text := f.Header[HeaderKey]
	if len(text) != 1 {
		return 0
	}
	key, _ := strconv.ParseUint(text[0], 16, 64) // the error is ignored because DMS always writes a valid hash
	return key
}

// A message's group key is stored in its payload. A header carries a 64-bit hash of the key, which the queue
// coordinator uses to distinguish keys. Two keys with the same hash would be ordered as one key.

// GroupKeyHeader returns the hash of a message's group key (like an SQS MessageGroupId) in hexadecimal, for use as the value of the
// HeaderKey header.
func GroupKeyHeader(key string) string { return strconv.FormatUint(hashKey(key), 16) }

// PayloadKeyHash returns the hash of the group key (like an SQS MessageGroupId) in a message's JSON payload, or 0 if there is no key.
// It is for messages stored without HeaderKey.
func PayloadKeyHash(payload []byte) uint64 {
	if key := GroupKeyOf(payload); key != "" {
		return hashKey(key)
	}
	return 0
}

func hashKey(key string) uint64 {
	sum := sha256.Sum256([]byte(key))
	return binary.BigEndian.Uint64(sum[:]) | 1 // set the lowest bit, because hash 0 means that a message has no key
}

// GroupKeyOf returns the "group_key" field (like an SQS MessageGroupId) of a message's JSON payload, or "" if there is none.
func GroupKeyOf(payload []byte) string {
	var m struct {
		GroupKey string `json:"group_key"`
	}
	_ = json.Unmarshal(payload, &m) // every payload that DMS stores is valid JSON
	return m.GroupKey
}

// TagsOf returns the "tags" field of a message's JSON payload, or nil if there is none.
func TagsOf(payload []byte) []string {
	var m struct {
		Tags []string `json:"tags"`
	}
	if json.Unmarshal(payload, &m) != nil {
		return nil // DMS never stores an invalid payload
	}
	return m.Tags
}
