package layout

import (
	"slices"
	"strings"
	"time"

	"dms/mapping/dms"
	"dms/tenancy"
	"dms/tenancy/stored"
)

// Record has what may change of a queue: its groups, its tags, and changed attributes. It is changed by compare-and-set, so
// that no node undoes the change of another one. A queue without a record has no groups and no tags.
type Record struct {
	Groups []Group     `json:"groups,omitempty"`
	Tags   []tagRecord `json:"tags,omitempty"`
	// What was changed of the attributes the queue was made with.
	Attributes Attributes `json:"attributes,omitzero"`
	Stream     Stream     `json:"stream,omitzero"`
	Restored   *Restored  `json:"restored,omitempty"`

	stored.Members `json:"-"`
}

// Attributes are those of a queue's attributes that were changed; nil is unchanged.
type Attributes struct {
	Description *string           `json:"description,omitempty"`
	MaxConsume  *int              `json:"max_consume_count,omitempty"` // 0: no dead letters
	Retention   *int              `json:"retention_hours,omitempty"`
	Seconds     *int              `json:"retention_seconds,omitempty"` // exactly, if the retention is not whole hours
	Keep        *dms.Keep         `json:"keep,omitempty"`
	SQS         map[string]string `json:"sqs,omitempty"`

	stored.Members `json:"-"`
}

// Apply puts the changed attributes into a queue that was read from its stream.
func (a Attributes) Apply(q *dms.Queue) {
	if a.Description != nil {
		q.Description = a.Description
	}
	if a.MaxConsume != nil {
		q.MaxConsumeCount = *a.MaxConsume
	}
	if kept, changed := a.KeptFor(); changed {
		q.Retention = kept
	}
	if a.SQS != nil {
		q.SQS = a.SQS
	}
	if a.Keep != nil {
		q.Keep = *a.Keep
	}
}

// KeptFor is the retention, if it was changed.
func (a Attributes) KeptFor() (time.Duration, bool) {
	switch {
	case a.Seconds != nil:
		return time.Duration(*a.Seconds) * time.Second, true
	case a.Retention != nil:
		return time.Duration(*a.Retention) * time.Hour, true
	}
	return 0, false
}

// ChangeSQS notes what an SQS client has changed.
func (a *Attributes) ChangeSQS(c dms.SQSChange) {
	a.SQS = c.Attributes
	if c.MaxConsumeCount != nil {
		a.MaxConsume = c.MaxConsumeCount
	}
	if c.Retention != nil {
		hours := int((*c.Retention + time.Hour - 1) / time.Hour) // which earlier versions read
		a.Retention, a.Seconds = &hours, nil
		if seconds := int(*c.Retention / time.Second); seconds%3600 != 0 {
			a.Seconds = &seconds
		}
	}
}

// Change notes changed attributes.
func (a *Attributes) Change(c dms.QueueChange) {
	if c.Description != nil {
		a.Description = c.Description
	}
	if c.MaxConsumeCount != nil {
		a.MaxConsume = c.MaxConsumeCount
	}
	if c.Retention != nil {
		hours := int(*c.Retention / time.Hour)
		a.Retention, a.Seconds = &hours, nil
	}
	if c.Keep != nil {
		a.Keep = c.Keep
	}
}

type tagRecord struct {
	Key   string `json:"k"`
	Value string `json:"v"`

	stored.Members `json:"-"`
}

type Group struct {
	ID      dms.GroupID `json:"id"`
	Name    string      `json:"name"`
	Created int64       `json:"created"` // epoch milliseconds
	// Used is set by the first consume, which also fixes the labels until the position is
	// moved.
	Used   bool      `json:"used,omitempty"`
	Labels []string  `json:"labels,omitempty"` // sorted
	Match  dms.Match `json:"match,omitempty"`
	// Freed is how often the position was moved, so that the next consume fixed the labels anew. The group's line has the
	// same count, by which the home notices a node that remembers an old record.
	Freed uint32 `json:"freed,omitempty"`
	// Start is the sequence at which the group begins to read; 0 and 1 mean all. Gen is from earlier versions: how often
	// the position of a group of a NORMAL queue was moved.
	Gen   uint32 `json:"gen,omitempty"`
	Start uint64 `json:"start,omitempty"`
	// Since is the queue's first sequence when a group without a Start was created, and 0 if that is unknown. Outcomes count from there.
	Since uint64 `json:"since,omitempty"`
	// DefaultStart means that a target was added without a position. It does not free the messages before its Start.
	DefaultStart bool `json:"default_start,omitempty"`
	// Redriven says that a redrive has given dead letters back to the group.
	Redriven bool `json:"again,omitempty"`
	// SQS says that SQS clients receive from the group: each message counts by itself.
	SQS bool `json:"sqs,omitempty"`
	// Revision counts the changes of Filter, Target and Delivery, so that a coordinator never goes back to older ones.
	Revision uint32    `json:"revision,omitempty"`
	Filter   string    `json:"filter,omitempty"`
	Target   *Target   `json:"target,omitempty"`
	Delivery *Delivery `json:"delivery,omitempty"`

	stored.Members `json:"-"`
}

