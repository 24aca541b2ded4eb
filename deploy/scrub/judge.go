package scrub

import (
	"fmt"
	"slices"
	"time"
)

// Key names a stream by the public key of its account and its name there.
type Key struct {
	Account string `json:"a"`
	Stream  string `json:"s"`
}

// Replica describes one node's copy of one stream.
type Replica struct {
	Key
	Project  string `json:"p,omitempty"` // name of the account
	Created  int64  `json:"m"`           // when the stream was created, in Unix nanoseconds
	First    uint64 `json:"f"`
	Last     uint64 `json:"l"`
	Messages uint64 `json:"n"`
	Bytes    uint64 `json:"b"`
	// FirstAt is when the first message was stored, in nanoseconds of Unix time; 0 when there is none.
	FirstAt int64 `json:"t,omitempty"`
	Led     bool  `json:"d,omitempty"` // by this node
	// Whole streams lose messages only at their front, so that any gap is corruption.
	Whole bool `json:"-"`
	// Keep is the retention, as far as this node knows; 0 is unlimited.
	Keep time.Duration `json:"-"`
}

// holes returns how many messages are missing between the first and the last.
func (r Replica) holes() uint64 {
	if r.Messages == 0 || r.Last < r.First {
		return 0
	}
	if all := r.Last - r.First + 1; all > r.Messages {
		return all - r.Messages
	}
	return 0
}

// lacksFront reports whether the replica starts after the other's first message, which is not about to expire. slack is clock skew.
func (r Replica) lacksFront(o Replica, now time.Time, slack time.Duration) bool {
	if o.Messages == 0 || r.First <= o.First || o.FirstAt <= 0 {
		return false
	}
	return r.Keep <= 0 || time.Unix(0, o.FirstAt).Add(r.Keep).After(now.Add(slack))
}

// suspicion is a difference that counts only if it lasts.
type suspicion struct {
	what string
	// checks is how often in a row the difference must be seen.
	checks int
	// A lasting difference must stay unchanged for the maximum clock skew: each replica applies message TTLs by its own clock.
	lasting bool
}

// suspect compares a replica with all others. A replica that is only behind is not suspect. slack is the clock skew.
func suspect(own Replica, others []Replica, now time.Time, slack time.Duration) (suspicion, bool) {
	if slices.ContainsFunc(others, func(o Replica) bool { return o.Created != own.Created }) {
		return suspicion{}, false // the name has been given to a new stream
	}
	if own.Whole && own.holes() > 0 {
		if slices.ContainsFunc(others, func(o Replica) bool { return o.holes() > 0 }) {
			return suspicion{}, false
		}
		return suspicion{what: fmt.Sprintf("the replica lacks %d messages that the other replicas have", own.holes()), checks: 2}, true
	}
	// A purge reaches one replica before the others, but not for long.
	if own.Whole && !slices.ContainsFunc(others, func(o Replica) bool { return !own.lacksFront(o, now, slack) }) {
		return suspicion{what: fmt.Sprintf("the replica lacks the messages before %d, which the other replicas have", own.First), checks: 4}, true
	}
	// Replicas remove expired messages at different times, and a deleted message leaves the last
	// sequence as it is. So replicas are compared only at the same sequences, and several times.
	a := others[0]
	for _, o := range others[1:] {
		if o.First != a.First || o.Last != a.Last || o.Messages != a.Messages || o.Bytes != a.Bytes && own.Whole {
			return suspicion{}, false
		}
	}
	same := own.Messages == a.Messages && (own.Bytes == a.Bytes || !own.Whole)
	if own.First != a.First || own.Last != a.Last || same {
		return suspicion{}, false
	}
	return suspicion{what: fmt.Sprintf("at sequence %d the replica holds %d messages in %d bytes, the other replicas %d in %d",
		own.Last, own.Messages, own.Bytes, a.Messages, a.Bytes), checks: 3, lasting: !own.Whole}, true
}

// differ describes the first range that differs from both others, or returns "". It skips ranges still being written or expiring.
func differ(own []Sum, others [][]Sum) string {
	theirs := make([]map[uint64]Sum, len(others))
	for i, all := range others {
		theirs[i] = make(map[uint64]Sum, len(all))
		for _, s := range all {
			theirs[i][s.index()] = s
		}
	}
	for _, s := range own {
		a, known := theirs[0][s.index()]
		if !known || a.Bad != "" {
			continue
		}
		agree := true
		for _, m := range theirs[1:] {
			b, ok := m[s.index()]
			agree = agree && ok && b.Bad == "" && (s.Bad != "" || b == a)
		}
		switch {
		case !agree:
		case s.Bad != "":
			return s.Bad
		case s.From == a.From && s.To == a.To && s.Sum != a.Sum:
			return fmt.Sprintf("messages %d to %d differ from the other replicas", s.From, s.To)
		}
	}
	return ""
}
