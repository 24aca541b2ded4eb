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

// SpillStream holds copies of messages that a group still needs, so that they and the settled ones around them can be purged.
const SpillStream = "aside"

const (
	spillPrefix  = "n.aside."
	headerStored = "Dms-Stored" // header with the time at which the original message was stored, in Unix nanoseconds
	storedDigits = 19
	metaEpoch    = "dms.epoch"
)

// SpillConfig configures SpillStream. It has no age limit, because each queue has its own retention.
func SpillConfig() jetstream.StreamConfig { return baseConfig(SpillStream, spillPrefix+">") }

// RestoredSpill gives the configuration of SpillStream a new random epoch. That tells nodes that the stream comes from a backup, which
// captures the copies and the journals at different times.
func RestoredSpill(c jetstream.StreamConfig) jetstream.StreamConfig {
	metadata := make(map[string]string)
	maps.Copy(metadata, c.Metadata)
	metadata[metaEpoch] = rand.Text()
	c.Metadata = metadata
	return c
}

// SpillEpoch returns the epoch that RestoredSpill has set, or "" if the stream was never restored.
func SpillEpoch(c jetstream.StreamConfig) string { return c.Metadata[metaEpoch] }

// CopiesFilter returns the subject filter for all copies of a queue's messages in SpillStream.
func CopiesFilter(id domain.QueueID) string { return spillPrefix + QueueToken(id) + ".>" }

// CopyFilter returns the subject filter for the copy of one message in SpillStream.
func CopyFilter(id domain.QueueID, seq uint64) string { return copyPrefix(id, seq) + ">" }

func copyPrefix(id domain.QueueID, seq uint64) string {
	return spillPrefix + QueueToken(id) + "." + strconv.FormatUint(seq, 10) + "."
}

// ParseCopySubject returns the sequence and subject of a copy's original. ok is false for any other subject.
func ParseCopySubject(subject string) (seq uint64, original string, ok bool) {
	rest, ok := strings.CutPrefix(subject, spillPrefix)
	tokens := strings.SplitN(rest, ".", 3)
	if !ok || len(tokens) != 3 {
		return 0, "", false
	}
	seq, err := strconv.ParseUint(tokens[1], 10, 64)
	return seq, "q." + tokens[0] + "." + tokens[2], err == nil
}

// CopyOf returns the copy of m for SpillStream. JetStream rejects it if the stream already has one.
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
