package stats

import (
	"context"
	"maps"
	"slices"
	"time"

	"dms/tenancy"
	"dms/tenancy/base/ratelimit"
	"dms/tenancy/storage/noderpc"
)

// DivideEvery is how often a node adjusts its shares of the rate quotas.
const DivideEvery = 500 * time.Millisecond

var (
	// demandTopic asks what the projects with a rate quota ask of a node.
	demandTopic = noderpc.Topic[struct{}, map[tenancy.ProjectID]ratelimit.Demand]{Name: "demand", Timeout: DivideEvery}
	// trafficTopic asks for a node's traffic of one project or, with "", of all.
	trafficTopic = noderpc.Topic[noderpc.Raw, map[tenancy.ProjectID]ratelimit.Traffic]{Name: "traffic", Timeout: 500 * time.Millisecond}
)

// ServeDemand responds to DivideQuotas on the other nodes.
func (c *Queues) ServeDemand() (stop func(), err error) {
	return demandTopic.ServeParts(c.Nodes, func(struct{}) ([]map[tenancy.ProjectID]ratelimit.Demand, error) {
		return splitByProject(c.Quotas.Demands(time.Now())), nil
	})
}

// DivideQuotas adjusts this node's shares of the rate quotas. It sends no request unless a project with such a quota is active here.
func (c *Queues) DivideQuotas(ctx context.Context) {
	if len(c.Quotas.Demands(time.Now())) == 0 {
		return
	}
	r, _ := demandTopic.Call(ctx, c.Nodes, struct{}{}) // a node that does not respond counts as idle
	delete(r.ByNode, c.Nodes.Name)
	c.Quotas.Divide(slices.Concat(slices.Collect(maps.Values(r.ByNode))...), time.Now())
}

// ServeTraffic responds to ProjectTraffic on all nodes.
func (c *Queues) ServeTraffic() (stop func(), err error) {
	return trafficTopic.ServeParts(c.Nodes, func(only noderpc.Raw) ([]map[tenancy.ProjectID]ratelimit.Traffic, error) {
		return splitByProject(c.Quotas.Traffic(tenancy.ProjectID(only), time.Now())), nil
	})
}

// ProjectTraffic implements ports.Stats.
func (c *Queues) ProjectTraffic(ctx context.Context, only tenancy.ProjectID) (map[tenancy.ProjectID]ratelimit.Traffic, error) {
	r, err := trafficTopic.Call(ctx, c.Nodes, noderpc.Raw(only))
	sums := make(map[tenancy.ProjectID]ratelimit.Traffic)
	for _, part := range r.All {
		for id, t := range part {
			sums[id] = sums[id].Plus(t)
		}
	}
	return sums, err
}

// splitByProject cuts a response into parts. There is always at least one.
func splitByProject[T any](all map[tenancy.ProjectID]T) []map[tenancy.ProjectID]T {
	const perPart = 1000
	parts := []map[tenancy.ProjectID]T{{}}
	for id, v := range all {
		if len(parts[len(parts)-1]) == perPart {
			parts = append(parts, map[tenancy.ProjectID]T{})
		}
		parts[len(parts)-1][id] = v
	}
	return parts
}
