// Package settings describes the settings of a queue and its groups under their names in the API, so that an audit record can
// list the ones that a request has changed.
package settings

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"dms/mapping/domain"
	"dms/mapping/policy"
	"dms/mapping/schema"
	"dms/tenancy"
	"dms/tenancy/audit"
)

// A Snapshot holds the settings of a queue and its groups at one time. The zero value is a queue that does not exist.
type Snapshot struct {
	queue  audit.Fields
	groups map[domain.GroupID]audit.Fields
	listed []domain.Group
	// grantees has the projects to which the policy grants access, by their accounts.
	grantees map[string]tenancy.ProjectID
}

// Of returns the snapshot of a queue with its current attributes, and the groups and tags of its record.
func Of(q domain.Queue, r *schema.Record) Snapshot {
	s := Snapshot{queue: queueFields(q), groups: make(map[domain.GroupID]audit.Fields)}
	s.grantees = policy.SourceOf(q.Ref.Project, "", q.Name, q.SQS).Grantees()
	for account := range s.grantees {
		s.queue["grants."+account] = shown(true)
	}
	for _, t := range r.AllTags() {
		s.queue["tags."+t.Key] = shown(t.Value)
	}
	for _, g := range r.Groups {
		routing := g.Routing()
		s.groups[g.ID] = groupFields(routing)
		if owner := g.Owner.Of(string(g.ID)); owner != "" {
			s.groups[g.ID]["owner"] = shown(owner)
		}
		s.listed = append(s.listed, domain.Group{Ref: domain.GroupRef{Group: g.ID}, Name: g.Name, Routing: routing})
	}
	return s
}

// Equal reports whether two snapshots have the same settings.
func (s Snapshot) Equal(other Snapshot) bool {
	return maps.Equal(s.queue, other.queue) && maps.EqualFunc(s.groups, other.groups, maps.Equal)
}

// Record adds the differences between two snapshots of a queue to the notes.
func Record(n *audit.Notes, q domain.Queue, before, after Snapshot) {
	queue, seen := string(q.Ref.Queue), make(map[domain.GroupID]bool)
	n.Name(queue, q.Name)
	n.Compare(audit.Subject{Queue: queue}, before.queue, after.queue)
	for _, g := range slices.Concat(after.listed, before.listed) {
		if id := g.Ref.Group; !seen[id] {
			seen[id] = true
			n.Name(string(id), g.Label())
			n.Compare(audit.Subject{Queue: queue, Group: string(id), Subscription: g.Routing.Target.IsSubscription()}, before.groups[id], after.groups[id])
		}
	}
	RecordShared(n, q, before, after)
}

// RecordShared adds the differences that concern other projects to the notes for their trails.
func RecordShared(n *audit.Notes, q domain.Queue, before, after Snapshot) {
	seen := make(map[domain.GroupID]bool)
	for _, g := range slices.Concat(after.listed, before.listed) {
		if id, t := g.Ref.Group, g.Routing.Target; !seen[id] && t != nil && t.Queue.Project != "" {
			seen[id] = true
			change := event("subscription of "+t.Queue.Name, before.groups[id], after.groups[id])
			n.Share(t.Queue.Project, q.Name, change)
			n.Share(q.Ref.Project, q.Name, change)
		}
	}
	for account, project := range after.grantees {
		if before.grantees[account] == "" {
			n.Share(project, q.Name, audit.FieldChange{Field: "grant", To: "created"})
		}
	}
	for account, project := range before.grantees {
		if after.grantees[account] == "" {
			n.Share(project, q.Name, audit.FieldChange{Field: "grant", To: "deleted"})
		}
	}
}

// event describes what has happened to an object, without its settings. It returns the zero value if nothing has.
func event(object string, before, after audit.Fields) audit.FieldChange {
	switch {
	case before == nil:
		return audit.FieldChange{Field: object, To: "created"}
	case after == nil:
		return audit.FieldChange{Field: object, To: "deleted"}
	case maps.Equal(before, after):
		return audit.FieldChange{}
	}
	return audit.FieldChange{Field: object, To: "changed"}
}

func shown(v any) audit.Value { return audit.Value{Shown: fmt.Sprint(v)} }

func seconds(d time.Duration) audit.Value { return shown(int64(d / time.Second)) }

func queueFields(q domain.Queue) audit.Fields {
	f := audit.Fields{
		"queue_mode": shown(q.Mode), "description": shown(*cmp.Or(q.Description, new(string))), "max_consume_count": shown(q.MaxConsumeCount),
		"retention_seconds": seconds(q.Retention), "keep": shown(cmp.Or(q.Keep, "retention")),
	}
	if q.Owner != "" {
		f["owner"] = shown(q.Owner)
	}
	for _, option := range domain.AllOptions {
		if !option.IsDefault(q.Options) {
			f[option.Name] = shown(option.Text(q.Options))
		}
	}
	for name, value := range q.SQS {
		if !strings.HasPrefix(name, "dms.") { // those are bookkeeping
			f[strings.TrimPrefix(name, "sns.")] = shown(value)
		}
	}
	return f
}

// subscriptionAttributes are those that clients change. Of the others, the endpoint can hold a secret.
var subscriptionAttributes = []string{
	"FilterPolicy", "FilterPolicyScope", "RawMessageDelivery", "RedrivePolicy", "DeliveryPolicy", "SignMessages", "PendingConfirmation",
}

func groupFields(r domain.Routing) audit.Fields {
	d, t := r.Delivery, r.Target
	f := audit.Fields{
		"filter": shown(r.Filter), "delivery.paused": shown(d.Paused), "delivery.rate": shown(strconv.FormatFloat(d.Rate, 'f', -1, 64)),
		"delivery.max_in_flight": shown(d.MaxInFlight), "delivery.retry.min_seconds": seconds(d.Retry.Min), "delivery.retry.max_seconds": seconds(d.Retry.Max),
	}
	if t == nil {
		return f
	}
	for _, name := range subscriptionAttributes {
		f[name] = shown(t.SNS[name])
	}
	if !t.IsHTTP() {
		f["target.queue"] = audit.Value{Shown: t.Queue.Name, Hidden: string(t.Queue.ID)}
		return f
	}
	h := t.HTTP
	f["target.url"], f["target.secret"] = audit.Value{Shown: h.Origin(), Hidden: h.URL}, audit.Value{Hidden: h.Sealed}
	f["target.timeout"], f["target.max_attempts"] = seconds(h.Timeout), shown(h.MaxAttempts)
	if h.Raw {
		f["target.raw"] = shown(true)
	}
	if h.SealedAuthorization != "" {
		f["target.authorization"] = audit.Value{Shown: "set", Hidden: h.SealedAuthorization}
	}
	return f
}
