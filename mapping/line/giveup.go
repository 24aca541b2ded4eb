package line

// GiveUpOnly is the limit of a line whose messages become dead letters only through GiveUp.
const GiveUpOnly = 1 << 30

// GiveUp is Fail for the last time: the message is dying, however few failures it has. The line's limit must be GiveUpOnly.
func (l *Line) GiveUp(id, seq uint64, reason string) {
	if l.Fate(id, seq) != Held {
		return
	}
	l.Fail(id, seq, 0, reason)
	if m := l.known[seq]; m != nil { // otherwise it was purged
		o := m.state()
		o.Exempt = -GiveUpOnly
		l.do(o)
	}
}
