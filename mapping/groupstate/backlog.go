package groupstate

// One group key with many waiting messages must not use up the limit on tracked messages, or reading would never reach
// other keys. Only the first messages of such a key are tracked individually. The rest are kept as sequence ranges: the
// key's backlog. Backlogs are not journaled, because rereading the stream rebuilds them.

// MaxBacklog limits how many waiting messages a consumer group may keep in compact form, as sequence ranges per message group
// key. The ranges are not persisted, so a node that takes over the queue must reread all these messages to learn their keys.
const MaxBacklog = 2_000_000

// backlogs holds, for each group key, the sequence ranges of the waiting messages that are not tracked individually.
type backlogs struct {
	byKey    map[uint64]SeqRanges // sequence ranges of waiting messages by group key hash; no entry is empty
	runs     int
	messages uint64
}

// backlogThresholds decides when a message group key starts a backlog. A backlog saves memory: it holds the key's further
// messages as sequence ranges instead of one entry each. It starts only when both thresholds are reached.
type backlogThresholds struct {
	tracked int // threshold for the number of messages in memory, over all keys
	perKey  int // threshold for the number of waiting messages of one key
}

// HasBacklog reports whether any group key has waiting messages that are kept only as sequence ranges.
func (l *State) HasBacklog() bool { return l.backlogs.runs > 0 }

// joinsBacklog reports whether the next message of the given group key goes into the key's backlog (compact sequence ranges)
// instead of getting its own entry. Backlogs leave memory for reading ahead to other keys, so a queue without keys has no
// backlog.
func (l *State) joinsBacklog(key uint64) bool {
	return l.backlogs.byKey[key] != nil || l.keyed && len(l.tracked) >= min(l.thresholds.tracked, l.Capacity()/2) && l.waitingBefore(key, l.read) >= l.thresholds.perKey
}

// waitingBefore returns how many messages with the given message group key have an entry in memory and await delivery. In a FIFO
// group, only those before seq count.
func (l *State) waitingBefore(key, seq uint64) int {
	if k := l.orderedKeys[key]; k != nil {
		return k.waitingBefore(seq)
	}
	if k := l.ring.byKey[key]; k != nil {
		return len(k.seqs)
	}
	return 0
}

// refillFromBacklogs moves waiting messages from backlogs (compact sequence ranges) to individual entries, so that they can
// be delivered. It refills each message group key that has few entries left. batch is the number of messages that the next
// delivery needs.
func (l *State) refillFromBacklogs(batch int) {
	for key, runs := range l.backlogs.byKey {
		// A FIFO group skips the capacity check: a key has only one batch in flight, so it never needs more entries than
		// when its backlog began.
		for len(runs) > 0 && l.waitingBefore(key, runs[0][0]) < max(l.thresholds.perKey, batch) && (l.ordered || len(l.tracked) < MaxKnown && len(l.tracked)-len(l.ahead) < l.Capacity()) {
			seq := runs[0][0]
			l.backlogs.removeOf(key, Run{seq, seq})
			l.makeAvailable(l.track(seq, key))
			runs = l.backlogs.byKey[key]
		}
	}
}

// add adds sequence number seq to the ranges of waiting messages with the given message group key.
func (b *backlogs) add(key, seq uint64) {
	if b.byKey == nil {
		b.byKey = make(map[uint64]SeqRanges)
	}
	runs := b.byKey[key]
	b.runs -= len(runs)
	runs.Add(seq, seq)
	b.byKey[key], b.runs, b.messages = runs, b.runs+len(runs), b.messages+1
}

// remove removes a sequence range from the backlogs of all keys.
func (b *backlogs) remove(r Run) {
	for key := range b.byKey {
		b.removeOf(key, r)
	}
}

func (b *backlogs) removeOf(key uint64, r Run) {
	runs := b.byKey[key]
	b.runs -= len(runs)
	b.messages -= runs.remove(r)
	if b.runs += len(runs); len(runs) == 0 {
		delete(b.byKey, key)
	} else {
		b.byKey[key] = runs
	}
}

// countFrom returns the number of backlog messages with a sequence of at least first.
func (b *backlogs) countFrom(first uint64) (n uint64) {
	for _, runs := range b.byKey {
		n += runs.Count(first)
	}
	return n
}

// upTo returns the backlog ranges of all keys up to sequence last, in no particular order.
func (b *backlogs) upTo(last uint64) (all []Run) {
	for _, runs := range b.byKey {
		for _, r := range runs {
			if r[0] > last {
				break
			}
			all = append(all, Run{r[0], min(r[1], last)})
		}
	}
	return all
}
