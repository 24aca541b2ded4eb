package coordinator

import (
	"context"

	"dms/mapping/browse/proof"
	"dms/mapping/domain"
	"dms/mapping/filter"
	"dms/mapping/forward"
	"dms/mapping/groupstate"
	"dms/tenancy/storage/jsclient"
)

// route is one revision of a group's filter and target. It is compiled and evaluated without Coordinator.mu.
type route struct {
	*forward.Route
	revision  uint32
	filterSum uint64
	topic     map[string]string // the Queue.SQS of the queue at this revision; only targets use it
	group     *servedGroup
	ctx       context.Context // ends with the revision, the group or the coordinator
	cancel    context.CancelFunc
	failures  filterFailures
}

// revision is 0 for a group that has never had a filter or a target.
func (g *servedGroup) revision() uint32 {
	if r := g.route.Load(); r != nil {
		return r.revision
	}
	return 0
}

// setRoute reports whether the revision was newer than the group's. The caller holds Coordinator.mu.
func (g *servedGroup) setRoute(revision uint32, routing domain.Routing, topic map[string]string) bool {
	if revision <= g.revision() {
		return false
	}
	r := &route{revision: revision, filterSum: proof.FilterSum(routing), topic: topic, group: g}
	r.ctx, r.cancel = context.WithCancel(g.coord.base)
	r.Route = forward.NewRoute(r.ctx, routing, forward.RouteConfig{Memory: g.coord.store.Memory, Compile: g.compile, OnFailure: r.recordFailure})
	g.route.Swap(r).stop()
	g.buffer(domain.Live).recordFilter()
	g.applyPolicy(routing.Delivery)
	return true
}

func (g *servedGroup) compile(r domain.Routing) (forward.Selector, error) {
	return forward.Compile(g.ref, g.coord.Queue.Mode, r, g.coord.node.Targets.CompileSubscription)
}

// stop cancels the evaluations of a route, which can be nil, and releases its memory.
func (r *route) stop() {
	if r != nil {
		r.cancel()
	}
}

// filtered is the result of filterRead.
type filtered struct {
	route    *route // nil if the group had none
	rejected map[uint64]bool
}

// filterRead applies a group's filter to the first n messages; the others must be read again. A group with a target queue filters after the
// lease instead, so that a change covers its whole backlog. The caller does not hold Coordinator.mu.
func (buf *readBuffer) filterRead(got []jsclient.Message) (n int, f filtered, err error) {
	r := buf.group.route.Load()
	f.route = r
	if r == nil || !r.Target.IsHTTP() && (r.Filter == "" || r.Target != nil) || buf.kind != domain.Live {
		return len(got), f, nil
	}
	s, err := r.Selector()
	if err == nil {
		n, f.rejected, err = buf.group.coord.manager.slots.FilterPrefix(r.ctx, s, got)
	}
	if err != nil && buf.group.route.Load() != r { // the change has cancelled the evaluation
		return buf.filterRead(got)
	}
	return n, f, err
}

// skipUnconfirmed counts the messages that an unconfirmed subscription has rejected as skipped, because no filter has seen them.
func (buf *readBuffer) skipUnconfirmed(got []jsclient.Message, f filtered) {
	if f.route == nil || !f.route.Target.Unconfirmed() {
		return
	}
	var missed groupstate.SeqRanges
	for _, m := range got {
		if f.rejected[m.Seq] {
			missed.Add(m.Seq, m.Seq)
		}
	}
	buf.FinishAs(missed, groupstate.Skipped)
}

// recordReplacedFilter keeps the counters from crediting the current filter with messages that its predecessor has just decided on.
func (buf *readBuffer) recordReplacedFilter(f filtered) {
	if r := buf.group.route.Load(); buf.kind == domain.Live && r != f.route && (f.route == nil || f.route.filterSum != r.filterSum) {
		buf.RecordFilter(0, false)
		buf.recordFilter()
	}
}

// TestRouting evaluates a group's filter or subscription on one message, and explains the result.
func (n *Node) TestRouting(ctx context.Context, group domain.GroupRef, source domain.Mode, r domain.Routing, m filter.Message) (domain.Verdict, error) {
	s, err := forward.Compile(group, source, r, n.Targets.CompileSubscription)
	if err != nil {
		return domain.Verdict{}, err
	}
	return s.Evaluate(ctx, m, true)
}
