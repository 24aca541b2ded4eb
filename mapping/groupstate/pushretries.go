package groupstate

// A consumer group that pushes to an HTTP endpoint limits the rate of retries separately from that of first attempts. Its
// States use GiveUpOnly as their attempt limit, and put every failed message in the retry list.

// hasFailed reports whether an attempt to deliver the message has failed, even one that only set a retry time and did not
// raise the failure count. It uses only persisted fields, so the result survives a reload of the state.
func (m *message) hasFailed() bool { return m.failures > 0 || m.notBefore != 0 }

// NextOf returns the sequence number of at most one message to deliver at now (Unix milliseconds). If retries is true, it
// picks a message that has failed before. Otherwise it picks a message that has never failed. The result is empty if no such
// message is ready.
func (l *State) NextOf(now int64, retries bool) []uint64 {
	if retries {
		return l.nextFrom(now, 1, retry)
	}
	return l.nextFrom(now, 1, prompt, fresh)
}

// RetryState describes the retry of message seq. retrying means that the message has failed before, and is in flight or
// scheduled for another attempt. due means that it was ready for delivery at the latest Tick. A message that is blocked
// behind redriven dead letters does not count as scheduled.
func (l *State) RetryState(seq uint64) (retrying, due bool) {
	m := l.tracked[seq]
	if m == nil || !m.hasFailed() {
		return false, false
	}
	scheduled := m.list != unlisted && (l.peer == nil || !l.peer.BlocksPeer())
	return m.batch != nil || scheduled, scheduled && m.list == retry && !l.Held(l.now)
}

// RetryNow ends the retry delays of all messages at now, in Unix milliseconds.
func (l *State) RetryNow(now int64) {
	for _, seq := range l.trackedIn(Run{l.floor + 1, max(l.LastKnown(), l.floor+1)}) {
		if l.tracked[seq].notBefore > now {
			l.Hide(seq, now)
		}
	}
}

// NewestUntried returns the highest sequence among the deliverable messages that have been read and never delivered, or 0 if there is
// none. It takes time in proportion to the number of messages in memory.
func (l *State) NewestUntried() (newest uint64) {
	for seq, m := range l.tracked {
		if m.list == fresh {
			newest = max(newest, seq)
		}
	}
	return newest
}
