package schema

import (
	"slices"
	"strings"
	"time"

	"dms/mapping/domain"
	"dms/tenancy"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/stored"
)

// Record holds a queue's groups, tags and updated attributes; a queue without one has none. It is written by compare-and-set.
type Record struct {
	Groups []Group     `json:"groups,omitempty"`
	Tags   []tagRecord `json:"tags,omitempty"`
	// Attributes overrides the attributes that the queue was created with.
	Attributes Attributes `json:"attributes,omitzero"`
	Stream     Stream     `json:"stream,omitzero"`
	Restored   *Restored  `json:"restored,omitempty"`
	// SharedTopics has the ARNs of other projects' topics to which the queue is or was subscribed.
	SharedTopics []string `json:"shared_topics,omitempty"`
	// SharedDeadLetters is set once the queue has got a dead letter of a subscription to another project's topic.
	SharedDeadLetters bool `json:"shared_dead_letters,omitempty"`
	// DelayPurge is the last purge of the queue's delayed messages.
	DelayPurge DelayPurge `json:"delay_purge,omitzero"`

	stored.UnknownFields
}

// Attributes holds the queue attributes that were updated after creation. A nil field still has its original value.
type Attributes struct {
	Description *string      `json:"description,omitempty"`
	MaxConsume  *int         `json:"max_consume_count,omitempty"` // failed attempts before a message is dead-lettered; 0 means never
	Retention   *int         `json:"retention_hours,omitempty"`
	Seconds     *int         `json:"retention_seconds,omitempty"` // retention period in seconds; nil if it is a whole number of hours
	Keep        *domain.Keep `json:"keep,omitempty"`
	domain.OptionsChange
	SQS   map[string]string `json:"sqs,omitempty"`
	Owner *Owner            `json:"owner,omitempty"`
	// DelaySwitches counts the changes that have turned a standard queue's delay on or off.
	DelaySwitches uint64 `json:"delay_switches,omitempty"`

	stored.UnknownFields
}

// Apply overwrites the creation-time attributes in q with the updated ones.
func (a Attributes) Apply(q *domain.Queue) {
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
	if a.Owner != nil {
		q.Owner = a.Owner.Of(string(q.Ref.Queue))
	}
	q.Options = a.OptionsChange.ApplyTo(q.Options)
}

// KeptFor returns the updated retention period, or false if it was never updated.
func (a Attributes) KeptFor() (time.Duration, bool) {
	switch {
	case a.Seconds != nil:
		return time.Duration(*a.Seconds) * time.Second, true
	case a.Retention != nil:
		return time.Duration(*a.Retention) * time.Hour, true
	}
	return 0, false
}

// ChangeSQS records an attribute update from the SQS API.
func (a *Attributes) ChangeSQS(c domain.SQSChange) {
	a.SQS = c.Attributes
	a.OptionsChange = a.OptionsChange.FollowedBy(c.OptionsChange)
	if c.MaxConsumeCount != nil {
		a.MaxConsume = c.MaxConsumeCount
	}
	if c.Retention != nil {
		hours := int((*c.Retention + time.Hour - 1) / time.Hour) // round up, for earlier DMS versions that read only the hours
		a.Retention, a.Seconds = &hours, nil
		if seconds := int(*c.Retention / time.Second); seconds%3600 != 0 {
			a.Seconds = &seconds
		}
	}
}

// Change records an attribute update. Nil fields of c leave their attributes unchanged.
func (a *Attributes) Change(c domain.QueueChange) {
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
	a.OptionsChange = a.OptionsChange.FollowedBy(c.OptionsChange)
}

type tagRecord struct {
	Key   string `json:"k"`
	Value string `json:"v"`

	stored.UnknownFields
}

