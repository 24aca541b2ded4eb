package deploy

import (
	"context"

	"dms/facade"
	"dms/mapping"
	"dms/tenancy/accounts"
)

// connectNodes makes the connection for messages between nodes, if there are others.
func (n *Node) connectNodes(ctx context.Context) (stop, error) {
	if n.apiNodes == 1 {
		return nil, nil
	}
	err := retry(ctx, n.log, "connect to the other nodes", func(ctx context.Context) (err error) {
		n.between, err = n.tenants.accounts.Connect(ctx, accounts.Control)
		return err
	})
	if err != nil {
		return nil, err
	}
	return closing(n.between.Close), nil
}

// startBroker makes the broker, which keeps queues, groups and messages in streams.
func (n *Node) startBroker(context.Context) (stop, error) {
	sealing, err := n.keys.Sealing("handle")
	if err != nil {
		return nil, err
	}
	targetKeys, err := n.keys.Sealing("targets")
	if err != nil {
		return nil, err
	}
	if n.pusher, err = n.newPusher(); err != nil {
		return nil, err
	}
	n.broker, err = mapping.New(mapping.Options{
		Pusher: n.pusher, TargetKeys: targetKeys,
		Tenants: &n.tenants, SealingKeys: sealing, Nodes: n.apiNodes, Damaged: n.repair.Suspect, Unreadable: n.unreadable,
		Fronts: firstMessages(n.control, n.apiNodes), Held: n.quotaUsage(), Fullest: mostUsed(n.control, n.apiNodes),
		HasSpace:   n.hasSpace,
		Attendance: consumersElsewhere(n.control, n.apiNodes), Later: !n.homes, Between: n.between, Full: n.full, Log: n.log,
		CompileSubscription: facade.CompileSubscription, CompileEndpoint: facade.NewEndpointCompiler(n.snsKeys, n.config.API.PublicURL),
		Node: n.config.Node, Rest: n.askRest, Crowded: n.crowded, Overloaded: n.overloaded, MadeAsleep: n.madeAsleep, AllowCopies: n.allowCopiesIn,
		AllowTargets: n.allowTargetsIn, AllowDelivery: n.allowDeliveryIn, BatchIDs: n.usesBatchIDs,
		MemoryPressure: n.slowsAllTargets, Memory: n.ledger,
	})
	if err != nil {
		return nil, err
	}
	for _, s := range n.storage.Supervisors() {
		s.BeforeWork(n.broker.WriteThrough)
	}
	return func(ctx context.Context) error {
		defer n.pusher.Close()
		return n.broker.Close(ctx)
	}, nil
}
