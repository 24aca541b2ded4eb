package deploy

import (
	"cmp"
	"context"
	"log/slog"
	"time"

	"dms/deploy/engine"
	"dms/mapping"
	"dms/mapping/dms"
	"dms/tenancy"
)

const (
	// targetsTopic is answered only by versions that read engine.FormatTargets.
	targetsTopic = "targets"

	deliveryScanEvery = 10 * time.Second
	// deliveryRevisit is when an unchanged stream is checked again: a node may have failed just after it changed a target.
	deliveryRevisit = 5 * time.Minute
	deliveryChecks  = 8 // at the same time
)

func (n *Node) answerTargets(context.Context) (stop, error) {
	return answerNodes(n, targetsTopic, func(context.Context, struct{}) (struct{}, error) { return struct{}{}, nil })
}

// allowTargets shuts out the versions that would ignore filters and targets.
func (n *Node) allowTargets(ctx context.Context) error {
	if err := n.raiseFormat(ctx, engine.FormatTargets, targetsTopic); err != nil {
		return dms.Errorf(dms.Unavailable, "topics, filters and targets are not available yet: %v", err)
	}
	return nil
}

// allowTargetsIn also marks the project, which gives its account room for topics and includes it in the delivery scan.
func (n *Node) allowTargetsIn(ctx context.Context, id tenancy.ProjectID) error {
	if p, err := n.tenants.registry.Project(id); err == nil && p.PubSub {
		return nil
	}
	if err := n.allowTargets(ctx); err != nil {
		return err
	}
	_, err := n.tenants.registry.Change(ctx, id, func(p tenancy.Project) (tenancy.Project, error) {
		p.PubSub = true
		return p, nil
	})
	return err
}

// ledStream is the state of a queue's stream on its leader.
type ledStream struct {
	queue dms.QueueRef
	made  int64
	last  uint64 // 0 if it is empty
}

// scanDeliveries resumes delivery to targets when no client would: after a restart, a restore or a lost notification.
func (n *Node) scanDeliveries(context.Context) (stop, error) {
	var caughtUp map[ledStream]time.Time
	return closing(n.background.every(deliveryScanEvery, func(ctx context.Context) {
		led := n.ledPubSubStreams()
		checked := make([]time.Time, len(led))
		failures := make([]error, len(led))
		forEach(len(led), deliveryChecks, func(i int) {
			if checked[i] = caughtUp[led[i]]; time.Since(checked[i]) < deliveryRevisit {
				return
			}
			var done bool
			if done, failures[i] = n.broker.ResumeDelivery(ctx, led[i].queue, led[i].last); done {
				checked[i] = time.Now()
			}
		})
		if err := cmp.Or(failures...); err != nil && ctx.Err() == nil {
			n.log.LogAttrs(ctx, slog.LevelWarn, "failed to check delivery to target queues; retrying", slog.Any("err", err))
		}
		caughtUp = make(map[ledStream]time.Time, len(led))
		for i, s := range led {
			caughtUp[s] = checked[i]
		}
	})), nil
}

// ledPubSubStreams lists the queue streams that this node leads in projects with tenancy.Project.PubSub.
func (n *Node) ledPubSubStreams() (led []ledStream) {
	projects := make(map[tenancy.ProjectID]bool)
	for _, p := range n.tenants.registry.All() {
		if p.PubSub {
			projects[p.ID] = true
		}
	}
	if len(projects) == 0 {
		return nil
	}
	for _, m := range n.storage.Members() {
		all, _ := m.Replicas() // a server that is restarting leads nothing
		for _, r := range all {
			s := ledStream{queue: dms.QueueRef{Project: tenancy.ProjectID(r.Name), Queue: mapping.QueueOfLog(r.Stream)}, made: r.Made}
			if r.Messages > 0 {
				s.last = r.Last
			}
			if r.Led && s.queue.Queue != "" && projects[s.queue.Project] {
				led = append(led, s)
			}
		}
	}
	return led
}
