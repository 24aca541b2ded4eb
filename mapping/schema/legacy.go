package schema

import (
	"strconv"

	"dms/mapping/domain"
)

// Names used by DMS releases up to commit ca962f0. Those releases served each consumer group of a NORMAL (non-FIFO) queue
// with a JetStream consumer, and stored the read positions of other groups in key-value records. Both kinds of state are
// migrated by the queue coordinator (the node that manages the queue's deliveries).

const (
	MoverName = "mover"
	ackPrefix = "$JS.ACK."
)

// Consumer returns the name of the JetStream consumer that served the group in earlier versions.
func (r GroupGeneration) Consumer() string {
	return "g_" + GroupToken(r.Group) + generationSuffix("_", r.Gen)
}

func CursorKey(ref domain.GroupRef, kind domain.Kind) string {
	store := "cursor."
	switch kind {
	case domain.Dead:
		store = "deadcursor."
	case domain.Redriven:
		store = "againcursor."
	}
	return store + QueueToken(ref.Queue) + "." + GroupToken(ref.Group)
}

// CountersKey returns the key of a metadata record of earlier DMS versions. The record lists a consumer group's failed delivery
// attempts for message seq.
func CountersKey(at GroupGeneration, seq uint64) string {
	return "tally." + QueueToken(at.Queue) + "." + GroupToken(at.Group) + "." + strconv.FormatUint(seq, 10) + generationSuffix("-", at.Gen)
}

// EarlierKeys returns key patterns that match all metadata records that DMS releases up to commit ca962f0 kept for the
// queue's consumer groups.
func EarlierKeys(id domain.QueueID) []string {
	k := QueueToken(id)
	return []string{"cursor." + k + ".*", "deadcursor." + k + ".*", "againcursor." + k + ".*", "failed." + k + ".*.*", "tally." + k + ".*.*"}
}

// AckSubject returns the JetStream subject for an ACK or NAK of a delivery. JetStream uses the stream sequence for an
// ACK, and also the consumer sequence for a NAK.
func AckSubject(stream, consumer string, deliveries, streamSeq, consumerSeq uint64) string {
	b := make([]byte, 0, 160)
	b = append(b, ackPrefix...)
	b = append(b, stream...)
	b = append(b, '.')
	b = append(b, consumer...)
	for _, n := range [...]uint64{deliveries, streamSeq, consumerSeq, 0, 0} {
		b = append(b, '.')
		b = strconv.AppendUint(b, n, 10)
	}
	return string(b)
}
