package chaos

import (
	"context"
	"slices"
	"time"
)

// zoned puts the nodes into zones, one after the other.
var zoned bool

const (
	zoneCount = 3
	// A zone stays down for longer than its queues may wait.
	zoneDownLeast, zoneDownMost = 10 * time.Second, 15 * time.Second
)

func zoneOf(node int) string { return string(rune('a' + node%zoneCount)) }

// victimOf is the node whose files are damaged in a run, and that leaves the cluster. The only one of a zone could not leave.
func victimOf(seed uint64) int {
	among := size
	if zoned && size > zoneCount {
		among = min(size-zoneCount, zoneCount)
	}
	return int(seed % uint64(among))
}

// cutZone takes the power from all nodes of a zone. Each queue has two replicas in the others.
func cutZone(ctx context.Context, f *field) error {
	zone := zoneOf(f.leader().index)
	nodes := slices.DeleteFunc(slices.Clone(f.cluster.nodes), func(n *node) bool { return zoneOf(n.index) != zone })
	f.note("zone %s has %d of the nodes", zone, len(nodes))
	if err := f.cluster.cutPower(nodes...); err != nil {
		return err
	}
	f.hold(ctx, zoneDownLeast, zoneDownMost)
	return f.served(ctx, nodes...)
}
