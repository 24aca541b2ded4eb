package membership

import (
	"context"
	"slices"
	"time"

	"dms/deploy/engine"
	"dms/monitor/cluster"
	"dms/tenancy/base/tick"
)

const (
	// balanceEvery is how often a node checks whether it has more than its share of replicas.
	balanceEvery = 15 * time.Second
	// currentTimeout is how long rebalancing waits for all replicas to be current. Under load, some usually lag a little.
	currentTimeout = 10 * time.Second
	currentEvery   = 100 * time.Millisecond
)

// balance moves replicas away if this node has more than its share and all replicas are current. JetStream places each on the emptiest
// member that lacks the stream. So only streams that the emptiest member and its zone lack are moved; others would move back.
func (m *Mover) balance(ctx context.Context, member *engine.Server) error {
	m.balanced = time.Now()
	info, err := member.Jsz(nil)
	if err != nil || info.Meta == nil || info.Meta.Size <= engine.Replicas {
		return err // each member has a replica of everything
	}
	emptiest, surplus := "", 0
	members := make(map[string]cluster.Member) // by name
	for end := time.Now().Add(currentTimeout); ; {
		s, err := m.o.Tracker.Cluster(ctx)
		if err != nil || s.Up < s.Size {
			return err
		}
		var fullest string
		if fullest, emptiest, surplus = compare(s); surplus == 0 {
			return nil
		}
		m.balanced = time.Time{} // check again at the next step
		if fullest != m.o.Node {
			return nil // concurrent moves of one stream would undo each other
		}
		if s.CanLose > 0 {
			for _, one := range s.Members() {
				members[one.Name] = one
			}
			break
		}
		if time.Now().After(end) || !tick.Sleep(ctx, currentEvery) {
			return nil
		}
	}
	have, err := member.Replicas()
	if err != nil {
		return err
	}
	have = slices.DeleteFunc(have, func(r engine.Replica) bool {
		return slices.ContainsFunc(r.Others, func(other string) bool { return members[other].FailureDomain() == members[emptiest].FailureDomain() })
	})
	putBestFirst(have, members[m.o.Node].Used-members[emptiest].Used)
	return m.move(ctx, have, surplus)
}

// putBestFirst orders replicas for a move to a member that stores gap fewer bytes. It prefers the largest that do not make the
// destination the fuller member, and then the smallest. By counts alone, a new member could get only idle streams.
func putBestFirst(have []engine.Replica, gap int64) {
	for i := range min(len(have), movesAtOnce) {
		cost := func(r engine.Replica) int64 {
			if left := gap - 2*int64(r.Bytes); left >= 0 {
				return left
			}
			return max(gap, 0) + int64(r.Bytes)
		}
		for k, r := range have[i:] {
			if best := have[i]; cost(r) < cost(best) || cost(r) == cost(best) && best.Led && !r.Led { // moving a follower avoids an election
				have[i], have[i+k] = r, best
			}
		}
		gap -= 2 * int64(have[i].Bytes)
	}
}

// compare picks the source and destination of a rebalancing, starting with the emptiest destination. surplus is how many replicas
// the source has above its share, at least 1, or 0 if the members are nearly balanced.
func compare(s cluster.State) (fullest, emptiest string, surplus int) {
	members := s.Members()
	slices.SortStableFunc(members, func(a, b cluster.Member) int { return a.Groups - b.Groups })
	for _, taker := range members {
		among := sharersOf(taker, members)
		limit, share := among[len(among)-1], (groupsOf(among)+len(among)-1)/len(among)
		if limit.Groups-taker.Groups > max(1, share/10) {
			return limit.Name, taker.Name, max(1, limit.Groups-share)
		}
	}
	return "", "", 0
}

// sharersOf returns taker and the members that it may take replicas from. A zone holds at most one replica of a stream. If it
// already has nearly every stream, as each of three zones does, its members can only take from each other.
func sharersOf(taker cluster.Member, members []cluster.Member) []cluster.Member {
	var zone []cluster.Member
	places := make(map[string]bool)
	for _, m := range members {
		if places[m.FailureDomain()] = true; m.FailureDomain() == taker.FailureDomain() {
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
