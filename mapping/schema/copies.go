package schema

import (
	"crypto/rand"
	"fmt"
	"maps"
	"strconv"
	"strings"
	"time"

	"dms/mapping/domain"
	"dms/tenancy/storage/jsclient"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// SpillStream is the name of the stream that holds copies of unfinished messages: those that a consumer group still needs.
// The copies let DMS purge the originals from the queue's stream, along with the finished messages around them.
const SpillStream = "aside"

const (
	spillPrefix  = "n.aside."
	headerStored = "Dms-Stored" // header with the time at which the original message was stored, in Unix nanoseconds
	storedDigits = 19
	metaEpoch    = "dms.epoch"
)

// SpillConfig returns the configuration of SpillStream, which holds copies of unfinished messages from all queues of a
// project. The stream has no age limit, because each queue has its own retention period.
func SpillConfig() jetstream.StreamConfig { return baseConfig(SpillStream, spillPrefix+">") }

// RestoredSpill returns c with a new random restore ID, called the epoch. c is the configuration of SpillStream, the stream
// of message copies. A changed epoch tells nodes that the stream comes from a backup. A backup captures the copies and the
// consumer-group state at different times.
func RestoredSpill(c jetstream.StreamConfig) jetstream.StreamConfig {
	metadata := make(map[string]string)
	maps.Copy(metadata, c.Metadata)
	metadata[metaEpoch] = rand.Text()
	c.Metadata = metadata
	return c
}

// SpillEpoch returns the random ID that the latest restore from a backup wrote to c, the configuration of SpillStream. It
// returns "" if that stream was never restored.
func SpillEpoch(c jetstream.StreamConfig) string { return c.Metadata[metaEpoch] }

// CopiesFilter returns the subject filter for all copies of a queue's messages in SpillStream.
func CopiesFilter(id domain.QueueID) string { return spillPrefix + QueueToken(id) + ".>" }

// CopyFilter returns the subject filter for the copy of one message in SpillStream.
func CopyFilter(id domain.QueueID, seq uint64) string { return copyPrefix(id, seq) + ">" }

func copyPrefix(id domain.QueueID, seq uint64) string {
	return spillPrefix + QueueToken(id) + "." + strconv.FormatUint(seq, 10) + "."
}

// ParseCopySubject parses the subject of a message copy in SpillStream, and returns the sequence number and subject of the
// original message. ok is false for any other subject.
func ParseCopySubject(subject string) (seq uint64, original string, ok bool) {
	rest, ok := strings.CutPrefix(subject, spillPrefix)
	tokens := strings.SplitN(rest, ".", 3)
	if !ok || len(tokens) != 3 {
		return 0, "", false
	}
	seq, err := strconv.ParseUint(tokens[1], 10, 64)
	return seq, "q." + tokens[0] + "." + tokens[2], err == nil
}

// CopyOf returns a copy of queue message m for publishing to SpillStream. A header makes JetStream reject the publish if
// that stream already has a copy of m.
func CopyOf(id domain.QueueID, m jsclient.Message) *nats.Msg {
	c := nats.NewMsg(copyPrefix(id, m.Seq) + strings.TrimPrefix(m.Subject, "q."+QueueToken(id)+"."))
	c.Data = m.Payload
	for name, values := range m.Header {
		if !strings.HasPrefix(name, "Nats-") {
			c.Header[name] = values
		}
	}
	c.Header.Set(HeaderID, string(IDOf(m)))
	c.Header.Set(headerStored, fmt.Sprintf("%0*d", storedDigits, m.Stored.UnixNano()))
	c.Header.Set(jetstream.ExpectedLastSubjSeqHeader, "0")
	return c
}

// OriginalOf reconstructs the original queue message from its copy in SpillStream. It is the inverse of CopyOf.
func OriginalOf(c jsclient.Message) (jsclient.Message, error) {
	seq, subject, ok := ParseCopySubject(c.Subject)
	stored, err := strconv.ParseInt(c.Header.Get(headerStored), 10, 64)
	if !ok || err != nil {
		return jsclient.Message{}, fmt.Errorf("message %d of stream %q is not a valid copy", c.Seq, SpillStream)
	}
	return jsclient.Message{Seq: seq, Subject: subject, Header: c.Header, Stored: time.Unix(0, stored).UTC(), Payload: c.Payload}, nil
}
