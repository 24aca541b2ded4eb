package groupstate

import "slices"

// firstKnownBatch is the lowest real batch ID. Migrate assigns lower ones to deliveries whose batch ID is unknown.
const firstKnownBatch = 1 << 32

// EarlierState is the consumer-group state that DMS releases up to commit ca962f0 stored.
type EarlierState struct {
	Gen       uint32
	Floor     uint64
	TagFilter TagFilter
	Done      SeqRanges // sequence ranges above Floor that the group has finished with
	Out       []Handed
	Failed    []Op
	Pause     Pause
}

// Handed is a batch of in-flight messages as an earlier DMS version stored it.
type Handed struct {
	Batch             uint64 // batch ID; 0 if unknown
	Seqs              []uint64
	Until             int64
	DeliveryConfirmed bool // the client received the batch, so a timeout counts as a failed attempt
}

// Migrate initializes s from the state that an earlier version stored.
func (s *State) Migrate(now int64, p EarlierState) {
	s.Begin(p.Gen, p.Floor+1)
	s.SetTagFilter(p.TagFilter)
	if len(p.Done) > 0 {
		s.do(Op{Do: opFinish, Ranges: p.Done})
	}
	next := uint64(1)
	for _, h := range p.Out {
		for seqs := range slices.Chunk(h.Seqs, 16) {
			id := h.Batch
			if id == 0 {
				id, next = next, next+1
			}
			s.do(Op{Do: opBatchState, Batch: id, At: now, Until: h.Until, Seqs: seqs, Indexes: fullMask(len(seqs)), DeliveryConfirmed: h.DeliveryConfirmed})
		}
	}
	for _, f := range p.Failed {
		s.do(f)
	}
	if p.Pause != (Pause{}) {
		s.do(Op{Do: opPause, Pause: &p.Pause})
	}
}

// Failures returns the operation that restores a message's failures, for EarlierState.Failed. first is its first delivery.
func Failures(seq uint64, count int, first int64, reason string) Op {
	return Op{Do: opMessageState, Seqs: []uint64{seq}, Count: count, At: first, Reason: reason}
}
