package deploy

import (
	"context"
	"fmt"

	"dms/deploy/engine"
	"dms/deploy/internal/noderpc"
	"dms/tenancy"
)

// copiesTopic is answered only by versions that read engine.FormatAside.
const copiesTopic = "copies"

func (n *Node) answerCopies(context.Context) (stop, error) {
	return answerNodes(n, copiesTopic, func(context.Context, struct{}) (struct{}, error) { return struct{}{}, nil })
}

// allowCopies raises the data format to engine.FormatAside, after which older versions refuse to start. They would take a
// copied message for expired, so it fails unless every node confirms that it has been upgraded.
func (n *Node) allowCopies(ctx context.Context) error {
	return n.raiseFormat(ctx, engine.FormatAside, copiesTopic)
}

// raiseFormat raises the data format if all nodes respond on a topic that came with it.
func (n *Node) raiseFormat(ctx context.Context, to int, topic string) error {
	format, err := n.control.Format(ctx)
	if err != nil || format >= to {
		return err
	}
	upgraded, err := noderpc.Ask[struct{}](ctx, n.control, n.apiNodes, topic, struct{}{})
	if err != nil {
		return err
	}
	if len(upgraded) < n.apiNodes {
		return fmt.Errorf("only %d of %d nodes support data format %d; upgrade and start all nodes", len(upgraded), n.apiNodes, to)
	}
	return n.control.RaiseFormat(ctx, to)
}

// allowCopiesIn also provisions the project's account again: older versions gave it no room for the stream of copies.
func (n *Node) allowCopiesIn(ctx context.Context, id tenancy.ProjectID) error {
	if err := n.allowCopies(ctx); err != nil {
		return err
	}
	_, err := n.tenants.registry.Change(ctx, id, func(p tenancy.Project) (tenancy.Project, error) { return p, nil })
	return err
}
