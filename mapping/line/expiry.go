package line

import "slices"

// Tick ends the deliveries whose time is over, with the reason given, and offers messages whose delay is over.
func (l *Line) Tick(now int64, reason string) {
	l.now = now
	l.pruneEnded()
	l.pruneMoments()
	for len(l.moments) > 0 && l.moments[0].at <= now {
		m := l.moments.pop()
		l.endDelays(m.at)
		if !m.batch {
			continue
		}
		b := l.batches[m.of]
		switch {
		case b == nil:
		case b.out == 0 && now >= b.handlesEnd()+keepEnded:
			delete(l.batches, b.id)
		case b.out == 0:
			l.moments.push(moment{b.handlesEnd() + keepEnded, b.id, true})
		default:
			l.timeOut(b.id, now, reason)
			l.moments.push(moment{b.nextMoment(), b.id, true})
		}
	}
	l.endDelays(now)
}

// A batch with nothing in flight is remembered only to answer retried requests and to reject its used receipt handles. The latest
// minEnded are kept until their handles expire, others for keepEnded, and never more than maxEnded, or its share in a smaller room.
const (
	minEnded = 256
	maxEnded = 10_000
)

// noteIfEnded queues a batch for pruneEnded once it has nothing in flight.
func (l *Line) noteIfEnded(b *batch) {
	if b.out == 0 && b.keepUntil == 0 {
		b.keepUntil = max(l.now, b.given) + keepEnded
		l.ended = append(l.ended, b)
	}
}

func (l *Line) pruneEnded() {
	most := max(maxEnded*l.Room()/MaxKnown, minEnded)
	for len(l.ended) > most || len(l.ended) > minEnded && l.ended[0].keepUntil <= l.now {
		if b := l.ended[0]; l.batches[b.id] == b {
			delete(l.batches, b.id)
		}
		l.ended[0] = nil
		l.ended = l.ended[1:]
	}
}

// spareMoments is how many moments are not worth pruning.
const spareMoments = 1000

// pruneMoments leaves one moment per batch whenever their number has doubled. Obsolete ones may be twelve hours away.
func (l *Line) pruneMoments() {
	if len(l.moments) < 2*l.keptMoments+spareMoments {
		return
	}
	l.moments = slices.DeleteFunc(l.moments, func(m moment) bool { return m.batch })
	for id, b := range l.batches {
		l.moments = append(l.moments, moment{b.nextMoment(), id, true})
	}
	slices.SortFunc(l.moments, moment.compare) // which makes it a heap again
	l.keptMoments = len(l.moments)
}

// Wakes is when Tick has something to do next; 0 is never.
func (l *Line) Wakes() (at int64) {
	if len(l.moments) > 0 {
		at = l.moments[0].at
	}
	if l.has(delayed) && (at == 0 || l.lists[delayed][0].rank < at) {
		at = l.lists[delayed][0].rank
	}
	return at
}

// over returns the places whose time has ended.
func (b *batch) over(now int64) (places uint16) {
	for i := range b.seqs {
		if bit := uint16(1) << i; b.out&bit != 0 && b.ends(i) <= now {
			places |= bit
		}
	}
	return places
}

func (b *batch) ends(place int) int64 {
	if until, ok := b.extended[place]; ok {
		return until
	}
	return b.until
}

// nextMoment is when the next delivery of the batch ends, or when the batch can be forgotten.
func (b *batch) nextMoment() int64 {
	if b.out == 0 {
		return b.handlesEnd() + keepEnded
	}
	next := int64(0)
	for i := range b.seqs {
		if b.out&(1<<i) != 0 && (next == 0 || b.ends(i) < next) {
			next = b.ends(i)
		}
	}
	return next
}

// handlesEnd is when the last handle of the batch ends.
func (b *batch) handlesEnd() int64 {
	last := b.until
	for _, until := range b.extended {
		last = max(last, until)
	}
	return last
}

// chargedWhenOver returns those of the places that count as failed when their time ends. In an ordered line
// that is the first message of each key, since the client did not come to the others. seen has the keys of earlier parts.
func (l *Line) chargedWhenOver(b *batch, over uint16, seen map[uint64]bool) uint16 {
	if !l.ordered || l.each {
		return over
	}
	for i, seq := range b.seqs {
		bit := uint16(1) << i
		if b.out&bit == 0 {
			continue
		}
		if key := l.known[seq].key; seen[key] {
			over &^= bit
		} else {
			seen[key] = true
		}
	}
	return over
}

// Dying returns the messages that have failed as often as they may. They are not handed out any more. The home
// makes dead letters of them, and then calls Buried.
func (l *Line) Dying() []Dying { return l.FirstDying(len(l.dying)) }

// FirstDying returns the first of them, at most so many.
func (l *Line) FirstDying(most int) (all []Dying) {
	for len(l.dying) > 0 && !l.IsDying(l.dying[0]) {
		l.dying = l.dying[1:]
	}
	for _, seq := range l.dying {
		if len(all) == most {
			break
		}
		// A message is listed again whenever it becomes available, as when it is read after a replay.
		if m := l.known[seq]; l.IsDying(seq) && !slices.ContainsFunc(all, func(d Dying) bool { return d.Seq == seq }) {
			all = append(all, Dying{m.seq, m.failures, m.reason})
		}
	}
	return all
}

// IsDying reports whether a message is one of them.
func (l *Line) IsDying(seq uint64) bool {
	m := l.known[seq]
	return m != nil && m.in == nil && l.dies(m)
}

// Dying is a message that is to become a dead letter.
type Dying struct {
	Seq      uint64
	Failures int
	Reason   string
}

// Buried says that a dying message is a dead letter.
func (l *Line) Buried(seq uint64) { l.finishWaiting(seq, DeadLettered) }
