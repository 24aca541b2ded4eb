package membership

import (
	"context"
	"slices"
	"time"

	"dms/deploy/engine"
	"dms/monitor/cluster"
	"dms/tenancy/streams"
)

const (
	// balanceEvery is how often a node looks whether it has more replicas than others.
	balanceEvery = 15 * time.Second
	// currentWithin is for how long it looks for a moment at which all replicas are current. Under load some are a little
	// behind at most moments.
	currentWithin = 10 * time.Second
	currentEvery  = 100 * time.Millisecond
)

// balance gives some replicas to others if this node has more than its share and all replicas are current.
// JetStream gives each to the member that has fewest of those without one of the same stream. So only such are
// given away as the emptiest member lacks, and its zone: others would come back.
func (m *Mover) balance(ctx context.Context, member *engine.Member) error {
	m.balanced = time.Now()
	info, err := member.Jsz(nil)
	if err != nil || info.Meta == nil || info.Meta.Size <= engine.Replicas {
		return err // each member has a replica of everything
	}
	emptiest, surplus := "", 0
	members := make(map[string]cluster.Member) // by name
	for end := time.Now().Add(currentWithin); ; {
		s, err := m.o.Tracker.Cluster(ctx)
		if err != nil || s.Up < s.Size {
			return err
		}
		var fullest string
		if fullest, emptiest, surplus = compare(s); surplus == 0 {
			return nil
		}
		m.balanced = time.Time{} // there may be more
		if fullest != m.o.Node {
			return nil // two that move the same stream would have each other's place taken
		}
		if s.CanLose > 0 {
			for _, one := range s.Members() {
				members[one.Name] = one
			}
			break
		}
		if time.Now().After(end) || !streams.Sleep(ctx, currentEvery) {
			return nil
		}
	}
	have, err := member.Replicas()
	if err != nil {
		return err
	}
	have = slices.DeleteFunc(have, func(r engine.Replica) bool {
		return slices.ContainsFunc(r.Others, func(other string) bool { return members[other].Place() == members[emptiest].Place() })
	})
	putBestFirst(have, members[m.o.Node].Used-members[emptiest].Used)
	return m.move(ctx, have, surplus)
}

// putBestFirst begins the list with the largest replicas that a member can give to one that stores so many bytes less, without
// making that the fuller one, and then the smallest. By numbers alone a new member could get all idle streams, and no queue that is used.
func putBestFirst(have []engine.Replica, less int64) {
	for i := range min(len(have), movesAtOnce) {
		cost := func(r engine.Replica) int64 {
			if left := less - 2*int64(r.Bytes); left >= 0 {
				return left
			}
			return max(less, 0) + int64(r.Bytes)
		}
		for k, r := range have[i:] {
			if best := have[i]; cost(r) < cost(best) || cost(r) == cost(best) && best.Led && !r.Led { // who leads need not change
				have[i], have[i+k] = r, best
			}
		}
		less -= 2 * int64(have[i].Bytes)
	}
}

// compare returns a member that has more replicas than another one that may take them, and how many the first is to give away:
// what it has beyond its share, and one at least unless the two have nearly as many. The emptiest members come first.
func compare(s cluster.State) (fullest, emptiest string, surplus int) {
	members := s.Members()
	slices.SortStableFunc(members, func(a, b cluster.Member) int { return a.Groups - b.Groups })
	for _, taker := range members {
		among := sharersOf(taker, members)
		most, share := among[len(among)-1], (groupsOf(among)+len(among)-1)/len(among)
		if most.Groups-taker.Groups > max(1, share/10) {
			return most.Name, taker.Name, max(1, most.Groups-share)
		}
	}
	return "", "", 0
}

// sharersOf returns the members from which one may take replicas, and that one. A zone has one replica of a stream at most. So if it
// has one of nearly each stream, as all of three zones have, its members can only take from each other.
func sharersOf(taker cluster.Member, members []cluster.Member) []cluster.Member {
	var zone []cluster.Member
	places := make(map[string]bool)
	for _, m := range members {
		if places[m.Place()] = true; m.Place() == taker.Place() {
			zone = append(zone, m)
		}
	}
	if taker.Zone != "" && (len(places) <= engine.Replicas || 10*engine.Replicas*groupsOf(zone) >= 9*groupsOf(members)) {
		return zone
	}
	return members
}

func groupsOf(members []cluster.Member) (all int) {
	for _, m := range members {
		all += m.Groups
	}
	return all
}
