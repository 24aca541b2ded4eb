package home

import (
	"errors"
	"strconv"
	"sync"

	"dms/mapping/dms"
	"dms/mapping/filter"
	"dms/mapping/layout"
	"dms/tenancy/streams"
)

// route is one revision of a group's filter and target. It is immutable, and is compiled and evaluated without Home.mu.
type route struct {
	dms.Routing
	revision uint32
	selector func() (selector, error)
}

// selector is a compiled route.
type selector struct {
	filter       *filter.Filter   // nil without one
	subscription dms.Subscription // likewise
	counts       *routeCounts
}

// revision is 0 for a group that has never had a filter or a target.
func (g *servedGroup) revision() uint32 {
	if r := g.route.Load(); r != nil {
		return r.revision
	}
	return 0
}

// setRoute reports whether the revision was newer than the group's. The caller holds h.mu.
func (g *servedGroup) setRoute(revision uint32, r dms.Routing) bool {
	if revision <= g.revision() {
		return false
	}
	g.route.Store(&route{r, revision, sync.OnceValues(func() (selector, error) { return g.h.s.n.compile(g.ref, g.h.Q.Mode, r) })})
	return true
}

// CheckRouting returns the error that a coordinator would get from compiling a filter or subscription.
func (n *Node) CheckRouting(group dms.GroupRef, source dms.Mode, r dms.Routing) error {
	_, err := n.compile(group, source, r)
	return err
}

func (n *Node) compile(group dms.GroupRef, source dms.Mode, r dms.Routing) (s selector, err error) {
	s.counts = &n.routed
	if r.Filter != "" {
		s.filter, err = filter.Compile(dms.Search{Filter: r.Filter})
	}
	if err != nil || !r.Target.IsSubscription() {
		return s, err
	}
	if n.CompileSubscription == nil {
		return s, errors.New("this node does not support subscriptions")
	}
	s.subscription, err = n.CompileSubscription(group, source, r.Target.SNS)
	return s, err
}

// render returns the copy of a message for a queue of the given mode.
func (s selector) render(m streams.Message, kind dms.Kind, target dms.Mode) (dms.Message, error) {
	out := dms.Message{Payload: m.Payload, Trace: layout.TraceOf(m)}
	switch {
	case s.subscription != nil:
		original := dms.Published{ID: layout.IDOf(m), Sequence: m.Seq, Sent: layout.OriginOf(m), Payload: m.Payload}
		if kind == dms.Redriven {
			original.Sequence, _ = strconv.ParseUint(m.Header.Get(layout.HeaderSource), 10, 64) // 0 if unknown
		}
		rendered, err := s.subscription.Render(original, target)
		if err != nil {
			return out, err
		}
		out.Payload, out.GroupKey = rendered.Payload, rendered.GroupKey
	case kind == dms.Redriven:
		out.Labels, out.GroupKey = layout.LabelsOf(m.Payload), layout.GroupKeyOf(m.Payload)
	default:
		if out.Labels = layout.SubjectLabels(m.Subject); layout.GroupKeyHash(m) != 0 {
			out.GroupKey = layout.GroupKeyOf(m.Payload)
		}
	}
	return out, nil
}
