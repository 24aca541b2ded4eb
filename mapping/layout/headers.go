package layout

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"strconv"
	"strings"
	"time"

	"dms/mapping/dms"
	"dms/tenancy/streams"

	"github.com/google/uuid"
	"github.com/nats-io/nats.go/jetstream"
)

// What the headers of stored messages say.

// TraceOf is the trace the message was sent in, "" for most. Headers come parsed, so that it costs
// nothing.
func TraceOf(f streams.Message) string {
	if v := f.Header[HeaderTrace]; len(v) == 1 {
		return v[0]
	}
	return ""
}

// IDOf is the message's ID. Batched and delayed messages and dead letters have it in a header of their own. Messages of bulk requests
// derive it from their BatchID.
func IDOf(f streams.Message) dms.MessageID {
	if id := f.Header.Get(HeaderID); id != "" {
		return dms.MessageID(id)
	}
	if id, ok := idFromBatch(f); ok {
		return id
	}
	id := f.Header.Get(jetstream.MsgIDHeader)
	if queue, ok := QueueOfSubject(f.Subject); ok && strings.HasPrefix(id, OncePrefix) {
		return SequenceID(queue, f.Seq)
	}
	return dms.MessageID(id)
}

// OncePrefix begins the ids by which JetStream finds messages that an SQS client has sent twice.
const OncePrefix = "once-"

// OnceID is such an id. The text may be of any length.
func OnceID(text string) string {
	sum := sha256.Sum256([]byte(text))
	return OncePrefix + hex.EncodeToString(sum[:])
}

// SequenceID is the id of a message with an id of JetStream that may be used again. It is made of the message's place, which
// JetStream also tells whoever sends the message twice.
func SequenceID(queue dms.QueueID, seq uint64) dms.MessageID {
	return dms.MessageID(uuid.NewSHA1(uuid.NameSpaceOID, fmt.Appendf(nil, "%s %d", queue, seq)).String())
}

// OriginOf is when the message was sent. Dead letters are stored anew, so a header says it, unless an earlier
// version has stored them.
func OriginOf(f streams.Message) time.Time {
	if at, err := strconv.ParseInt(f.Header.Get(HeaderOrigin), 10, 64); err == nil {
		return time.Unix(0, at)
	}
	return f.Stored
}

func OriginHeader(sent time.Time) []string { return []string{strconv.FormatInt(sent.UnixNano(), 10)} }

// GroupKeyHash is the hash of the message's group key, by which its home tells keys apart; 0 is no key.
func GroupKeyHash(f streams.Message) uint64 {
	text := f.Header[HeaderKey]
	if len(text) != 1 {
		return 0
	}
	key, _ := strconv.ParseUint(text[0], 16, 64) // stored by no send of ours otherwise
	return key
}