type Group struct {
	ID      domain.GroupID `json:"id"`
	Name    string         `json:"name"`
	Created int64          `json:"created"` // creation time of the consumer group, in Unix milliseconds
	// Used is set by the group's first receive, which also fixes its tag filter until the next seek.
	Used        bool         `json:"used,omitempty"`
	MessageTags []string     `json:"labels,omitempty"` // the message tags by which the group filters, sorted
	Match       domain.Match `json:"match,omitempty"`
	// Freed grows with each seek, which unlocks the tag filter; see Restored.NextGeneration. The coordinator keeps the same number, and
	// compares the two to detect a node with a stale copy of this record.
	Freed uint32 `json:"freed,omitempty"`
	// Gen (legacy) counts the seeks of a NORMAL queue's group. Start is its first sequence; 0 and 1 both mean the beginning.
	Gen   uint32 `json:"gen,omitempty"`
	Start uint64 `json:"start,omitempty"`
	// Since is the queue's oldest sequence when the group was created, or 0 if unknown. The outcome counts of a group without a Start begin
	// there.
	Since uint64 `json:"since,omitempty"`
	// DefaultStart means that the group was created with a target and no start position. Messages before Start then do not count as
	// consumed, so the group does not cause their deletion.
	DefaultStart bool `json:"default_start,omitempty"`
	// Redriven is set once dead letters have been redriven to this group.
	Redriven bool `json:"again,omitempty"`
	// SQS marks the group of SQS clients, in which a message's failures are counted independently of the rest of its batch.
	SQS bool `json:"sqs,omitempty"`
	// Revision counts the changes of Filter, Target and Delivery, so that the coordinator never returns to older settings.
	Revision uint32    `json:"revision,omitempty"`
	Filter   string    `json:"filter,omitempty"`
	Target   *Target   `json:"target,omitempty"`
	Delivery *Delivery `json:"delivery,omitempty"`
	PausedAt int64     `json:"paused_at,omitempty"` // start of the pause of Delivery, in Unix milliseconds; 0 if unknown
	Owner    Owner     `json:"owner,omitempty"`

	stored.UnknownFields
}

func (r *Record) Find(id domain.GroupID) *Group {
	for i := range r.Groups {
		if r.Groups[i].ID == id {
			return &r.Groups[i]
		}
	}
	return nil
}