func (r *Record) Find(id dms.GroupID) *Group {
	for i := range r.Groups {
		if r.Groups[i].ID == id {
			return &r.Groups[i]
		}
	}
	return nil
}

// AddGroups is AddGroupsWithin with the default limit of groups that have a target.
func (r *Record) AddGroups(groups []Group, limit int) error {
	return r.AddGroupsWithin(groups, tenancy.Limits{GroupsPerQueue: limit})
}

// AddGroupsWithin adds all groups or none. It skips a group whose ID exists, so that the change can be repeated. Groups with and
// without a target have separate limits, and a kind that exceeds a lowered limit does not block the other.
func (r *Record) AddGroupsWithin(groups []Group, limits tenancy.Limits) error {
	added := slices.Clone(r.Groups)
	for _, g := range groups {
		if r.Find(g.ID) != nil {
			continue
		}
		for _, have := range added {
			if have.Name == g.Name {
				return dms.Errorf(dms.GroupExists, "a consumer group named %s already exists", g.Name)
			}
		}
		added = append(added, g)
	}
	targets := countTargets(added)
	if limit := limits.SubscriptionLimit(); targets > limit && countTargets(groups) > 0 {
		return dms.Errorf(dms.TooManyGroups, "a topic or queue may have at most %d subscriptions and consumer groups with a target; an operator can raise the limit with \"dms project update --subscriptions-per-topic\"", limit)
	}
	if limit := limits.GroupsPerQueue; len(added)-targets > limit && countTargets(groups) < len(groups) {
		return dms.Errorf(dms.TooManyGroups, "a queue may have at most %d consumer groups; an operator can raise the limit with \"dms project update --groups-per-queue\"", limit)
	}
	r.Groups = added
	return nil
}

// SQSGroup returns the group from which all SQS clients receive, nil if there is none.
func (r *Record) SQSGroup() *Group {
	for i := range r.Groups {
		if r.Groups[i].SQS {
			return &r.Groups[i]
		}
	}
	return nil
}

func (r *Record) RemoveGroup(id dms.GroupID) error {
	n := len(r.Groups)
	r.Groups = slices.DeleteFunc(r.Groups, func(g Group) bool { return g.ID == id })
	if len(r.Groups) == n {
		return dms.Errorf(dms.GroupNotFound, "the consumer group does not exist")
	}
	return nil
}

// LockLabels marks the group as used and fixes its labels.
func (r *Record) LockLabels(id dms.GroupID, labels []string, match dms.Match) error {
	g := r.Find(id)
	if g == nil {
		return dms.Errorf(dms.GroupNotFound, "the consumer group does not exist")
	}
	if g.Used {
		return g.CheckLabels(labels, match)
	}
	g.Used, g.Labels, g.Match = true, labels, match
	return nil
}

// CheckLabels refuses labels other than the group's own; they must be sorted.
func (g *Group) CheckLabels(labels []string, match dms.Match) error {
	// With one label both ways to combine mean the same.
	if slices.Equal(g.Labels, labels) && (g.Match == match || len(labels) < 2) {
		return nil
	}
	if len(g.Labels) == 0 {
		return dms.Errorf(dms.ConsumeFailed, "the consumer group has no tag filter; reset its position to set one")
	}
	return dms.Errorf(dms.ConsumeFailed, "the consumer group filters by the tags %s; reset its position to change them", strings.Join(g.Labels, ", "))
}

// PutTags adds tags, replacing the values of keys that are there.
func (r *Record) PutTags(tags []dms.Tag) error { return r.PutTagsUpTo(tags, dms.MaxTags) }

// PutTagsUpTo is PutTags for a queue that can have so many.
func (r *Record) PutTagsUpTo(tags []dms.Tag, most int) error {
	for _, t := range tags {
		i := slices.IndexFunc(r.Tags, func(have tagRecord) bool { return have.Key == t.Key })
		if i >= 0 {
			r.Tags[i].Value = t.Value
		} else {
			r.Tags = append(r.Tags, tagRecord{Key: t.Key, Value: t.Value})
		}
	}
	if len(r.Tags) > most {
		return dms.Errorf(dms.TooManyTags, "a queue may have at most %d tags", most)
	}
	return nil
}

// RemoveTags takes tags away and returns how many there were.
func (r *Record) RemoveTags(tags []dms.TagRemoval) int {
	n := len(r.Tags)
	for _, t := range tags {
		r.Tags = slices.DeleteFunc(r.Tags, func(have tagRecord) bool {
			return have.Key == t.Key && (t.Value == nil || have.Value == *t.Value)
		})
	}
	return n - len(r.Tags)
}

func (r *Record) AllTags() []dms.Tag {
	tags := make([]dms.Tag, len(r.Tags))
	for i, t := range r.Tags {
		tags[i] = dms.Tag{Key: t.Key, Value: t.Value}
	}
	return tags
}

// NewGroup is a group without a past.
func NewGroup(name string, now time.Time) Group {
	return Group{ID: dms.NewGroupID(), Name: name, Created: now.UnixMilli()}
}
