package policy

// Freshness says how current the policy of a decision must be.
type Freshness int

const (
	// Notified includes every change of which the node was notified. It needs no I/O while there is none.
	Notified Freshness = iota
	// LastKnown is Notified, but accepts the previous policy while the changed one cannot be read.
	LastKnown
	// Confirmed was recently compared with the stored policy. A denial needs that, because a notification can be lost.
	Confirmed
)

// ForOwner returns the freshness that suffices to allow an action to a caller of the owner's project. A send reveals nothing, so it
// continues while the policy cannot be read. Requests of other projects always need Notified.
func ForOwner(a Action) Freshness {
	if a.Queue == Send.Queue || a.Topic == Send.Topic {
		return LastKnown
	}
	return Notified
}
