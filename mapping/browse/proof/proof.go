// Package proof deduces the outcome of one stored message from its consumer group's counts, dead letters and filter. It
// reports an outcome only if the evidence excludes every other one.
package proof

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"

	"dms/mapping/domain"
	"dms/mapping/groupstate"
)

// FilterSum identifies the settings that decide which messages a group gets. It is never 0, and exact as a JSON number.
func FilterSum(r domain.Routing) uint64 {
	var attributes map[string]string
	if r.Target != nil {
		attributes = r.Target.SNS
	}
	sum := sha256.Sum256(fmt.Appendf(nil, "%q %q %q %t", r.Filter, attributes["FilterPolicy"], attributes["FilterPolicyScope"], r.Target.Unconfirmed()))
	return binary.BigEndian.Uint64(sum[:])>>16 | 1
}

// A Case is the evidence about a message that is still readable, and that its group has settled.
type Case struct {
	Seq      uint64
	Counters groupstate.Counters
	Moved    bool // the group's position has been reset
	// Origin is the sequence at which the group's counts begin, or 0 if that is unknown.
	Origin uint64
	// Settled is the number of sequences that the group has settled, including those before Origin.
	Settled uint64
	// Consumed means that the queue has removed the message, possibly before the group could read it.
	Consumed bool

	Routing       domain.Routing
	NeverSet      bool                 // the group has never had a filter or a target
	Selects       func() (bool, error) // whether Routing selects the message
	HasAllLetters func() (bool, error) // whether the group still stores every dead letter that it has counted
}

// Outcome returns groupstate.Unknown unless the evidence proves an outcome. It calls the functions only if their results matter.
func (c Case) Outcome() (groupstate.Outcome, error) {
	switch {
	case c.Consumed && !c.countsEverySequence():
		return groupstate.Unknown, nil
	case c.inSkippedPrefix():
		return groupstate.Skipped, nil
	}
	possible := c.possible()
	if len(possible) > 1 && possible[groupstate.Filtered] && c.Seq > c.Counters.Counted {
		if err := c.applyFilter(possible); err != nil {
			return groupstate.Unknown, err
		}
	}
	if len(possible) == 2 && possible[groupstate.DeadLettered] && !c.Moved {
		complete, err := c.HasAllLetters()
		if err != nil || !complete {
			return groupstate.Unknown, err
		}
		delete(possible, groupstate.DeadLettered)
	}
	for o := range possible {
		if len(possible) == 1 {
			return o, nil
		}
	}
	return groupstate.Unknown, nil
}

// countsEverySequence reports whether the group has passed no message without counting it.
func (c Case) countsEverySequence() bool {
	var counted uint64
	for _, n := range c.Counters.Total {
		counted += n
	}
	return !c.Moved && c.Settled == counted+max(c.Origin, 1)-1
}

// inSkippedPrefix reports whether the group has skipped all messages from its origin through this one, as a pending subscription does.
func (c Case) inSkippedPrefix() bool {
	last := c.Counters.Highest[groupstate.Skipped]
	return !c.Moved && 0 < c.Origin && c.Origin <= c.Seq && c.Seq <= last && c.Counters.Total[groupstate.Skipped] == last-c.Origin+1
}

// possible returns the outcomes that the counts allow. A message that is still readable has not expired.
func (c Case) possible() map[groupstate.Outcome]bool {
	all, counts := make(map[groupstate.Outcome]bool), c.Counters.SinceSeek()
	if c.Seq <= c.Counters.Counted { // it is older than the latest seek
		if counts = c.Counters.Total; c.Origin == 0 || c.Seq < c.Origin {
			all[groupstate.Skipped] = true
		}
	}
	for o, n := range counts {
		if highest := c.Counters.Highest[o]; n > 0 && groupstate.Outcome(o) != groupstate.Expired && (highest == 0 || c.Seq <= highest) {
			all[groupstate.Outcome(o)] = true
		}
	}
	return all
}

// applyFilter removes the outcomes that the group's filter excludes, if that filter has decided on the message.
func (c Case) applyFilter(possible map[groupstate.Outcome]bool) (err error) {
	selects := true
	if !c.NeverSet {
		if c.Counters.FilterSum != FilterSum(c.Routing) || c.Seq <= c.Counters.FilterAfter {
			return nil
		}
		if selects, err = c.Selects(); err != nil {
			return err
		}
	}
	if selects {
		delete(possible, groupstate.Filtered)
		return nil
	}
	// A manager can still have skipped or dead-lettered it before the group read it.
	delete(possible, groupstate.Acknowledged)
	delete(possible, groupstate.Discarded)
	return nil
}

// Name translates an outcome of package groupstate.
func Name(o groupstate.Outcome) domain.Outcome { return names[o] }

var names = [len(groupstate.Counts{})]domain.Outcome{
	groupstate.Unknown: domain.OutcomeUnknown, groupstate.Acknowledged: domain.OutcomeAcknowledged, groupstate.DeadLettered: domain.OutcomeDeadLettered,
	groupstate.Filtered: domain.OutcomeFiltered, groupstate.Discarded: domain.OutcomeDiscarded, groupstate.Skipped: domain.OutcomeSkipped, groupstate.Expired: domain.OutcomeExpired,
}
