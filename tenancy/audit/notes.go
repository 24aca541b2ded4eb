package audit

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"sync"

	"dms/tenancy"
)

// topicPrefix starts the name of the queue that stores a topic.
const topicPrefix = "topic:"

const (
	// maxNoted limits the changes that one request keeps in memory.
	maxNoted = 1000
	// maxChangeBytes and maxObjectBytes keep a record well below the size that a trail accepts.
	maxChangeBytes = 16 << 10
	maxObjectBytes = 40 << 10
	// maxSharedBytes limits the changes that one request writes to the trail of another project.
	maxSharedBytes = 2 << 10
)

// FieldChange is one changed field. From and To are both empty if only a secret part of the value has changed.
type FieldChange struct {
	Of    string `json:"of,omitempty"` // the object's kind and name, unless the rest of the record identifies it
	Field string `json:"field"`        // as the API names it, or "created" or "deleted"
	From  string `json:"from,omitempty"`
	To    string `json:"to,omitempty"`
}

// Subject identifies a queue, one of its groups, or an alarm. The zero value is the object that the request names.
type Subject struct {
	Queue, Group, Alarm string // IDs
	Subscription        bool   // the group is an SNS subscription
}

// Fields holds an object's settings by their names. It is nil if the object does not exist.
type Fields map[string]Value

// Value is the value of a setting. Hidden is compared, but never recorded.
type Value struct{ Shown, Hidden string }

// Notes collects the names and changes for the record of one request. The code that stores a change adds it, so that all APIs
// record it alike. It is safe for concurrent use, and a nil Notes ignores every call.
type Notes struct {
	mu      sync.Mutex
	names   map[string]string
	changes []noted
	dropped int
	shared  map[tenancy.ProjectID][]FieldChange
}

type noted struct {
	Subject
	FieldChange
}

type notesKey struct{}

func WithNotes(ctx context.Context) context.Context {
	return context.WithValue(ctx, notesKey{}, &Notes{names: make(map[string]string), shared: make(map[tenancy.ProjectID][]FieldChange)})
}

// NotesOf returns nil unless the context belongs to a request that gets a record.
func NotesOf(ctx context.Context) *Notes {
	n, _ := ctx.Value(notesKey{}).(*Notes)
	return n
}

func (n *Notes) Name(id, name string) {
	if n == nil || id == "" || name == "" {
		return
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.names[id] = Clip(name)
}

// Compare records the differences between two states of an object. For a new object, it omits the settings that are empty or off.
func (n *Notes) Compare(s Subject, before, after Fields) {
	if n == nil || before == nil && after == nil {
		return
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if after == nil {
		n.add(s, FieldChange{Field: "deleted"})
		return
	}
	if before == nil {
		n.add(s, FieldChange{Field: "created"})
	}
	all := maps.Clone(after)
	maps.Copy(all, before)
	for _, name := range slices.Sorted(maps.Keys(all)) {
		from, had := before[name]
		to, has := after[name]
		switch {
		case from == to && had == has:
		case before == nil && to.Hidden == "" && slices.Contains([]string{"", "0", "false"}, to.Shown):
		case from.Shown == to.Shown:
			n.add(s, FieldChange{Field: Clip(name)})
		default:
			n.add(s, FieldChange{Field: Clip(name), From: strings.Clone(Clip(from.Shown)), To: strings.Clone(Clip(to.Shown))})
		}
	}
}

// Share records a change of a queue or topic for the trail of a project that it concerns. It ignores the zero change.
func (n *Notes) Share(with tenancy.ProjectID, queue string, c FieldChange) {
	if n == nil || c == (FieldChange{}) {
		return
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if c.Of = label("queue", queue); len(n.shared[with]) < maxNoted {
		n.shared[with] = append(n.shared[with], c)
	}
}

// Shared returns the objects for the records in the trails that Share has named.
func (n *Notes) Shared() map[tenancy.ProjectID]Object {
	if n == nil {
		return nil
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	all := make(map[tenancy.ProjectID]Object)
	for project, changes := range n.shared {
		kept := fit(slices.Clone(changes), maxSharedBytes)
		all[project] = Object{Changes: kept, MoreChanges: len(changes) - len(kept)}
	}
	return all
}

func label(kind, name string) string {
	if topic, ok := strings.CutPrefix(name, topicPrefix); ok && kind == "queue" {
		return "topic " + topic
	}
	return kind + " " + name
}

// add needs n.mu.
func (n *Notes) add(s Subject, c FieldChange) {
	if len(n.changes) == maxNoted {
		n.dropped++
		return
	}
	n.changes = append(n.changes, noted{s, c})
}

// Complete returns the object with the noted changes, and with the names of its IDs.
func (n *Notes) Complete(o Object) Object {
	if n == nil {
		return o
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	var changes []FieldChange
	for _, c := range n.changes {
		// The action of a record already says that its own object was created or deleted.
		if c.Of = n.describe(c.Subject, o); c.Of != "" || c.Field != "created" && c.Field != "deleted" {
			changes = append(changes, c.FieldChange)
		}
	}
	o.Changes = fit(changes, min(maxChangeBytes, maxObjectBytes-sizeOf(o)))
	o.MoreChanges = n.dropped + len(changes) - len(o.Changes)

	names, room := make(map[string]string), maxObjectBytes-sizeOf(o)
	for _, id := range slices.Concat([]string{string(o.Project), o.Queue, o.Alarm, o.Destination}, o.Groups, o.Targets, o.Queues) {
		if name := n.names[id]; name != "" && room > 0 {
			names[id], room = name, room-len(id)-sizeOf(name)
		}
	}
	if len(names) > 0 {
		o.Names = names
	}
	return o
}

// describe names the parts of a subject that the object does not identify. It needs n.mu.
func (n *Notes) describe(s Subject, o Object) string {
	var parts []string
	add := func(kind, id string) { parts = append(parts, label(kind, cmp.Or(n.names[id], id))) }
	if s.Queue != "" && s.Queue != o.Queue {
		add("queue", s.Queue)
	}
	switch {
	case s.Group == "" || slices.Equal(o.Groups, []string{s.Group}):
	case s.Subscription:
		add("subscription", s.Group)
	default:
		add("group", s.Group)
	}
	if s.Alarm != "" && s.Alarm != o.Alarm {
		add("alarm", s.Alarm)
	}
	return strings.Join(parts, ", ")
}

// fit returns the changes that fit into a number of bytes. It leaves out values before it leaves out fields.
func fit(changes []FieldChange, bytes int) []FieldChange {
	size := sizeOf(changes)
	for i := len(changes) - 1; i >= 0 && size > bytes; i-- {
		size -= sizeOf(changes[i])
		changes[i].From, changes[i].To = "", ""
		size += sizeOf(changes[i])
	}
	for len(changes) > 0 && size > bytes {
		last := len(changes) - 1
		changes, size = changes[:last], size-sizeOf(changes[last])
	}
	return changes
}

func sizeOf(v any) int {
	text, _ := json.Marshal(v) // the types of this package cannot fail
	return len(text)
}
