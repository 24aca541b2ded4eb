package cluster

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// FailureDomain is the same for members of which only one may have a replica of a queue: those of a zone.
func (m Member) FailureDomain() string {
	if m.Zone != "" {
		return "zone " + m.Zone
	}
	return "member " + m.Name
}

// Members lists the members of all nodes that have reported.
func (s State) Members() (all []Member) {
	for _, n := range s.Nodes {
		all = append(all, n.Members...)
	}
	return all
}

// adviseOnZones warns if a zone has more than a third of the members, since it gets a third of the replicas at most.
func (s State) adviseOnZones() string {
	sizes, all := make(map[string]int), 0
	for _, m := range s.Members() {
		if m.Zone == "" {
			return ""
		}
		if !m.Leaving {
			sizes[m.Zone]++
			all++
		}
	}
	if len(s.Silent) > 0 || all == 0 || replicasOfQueue*slices.Max(slices.Collect(maps.Values(sizes))) <= all {
		return ""
	}
	var each []string
	for _, zone := range slices.Sorted(maps.Keys(sizes)) {
		each = append(each, fmt.Sprintf("%s has %d", zone, sizes[zone]))
	}
	return fmt.Sprintf("the zones have unequal numbers of nodes (%s); add nodes to the smallest zones, which limit capacity", strings.Join(each, ", "))
}

// mayDoWithout returns why these others cannot store a member's data, or nil.
func mayDoWithout(name string, others []Member) error {
	places := make(map[string]bool)
	for _, m := range others {
		places[m.FailureDomain()] = true
	}
	switch {
	case len(others) < replicasOfQueue:
		return fmt.Errorf("%w: without %s too few nodes are healthy (%d, and %d are required): start its replacement first", ErrNotNow, name, len(others), replicasOfQueue)
	case len(places) < replicasOfQueue:
		return fmt.Errorf("%w: without %s the healthy nodes span too few zones (%d, and %d are required): start a node in its zone first", ErrNotNow, name, len(places), replicasOfQueue)
	}
	return nil
}