// AddGroupsWithin adds all the groups, or none if a name is taken or there would be too many. It skips existing IDs, so it is idempotent.
// Groups with and without a target have separate limits, and an excess of one kind does not block the other.
func (r *Record) AddGroupsWithin(groups []Group, limits tenancy.Limits) error {
	added := slices.Clone(r.Groups)
	for _, g := range groups {
		if r.Find(g.ID) != nil {
			continue
		}
		if slices.ContainsFunc(added, func(have Group) bool { return have.Name == g.Name }) {
			return errcode.Errorf(errcode.GroupExists, "a consumer group named %s already exists", g.Name)
		}
		added = append(added, g)
		if partner := g.Partner(); partner != "" {
			if err := checkPartnerCount(added, partner, limits); err != nil {
				return err
			}
		}
	}
	targets := countTargets(added)
	if limit := limits.SubscriptionLimit(); countTargets(ownGroups(added)) > limit && countTargets(ownGroups(groups)) > 0 {
		return errcode.Errorf(errcode.TooManyGroups, "a topic or queue may have at most %d subscriptions and consumer groups with a target; an operator can raise the limit with \"dms project update --subscriptions-per-topic\"", limit)
	}
	if limit := limits.GroupsPerQueue; len(added)-targets > limit && countTargets(groups) < len(groups) {
		return errcode.Errorf(errcode.TooManyGroups, "a queue may have at most %d consumer groups; an operator can raise the limit with \"dms project update --groups-per-queue\"", limit)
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

func (r *Record) RemoveGroup(id domain.GroupID) error {
	n := len(r.Groups)
	r.Groups = slices.DeleteFunc(r.Groups, func(g Group) bool { return g.ID == id })
	if len(r.Groups) == n {
		return errcode.Errorf(errcode.GroupNotFound, "the consumer group does not exist")
	}
	return nil
}

// LockTags sets a group's tag filter at its first use. Later calls fail unless they pass the same filter.
func (r *Record) LockTags(id domain.GroupID, tags []string, match domain.Match) error {
	g := r.Find(id)
	if g == nil {
		return errcode.Errorf(errcode.GroupNotFound, "the consumer group does not exist")
	}
	if g.Used {
		return g.CheckMessageTags(tags, match)
	}
	g.Used, g.MessageTags, g.Match = true, tags, match
	return nil
}

// CheckMessageTags fails unless the sorted tags and match are the group's tag filter.
func (g *Group) CheckMessageTags(tags []string, match domain.Match) error {
	// With a single tag, "any" and "all" are equivalent.
	if slices.Equal(g.MessageTags, tags) && (g.Match == match || len(tags) < 2) {
		return nil
	}
	if len(g.MessageTags) == 0 {
		return errcode.Errorf(errcode.ConsumeFailed, "the consumer group has no tag filter; reset its position to set one")
	}
	return errcode.Errorf(errcode.ConsumeFailed, "the consumer group filters by the tags %s; reset its position to change them", strings.Join(g.MessageTags, ", "))
}

// PutTagsUpTo adds queue tags, and overwrites the values of existing keys. It fails if more than limit result.
func (r *Record) PutTagsUpTo(tags []domain.Tag, limit int) error {
	for _, t := range tags {
		i := slices.IndexFunc(r.Tags, func(have tagRecord) bool { return have.Key == t.Key })
		if i >= 0 {
			r.Tags[i].Value = t.Value
		} else {
			r.Tags = append(r.Tags, tagRecord{Key: t.Key, Value: t.Value})
		}
	}
	if len(r.Tags) > limit {
		return errcode.Errorf(errcode.TooManyTags, "a queue may have at most %d tags", limit)
	}
	return nil
}

// RemoveTags removes the matching queue tags and returns how many it removed.
func (r *Record) RemoveTags(tags []domain.TagRemoval) int {
	n := len(r.Tags)
	for _, t := range tags {
		r.Tags = slices.DeleteFunc(r.Tags, func(have tagRecord) bool {
			return have.Key == t.Key && (t.Value == nil || have.Value == *t.Value)
		})
	}
	return n - len(r.Tags)
}

func (r *Record) AllTags() []domain.Tag {
	tags := make([]domain.Tag, len(r.Tags))
	for i, t := range r.Tags {
		tags[i] = domain.Tag{Key: t.Key, Value: t.Value}
	}
	return tags
}

// NewGroup returns the record of a new consumer group with a random ID.
func NewGroup(name string, now time.Time) Group {
	return Group{ID: domain.NewGroupID(), Name: name, Created: now.UnixMilli()}
}

// JSON encoding of stored records. These methods preserve unknown fields that a newer version has added.

type plainRecord Record

func (r *Record) UnmarshalJSON(b []byte) error { return stored.Read(b, (*plainRecord)(r)) }
func (r Record) MarshalJSON() ([]byte, error)  { return stored.Write(plainRecord(r)) }

type plainJobRecord Job

func (j *Job) UnmarshalJSON(b []byte) error { return stored.Read(b, (*plainJobRecord)(j)) }
func (j Job) MarshalJSON() ([]byte, error)  { return stored.Write(plainJobRecord(j)) }

type plainUser User

func (u *User) UnmarshalJSON(b []byte) error { return stored.Read(b, (*plainUser)(u)) }
func (u User) MarshalJSON() ([]byte, error)  { return stored.Write(plainUser(u)) }

type plainTarget Target

func (t *Target) UnmarshalJSON(b []byte) error { return stored.Read(b, (*plainTarget)(t)) }
func (t Target) MarshalJSON() ([]byte, error)  { return stored.Write(plainTarget(t)) }
