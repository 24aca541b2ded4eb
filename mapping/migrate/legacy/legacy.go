package legacy

import (
	"context"
	"errors"
	"strings"
	"time"

	"dms/mapping/coordinator/pull"
	"dms/mapping/domain"
	"dms/mapping/groupstate"
	"dms/mapping/schema"
	"dms/mapping/store"

	"github.com/nats-io/nats.go/jetstream"
)

// migratedKey is the record that marks a project whose groups have all been migrated.
const migratedKey = "taken"

// IsMigrated reports whether MarkMigrated has succeeded for the project.
func IsMigrated(ctx context.Context, p *store.Project) (bool, error) {
	_, revision, err := p.Records.Get(ctx, migratedKey)
	return revision > 0, err
}

// MarkMigrated records that all groups of the project have been migrated.
func MarkMigrated(ctx context.Context, p *store.Project) error {
	_, err := p.Records.Put(ctx, migratedKey, []byte("{}"), 0, 0)
	if errors.Is(err, store.ErrConflict) {
		return nil // another node was first
	}
	return err
}

// ReadState reads a group's state for one kind of message. found is false if version 0.1.0 stored none.
func ReadState(ctx context.Context, p *store.Project, q *store.Queue, g schema.Group, kind domain.Kind) (s groupstate.EarlierState, found bool, err error) {
	ref := domain.GroupRef{QueueRef: q.Ref, Group: g.ID}
	if kind == domain.Live && q.Mode == domain.Normal {
		s, found, err = readConsumer(ctx, p, q, schema.GroupGeneration{GroupRef: ref, Gen: g.Gen})
	} else {
		var c cursor
		var value []byte
		var revision uint64
		value, revision, err = p.Records.Get(ctx, schema.CursorKey(ref, kind))
		if found = revision > 0; err == nil && found {
			err = p.Read("cursor "+schema.CursorKey(ref, kind), value, &c)
		}
		s = c.state(time.Now())
	}
	if kind == domain.Live {
		s.MessageTags = groupstate.MessageTags{Chosen: 2 * g.Freed, MessageTags: g.MessageTags, All: g.Match == domain.AllTags}
		if g.Used {
			s.MessageTags.Chosen++
		}
	}
	return s, found, err
}

// DeleteState deletes the consumers and records of a queue's groups. The journal must already have their state.
func DeleteState(ctx context.Context, p *store.Project, queue domain.QueueID) error {
	all, err := consumerNames(ctx, p, queue)
	if err != nil {
		return err
	}
	for _, name := range all {
		if strings.HasPrefix(name, pull.NamePrefix) {
			continue
		}
		err := p.JS.DeleteConsumer(ctx, schema.StreamName(queue), name)
		if err != nil && !errors.Is(err, jetstream.ErrConsumerNotFound) {
			return err
		}
	}
	return p.Records.Purge(ctx, schema.EarlierKeys(queue)...)
}

// DeleteDelayConsumer deletes the consumer through which version 0.1.0 moved delayed messages.
func DeleteDelayConsumer(ctx context.Context, p *store.Project) error {
	err := p.JS.DeleteConsumer(ctx, schema.DelayStream, schema.MoverName)
	if errors.Is(err, jetstream.ErrConsumerNotFound) || errors.Is(err, jetstream.ErrStreamNotFound) {
		return nil
	}
	return err
}
