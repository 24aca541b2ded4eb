package line

// A group with an HTTP target paces retries separately from untried messages. Its lines have the limit GiveUpOnly, and keep every message
// that has failed in the retry list.

// hasFailed reports whether a request for the message has failed, with or without counting. It gives the same result after a replay.
func (m *message) hasFailed() bool { return m.failures > 0 || m.notBefore != 0 }

// NextOf is Next for one message, which is a retry if retries is true, and otherwise untried.
func (l *Line) NextOf(now int64, retries bool) []uint64 {
	if retries {
		return l.nextFrom(now, 1, retry)
	}
	return l.nextFrom(now, 1, prompt, fresh)
}

// RetryState reports whether a message that has failed is in flight or scheduled for a retry, and whether it could be leased at the
// latest Tick. A message that waits for redriven messages is not scheduled.
func (l *Line) RetryState(seq uint64) (retrying, due bool) {
	m := l.tracked[seq]
	if m == nil || !m.hasFailed() {
		return false, false
	}
	scheduled := m.list != unlisted && (l.peer == nil || !l.peer.BlocksPeer())
	return m.batch != nil || scheduled, scheduled && m.list == retry && !l.Held(l.now)
}

// RetryNow ends the retry delays of all messages.
func (l *Line) RetryNow(now int64) {
	for _, seq := range l.trackedIn(Run{l.floor + 1, max(l.LastKnown(), l.floor+1)}) {
		if l.tracked[seq].notBefore > now {
			l.Hide(seq, now)
		}
	}
}
