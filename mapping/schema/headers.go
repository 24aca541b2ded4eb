package schema

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"time"

	"dms/mapping/domain"
	"dms/tenancy/storage/jsclient"

	"github.com/nats-io/nats.go/jetstream"
)

// TraceOf returns the message's W3C traceparent header, or "".
func TraceOf(f jsclient.Message) string {
	if v := f.Header[HeaderTrace]; len(v) == 1 {
		return v[0]
	}
	return ""
}

// IDOf returns a stored message's ID: HeaderID for batched, delayed and dead messages, one derived from the BatchID of a bulk request or
// from the sequence of a message with an SQS deduplication ID, and otherwise its JetStream deduplication ID.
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

// SequenceID returns the ID of a message with an SQS deduplication ID, which cannot identify it because a client may reuse it. A duplicate
// send gets the same message ID, because JetStream reports the original's sequence.
func SequenceID(queue domain.QueueID, seq uint64) domain.MessageID {
	return domain.MessageID(hashedUUID(fmt.Appendf(nil, "%s %d", queue, seq)).String())
}

// OriginOf returns a dead letter's original send time. For other messages, and dead letters of earlier versions, it is f.Stored.
func OriginOf(f jsclient.Message) time.Time { return cmp.Or(headerTime(f, HeaderOrigin), f.Stored) }

// headerTime decodes a header that OriginHeader has encoded. It returns the zero time if there is none.
func headerTime(m jsclient.Message, name string) time.Time {
	if text := m.Header.Get(name); text != "" { // the parser's error would allocate
		if at, err := strconv.ParseInt(text, 10, 64); err == nil {
			return time.Unix(0, at)
		}
	}
	return time.Time{}
}

func OriginHeader(sent time.Time) []string { return []string{strconv.FormatInt(sent.UnixNano(), 10)} }

// GroupKeyHash returns the hash in the message's HeaderKey, or 0 if it has none.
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

// GroupKeyHeader returns the value of HeaderKey for a group key.
func GroupKeyHeader(key string) string { return strconv.FormatUint(hashKey(key), 16) }

// PayloadKeyHash is GroupKeyHash for a message that is stored without HeaderKey.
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
