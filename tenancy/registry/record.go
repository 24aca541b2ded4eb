package registry

import (
	"encoding/json"
	"fmt"
	"time"

	"dms/tenancy"
	"dms/tenancy/base/stored"
)

// record is a project's stored JSON. Fields of later versions are kept, and safe to ignore.
type record struct {
	Name     string  `json:"name,omitempty"`
	Limits   limits  `json:"limits"`            // that the project is to have
	Applied  *limits `json:"applied,omitempty"` // that its storage has; nil before there is storage
	Layout   int     `json:"layout,omitempty"`  // tenancy.Layout when Applied was written
	Deleting bool    `json:"deleting,omitempty"`
	// BoundOnly is that of tenancy.Project. Set it only when all nodes know it: an older version would admit too many callers.
	BoundOnly bool      `json:"bound_only,omitempty"`
	Restoring bool      `json:"restoring,omitempty"`  // from a backup; no request is admitted until that has ended
	RestoreID string    `json:"restore_id,omitempty"` // random, of the latest restore
	Kept      Kept      `json:"kept,omitzero"`        // while Restoring, and in the copy of a move
	Created   time.Time `json:"created"`
	Request   string    `json:"request,omitempty"` // digest of the request that created the project, if that can be retried

	// Delivery is always written as true. A cluster can be rolled back through 0.8.0 to 0.7.0, which would otherwise not reseal
	// the secrets of HTTP targets.
	Delivery bool `json:"delivery,omitempty"`

	// These are the fields of Status. They require data format 7, because earlier versions would ignore them.
	Freeze  string            `json:"freeze,omitempty"`
	Held    bool              `json:"held,omitempty"`
	Move    tenancy.MoveState `json:"move,omitempty"`
	MovedTo string            `json:"moved_to,omitempty"`

	stored.UnknownFields
}

// justCreatedBy reports whether a request is a retry of the one that created the project. The time is limited because such a
// retry also gets the project's first key, and operators have no access to a project that is in use.
func (r *record) justCreatedBy(request string) bool {
	return request != "" && request == r.Request && !r.Deleting && time.Since(r.Created) < tenancy.RetryWindow
}

type plainRecord record

func (r *record) UnmarshalJSON(b []byte) error { return stored.Read(b, (*plainRecord)(r)) }
func (r record) MarshalJSON() ([]byte, error)  { return stored.Write(plainRecord(r)) }

type limits struct {
	Queues         int   `json:"queues"`
	GroupsPerQueue int   `json:"groups_per_queue"`
	StoredBytes    int64 `json:"stored_bytes"`
	PubSub         bool  `json:"pub_sub,omitempty"` // of tenancy.Project; it raises the limit on streams

	Topics                tenancy.OptionalLimit `json:"topics,omitempty"`
	SubscriptionsPerTopic tenancy.OptionalLimit `json:"subscriptions_per_topic,omitempty"`
	Alarms                int                   `json:"alarms,omitempty"`

	RequestsPerSecond int   `json:"requests_per_second,omitempty"`
	BytesPerSecond    int64 `json:"bytes_per_second,omitempty"`

	stored.UnknownFields
}

// known returns the limits without fields of later versions.
func (l limits) known() tenancy.Limits {
	return tenancy.Limits{
		Queues: l.Queues, GroupsPerQueue: l.GroupsPerQueue, StoredBytes: l.StoredBytes,
		Topics: l.Topics, SubscriptionsPerTopic: l.SubscriptionsPerTopic, Alarms: l.Alarms,
		RequestsPerSecond: l.RequestsPerSecond, BytesPerSecond: l.BytesPerSecond,
	}
}

// as returns the limits with other values, and keeps fields of later versions.
func (l limits) as(t tenancy.Limits) limits {
	l.Queues, l.GroupsPerQueue, l.StoredBytes = t.Queues, t.GroupsPerQueue, t.StoredBytes
	l.Topics, l.SubscriptionsPerTopic, l.Alarms = t.Topics, t.SubscriptionsPerTopic, t.Alarms
	l.RequestsPerSecond, l.BytesPerSecond = t.RequestsPerSecond, t.BytesPerSecond
	return l
}

// entry is a record at one revision. A deletion leaves an empty entry, so that an older record cannot return to the mirror.
type entry struct {
	rec        *record
	revision   uint64
	unreadable error     // why there is no record although something is stored
	since      time.Time // when this node first saw this revision
}

func decode(b []byte) (*record, error) {
	var r record
	if err := json.Unmarshal(b, &r); err != nil {
		return nil, fmt.Errorf("%w: %w", stored.ErrUnreadable, err)
	}
	return &r, nil
}

// usable reports whether callers can be admitted to the project.
func (e entry) usable() bool {
	return e.rec != nil && !e.rec.Deleting && !e.rec.Restoring && e.rec.Applied != nil
}

// settled reports whether the record needs no more work. A later version's higher layout has all that this version needs.
func (e entry) settled() bool {
	return e.rec == nil || e.rec.Restoring && !e.rec.Deleting || e.fits() && e.rec.Layout >= tenancy.Layout
}

// fits reports whether the storage has the limits that the project is to have.
func (e entry) fits() bool {
	return e.usable() && e.rec.Applied.known() == e.rec.Limits.known() && e.rec.Applied.PubSub == e.rec.Limits.PubSub
}

// project returns the project with the limits that it has now.
func (e entry) project(id tenancy.ProjectID) tenancy.Project { return e.with(id, *e.rec.Applied) }

// wanted returns the project with the limits that it is to have.
func (e entry) wanted(id tenancy.ProjectID) tenancy.Project { return e.with(id, e.rec.Limits) }

func (e entry) with(id tenancy.ProjectID, l limits) tenancy.Project {
	return tenancy.Project{
		ID: id, Name: e.rec.Name, Limits: l.known(), BoundOnly: e.rec.BoundOnly, PubSub: l.PubSub,
		Frozen: e.rec.Freeze != "", Held: e.rec.Held, Move: e.rec.Move,
	}
}

// footprint returns the most bytes that the project may hold, before or after a change of its limits.
func (e entry) footprint() int64 {
	if e.rec == nil {
		return 0
	}
	size := e.rec.Limits.known().Footprint()
	if e.rec.Applied != nil {
		size = max(size, e.rec.Applied.known().Footprint())
	}
	return size
}
