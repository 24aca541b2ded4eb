package groupstate

// One group key with many waiting messages must not use up the limit on tracked messages, or reading would never reach
// other keys. Only the first messages of such a key are tracked individually. The rest are kept as sequence ranges: the
// key's backlog. Backlogs are not journaled, because rereading the stream rebuilds them.

// MaxBacklog limits how many waiting messages a group may keep in compact form, as sequence ranges per group key. The ranges
// are not journaled, so a new coordinator must reread all these messages to learn their keys.
const MaxBacklog = 2_000_000

// backlogs holds, for each group key, the sequence ranges of the waiting messages that are not tracked individually.
type backlogs struct {
	byKey    map[uint64]SeqRanges // sequence ranges of waiting messages by group key hash; no entry is empty
	runs     int
	messages uint64
}

// backlogThresholds decides when a group key starts a backlog. A backlog saves memory: it holds the key's further messages as
// sequence ranges instead of one entry each. It starts only when both thresholds are reached.
type backlogThresholds struct {
	tracked int // threshold for the number of messages in memory, over all keys
	perKey  int // threshold for the number of waiting messages of one key
}

// HasBacklog reports whether any group key has waiting messages that are kept only as sequence ranges.
func (s *State) HasBacklog() bool { return s.backlogs.runs > 0 }

// joinsBacklog reports whether the key's next message goes into its backlog instead of getting its own entry. Backlogs leave
// memory for reading ahead to other keys, so a queue without keys has none.
func (s *State) joinsBacklog(key uint64) bool {
	return s.backlogs.byKey[key] != nil || s.keyed && len(s.tracked) >= min(s.thresholds.tracked, s.Capacity()/2) && s.waitingBefore(key, s.read) >= s.thresholds.perKey
}

// waitingBefore counts the key's tracked messages that await delivery. In a FIFO group, only those before seq count.
func (s *State) waitingBefore(key, seq uint64) int {
	if k := s.orderedKeys[key]; k != nil {
		return k.waitingBefore(seq)
	}
	if k := s.ring.byKey[key]; k != nil {
		return len(k.seqs)
	}
	return 0
}

// refillFromBacklogs moves waiting messages from backlogs to individual entries, so that they can be delivered. It refills each
// key that has few entries left. batch is the number of messages that the next delivery needs.
func (s *State) refillFromBacklogs(batch int) {
	for key, runs := range s.backlogs.byKey {
		// A FIFO key needs no capacity check: with one batch in flight, it never needs more entries than when its backlog began.
		for len(runs) > 0 && s.waitingBefore(key, runs[0][0]) < max(s.thresholds.perKey, batch) && (s.ordered || len(s.tracked) < MaxKnown && len(s.tracked)-len(s.ahead) < s.Capacity()) {
			seq := runs[0][0]
			s.backlogs.removeOf(key, Run{seq, seq})
			s.makeAvailable(s.track(seq, key))
			runs = s.backlogs.byKey[key]
		}
	}
}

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
