package deploy

import (
	"context"
	"errors"
	"time"

	"dms/deploy/engine"
	"dms/deploy/internal/noderpc"
	"dms/mapping"
	"dms/mapping/control"
	"dms/mapping/dms"
	"dms/tenancy"
)

const (
	liveTopic = "live"
	// liveWithin is how long the stream of events waits for the nodes. While a node is down every
	// read takes this long, so it is shorter than the time between two reads.
	liveWithin = 700 * time.Millisecond
)

// liveFigures returns the figures of a project's queues as they are now.
type liveFigures struct {
	store  *control.Store
	broker *mapping.Broker
	nodes  int
}

// Figures implements facade.Figures. Like the node that watches, it asks all nodes, but for one
// project and without the traffic.
func (o *liveFigures) Figures(ctx context.Context, project tenancy.ProjectID) ([]dms.QueueFigures, error) {
	found, err := o.store.AskAbout(ctx, liveTopic, string(project), o.nodes, liveWithin)
	if err == nil && len(found) == 0 {
		err = errors.New("no node responded")
	}
	if err != nil {
		return nil, err
	}
	parts, err := noderpc.DecodeParts[figuresPart](found...)
	if err != nil {
		return nil, err
	}
	var streams []mapping.LogFigures
	for _, p := range parts {
		streams = append(streams, p.Logs...)
	}
	if len(streams) == 0 {
		return nil, nil // nothing is stored, and there is nothing to connect to for it
	}
	return o.broker.Figures(ctx, project, streams)
}

// tellLiveFigures tells all nodes what the members of this one store for a project.
func (n *Node) tellLiveFigures(context.Context) (stop, error) {
	end, err := n.control.ServeAbout(liveTopic, n.config.Node, func(_ context.Context, project string) ([][]byte, error) {
		own, err := figuresOf(n.storage.Members(), tenancy.ProjectID(project))
		if err != nil {
			return nil, err
		}
		return encodeFigures("", n.broker.TellGroups(own), nil)
	}, func(err error) {
		n.log.Debug("failed to report queue statistics", "err", err)
	})
	if err != nil {
		return nil, err
	}
	return closing(end), nil
}

func figuresOf(members []*engine.Member, project tenancy.ProjectID) (own []mapping.LogFigures, err error) {
	for _, m := range members {
		found, err := readMember(m, nil)
		if err != nil {
			return nil, err
		}
		for _, l := range found {
			if l.Project == project {
				own = append(own, l)
			}
		}
	}
	return own, nil
}
