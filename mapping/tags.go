package mapping

import (
	"context"
	"slices"
	"strings"

	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/mapping/store"
	"dms/tenancy"
)

// QueueTags returns the queue's resource tags in the order they were first set.
func (b *Broker) QueueTags(ctx context.Context, ref domain.QueueRef) ([]domain.Tag, error) {
	var tags []domain.Tag
	err := b.withRecord(ctx, ref, func(_ *session, _ *store.Queue, r *schema.Record) error {
		tags = r.AllTags()
		return nil
	})
	return tags, err
}

// PutTags atomically adds queue tags, and overwrites the values of existing keys.
func (b *Broker) PutTags(ctx context.Context, ref domain.QueueRef, tags []domain.Tag) error {
	for _, t := range tags {
		if err := t.Validate(); err != nil {
			return err
		}
	}
	return b.changeRecord(ctx, ref, func(r *schema.Record) error { return r.PutTagsUpTo(tags, domain.MaxTags) })
}

// RemoveTags removes queue tags and returns how many of them existed.
func (b *Broker) RemoveTags(ctx context.Context, ref domain.QueueRef, tags []domain.TagRemoval) (removed int, err error) {
	err = b.changeRecord(ctx, ref, func(r *schema.Record) error {
		removed = r.RemoveTags(tags)
		return nil
	})
	return removed, err
}

func (b *Broker) changeRecord(ctx context.Context, ref domain.QueueRef, f func(*schema.Record) error) error {
	return b.withQueue(ctx, ref, (*store.Project).ExistingQueue, func(s *session, q *store.Queue) (err error) {
		_, err = s.store.Change(ctx, q, f)
		return err
	})
}

// ProjectTags returns all tag keys of the project's queues with their values, sorted.
func (b *Broker) ProjectTags(ctx context.Context, id tenancy.ProjectID) ([]domain.TagValues, error) {
	found, err := b.FindQueues(ctx, id, domain.TagQuery{})
	if err != nil {
		return nil, err
	}
	values := make(map[string][]string)
	for _, q := range found {
		for _, t := range q.Tags {
			values[t.Key] = append(values[t.Key], t.Value)
		}
	}
	all := make([]domain.TagValues, 0, len(values))
	for key, v := range values {
		slices.Sort(v)
		all = append(all, domain.TagValues{Key: key, Values: slices.Compact(v)})
	}
	slices.SortFunc(all, func(a, b domain.TagValues) int { return strings.Compare(a.Key, b.Key) })
	return all, nil
}

// FindQueues returns the queues that the query selects, newest first.
func (b *Broker) FindQueues(ctx context.Context, id tenancy.ProjectID, query domain.TagQuery) ([]domain.TaggedQueue, error) {
	if err := query.Validate(); err != nil {
		return nil, err
	}
	return inSession(ctx, b.session, id, func(s *session) ([]domain.TaggedQueue, error) {
		queues, err := s.store.Catalog.List(ctx, domain.WithSettings)
		if err != nil {
			return nil, err
		}
		var found []domain.TaggedQueue
		for _, q := range queues {
			if q.Record == nil {
				continue // the record is unreadable, so the tags are unknown
			}
			if tags := q.Record.AllTags(); query.Matches(q.Name, tags) {
				found = append(found, domain.TaggedQueue{Queue: q.Ref.Queue, Name: q.Name, Tags: tags})
			}
		}
		return found, nil
	})
}
