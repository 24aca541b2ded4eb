package schema

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"dms/mapping/domain"
	"dms/tenancy"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/stored"

	"github.com/nats-io/nats.go/jetstream"
)

// HeaderForwarded marks a message that a group has forwarded to another queue. It is not forwarded again, which prevents loops.
const HeaderForwarded = "Dms-Forwarded"

// Target is the stored form of domain.GroupTarget: the queue or HTTP endpoint to which a consumer group pushes its messages.
type Target struct {
	Queue      Destination       `json:"queue"`
	DeadLetter Destination       `json:"dead_letter,omitzero"`
	Subscriber string            `json:"subscriber,omitempty"`
	Paused     bool              `json:"paused,omitempty"` // for 0.7.0; see Group.Routing
	SNS        map[string]string `json:"sns,omitempty"`
	HTTP       *HTTPTarget       `json:"http,omitempty"`

	stored.UnknownFields
}

// Destination is the stored form of domain.Destination.
type Destination struct {
	ID      domain.QueueID    `json:"id,omitempty"`
	Name    string            `json:"name,omitempty"`
	ByName  bool              `json:"by_name,omitempty"`
	Project tenancy.ProjectID `json:"project,omitempty"`

	stored.UnknownFields
}

func (d Destination) get() domain.Destination {
	return domain.Destination{ID: d.ID, Name: d.Name, ByName: d.ByName, Project: d.Project}
}

func (d *Destination) set(to domain.Destination) {
	d.ID, d.Name, d.ByName, d.Project = to.ID, to.Name, to.ByName, to.Project
}

// Routing returns a deep copy of the group's filter, target and delivery policy.
//
// Releases up to 0.7.0 stored a pause and a concurrency in the target. Both become part of the policy here, and SetRouting stores
// them there. A target in another project is always stored as paused: a cluster can be rolled back through 0.8.0 to 0.7.0, which
// would find no such queue and discard the messages.
func (g *Group) Routing() domain.Routing {
	r := domain.Routing{Filter: g.Filter, Delivery: g.Delivery.policy()}
	if t := g.Target; t != nil {
		r.Target = &domain.GroupTarget{Queue: t.Queue.get(), DeadLetter: t.DeadLetter.get(), SNS: maps.Clone(t.SNS), HTTP: t.HTTP.get(), Subscriber: t.Subscriber}
		r.Delivery.Paused = r.Delivery.Paused || t.Paused && t.Queue.Project == ""
		if t.HTTP != nil && t.HTTP.Concurrency > 0 {
			r.Delivery.MaxInFlight = min(t.HTTP.Concurrency, cmp.Or(r.Delivery.MaxInFlight, t.HTTP.Concurrency))
		}
	}
	return r
}

// SetRouting stores r, and increments g.Revision. If r.Target is nil, the group keeps its target.
func (g *Group) SetRouting(r domain.Routing) {
	old := g.Routing()
	if !r.Delivery.Paused {
		g.PausedAt = 0
	} else if !old.Delivery.Paused {
		g.PausedAt = time.Now().UnixMilli()
	}
	g.Filter, g.Delivery = r.Filter, g.Delivery.with(r.Delivery)
	g.Revision++
	if r.Target = cmp.Or(r.Target, old.Target); r.Target == nil {
		return
	}
	var t Target
	if g.Target != nil {
		t = *g.Target
	}
	t.Queue.set(r.Target.Queue)
	t.DeadLetter.set(r.Target.DeadLetter)
	t.Paused, t.SNS, t.Subscriber = t.Queue.Project != "", maps.Clone(r.Target.SNS), r.Target.Subscriber
	t.HTTP = t.HTTP.with(r.Target.HTTP)
	g.Target = &t
}

// HasTargets reports whether any group has a target.
func (r *Record) HasTargets() bool { return countTargets(r.Groups) > 0 }

// Forwards reports whether any consumer group of the queue has a target that may forward copies of messages to a queue.
func (r *Record) Forwards() bool {
	return slices.ContainsFunc(r.Groups, func(g Group) bool { return g.Routing().Target.Forwards() })
}

// DeliversToOtherProjects reports whether any group has a target in another project.
func (r *Record) DeliversToOtherProjects() bool {
	return slices.ContainsFunc(r.Groups, func(g Group) bool { return g.Target != nil && g.Target.Queue.Project != "" })
}

// HasRouting reports whether any group has a filter, a target or a delivery policy.
func (r *Record) HasRouting() bool {
	return slices.ContainsFunc(r.Groups, func(g Group) bool { return g.Filter != "" || g.Target != nil || g.Delivery != nil })
}

func countTargets(groups []Group) (n int) {
	for i := range groups {
		if groups[i].Target != nil {
			n++
		}
	}
	return n
}

// CheckRoutingSize limits the JSON of the project's own groups to domain.MaxRoutingBytes, because every change is sent to all nodes.
func (r *Record) CheckRoutingSize() error {
	if !r.HasRouting() {
		return nil
	}
	if storedSize(ownGroups(r.Groups)) > domain.MaxRoutingBytes {
		return errcode.Errorf(errcode.QuotaExceeded, "the filters and targets of a queue may have at most %d bytes in total", domain.MaxRoutingBytes)
	}
	return nil
}

// IsTopicStream reports whether a stream stores a topic.
func IsTopicStream(c jetstream.StreamConfig) bool {
	return domain.NewQueue{Name: c.Metadata[metaName]}.IsTopic()
}
