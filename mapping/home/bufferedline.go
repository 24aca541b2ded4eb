package home

import (
	"time"

	"dms/mapping/dms"
	"dms/mapping/line"
	"dms/mapping/project"
	"dms/tenancy/streams"
)

// bufferedLine is a line with the messages that this home has read for it.
type bufferedLine struct {
	*line.Line
	q      *project.Queue
	name   string // in the journal
	kind   dms.Kind
	stream string
	filter string

	bodies      map[uint64]streams.Message
	size        int       // in bytes, of their payloads
	withoutBody []uint64  // messages that have to be read before they can be handed out next
	wantsMore   bool      // new messages have to be read
	upTo        uint64    // read at least up to this sequence
	endSeen     time.Time // when the end of the stream was reached; zero is that there may be more
	toldOfNew   time.Time // when the home was last told of new messages
	lastRead    time.Time // when the latest successful read began
	reading     bool
	readFailed  bool     // the last read has failed
	readLittle  bool     // the last read has brought few messages
	whenIdle    []func() // called when reading ends
	burying     bool
	whenBuried  map[uint64][]func() // called when the message is a dead letter
}

// takesTurns reports whether group keys take turns. Then a key that has few messages may lie behind one that has many.
func (v *bufferedLine) takesTurns() bool {
	return v.Keyed() && v.kind == dms.Live && v.q.Mode == dms.Normal
}

// wantsReadAhead reports whether more messages should be read before a poll has to wait for them.
func (v *bufferedLine) wantsReadAhead() bool {
	switch {
	case !v.Keyed():
		return len(v.bodies) < readAhead/2
	case v.takesTurns():
		return true
	}
	return len(v.bodies) < keyedAhead && v.size < mostAhead
}

// hasEnoughAhead reports whether the next batches of one group key need no read.
func (v *bufferedLine) hasEnoughAhead() bool {
	return len(v.bodies) >= readAhead/2 || v.size >= mostAhead
}

// inMemory returns the messages up to the first that has to be read.
func (v *bufferedLine) inMemory(seqs []uint64) []uint64 {
	for i, seq := range seqs {
		if _, has := v.bodies[seq]; !has {
			return seqs[:i]
		}
	}
	return seqs
}

// keptFor is the retention of the line's messages.
func (v *bufferedLine) keptFor() time.Duration {
	if v.kind != dms.Live {
		return dms.Retention
	}
	return time.Duration(v.q.KeptFor.Load())
}

// nextToHandOut returns the messages to hand out now. With wait some of them have to be read first.
func (v *bufferedLine) nextToHandOut(now time.Time, most int) (seqs []uint64, wait bool) {
	v.withoutBody, v.wantsMore = v.withoutBody[:0], false
	if v.Held(now.UnixMilli()) {
		return nil, false
	}
	seqs = v.Next(now.UnixMilli(), most)
	size := 0
	for i, seq := range seqs {
		f, has := v.bodies[seq]
		if !has || now.Sub(f.Stored) > v.keptFor() { // it may have expired since it was read
			v.dropBody(seq)
			v.withoutBody = append(v.withoutBody, seq)
			continue
		}
		if size += len(f.Payload); i > 0 && size > dms.MaxMessageSize {
			return seqs[:i], len(v.withoutBody) > 0
		}
	}
	v.wantsMore = len(seqs) < most && v.endSeen.IsZero() && !v.Full()
	// At the end of the queue a poll gets what there is, and does not wait for more. Nor does it wait for the end of a backlog.
	return seqs, len(v.withoutBody) > 0 || v.wantsMore && !((v.readLittle || v.HasBacklog()) && len(seqs) > 0)
}

// noteEnd notes that a read has found no more messages. It does not count if the home was told of new ones meanwhile.
func (v *bufferedLine) noteEnd(begun time.Time) {
	if begun.After(v.toldOfNew) {
		v.endSeen = begun
	}
}
