package store

import (
	"cmp"
	"context"
	"errors"
	"math"
	"strings"

	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/tenancy/base/errcode"
	"dms/tenancy/storage/jsclient"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// A queue is restored under a new ID that no client can see, and then made visible by one atomic write. Meanwhile a marker record holds
// that ID, so that the next restore of that name can remove what a crashed one has left.

// ErrRestoreReplaced means that another restore of the same queue name has started.
var ErrRestoreReplaced = errcode.Errorf(errcode.QueueExists, "another restore of this queue has started")

// errUsedEarly means that a node wrote a queue's metadata record while the queue was still being restored from a backup.
var errUsedEarly = errcode.Errorf(errcode.Unavailable, "a node opened the queue before its restore was complete; repeat the restore")

// MarkRestore writes the marker, and returns its revision. It first deletes the data of an unfinished restore of that name.
func (s *Project) MarkRestore(ctx context.Context, name string, id domain.QueueID) (revision uint64, err error) {
	value, revision, err := s.Records.Get(ctx, schema.RestoringKey(name))
	var unfinished domain.QueueID
	if err == nil && revision > 0 {
		err = s.Read("restore of queue "+name, value, &unfinished)
	}
	if err == nil && unfinished != "" {
		revision, err = s.DiscardRestore(ctx, name, unfinished, revision)
	}
	if err != nil {
		return 0, err
	}
	return s.putMarker(ctx, name, id, revision)
}

func (s *Project) putMarker(ctx context.Context, name string, id domain.QueueID, revision uint64) (uint64, error) {
	revision, err := s.Records.Put(ctx, schema.RestoringKey(name), jsclient.JSON(id), revision, 0)
	if errors.Is(err, ErrConflict) {
		return 0, ErrRestoreReplaced
	}
	return revision, err
}

// DiscardRestore deletes the data of an unfinished restore whose marker is still at revision. It first rewrites the marker, which
// guarantees that the restore has not completed and never will, and returns the new revision.
func (s *Project) DiscardRestore(ctx context.Context, name string, id domain.QueueID, revision uint64) (uint64, error) {
	revision, err := s.putMarker(ctx, name, id, revision)
	if err != nil {
		return 0, err
	}
	return revision, s.DeleteUnpublished(ctx, id)
}

// DeleteUnpublished deletes the data of a queue whose restore was abandoned before the queue became visible.
func (s *Project) DeleteUnpublished(ctx context.Context, id domain.QueueID) error {
	return errors.Join(
		s.Streams.RemoveStreams(ctx, id, math.MaxUint32),
		s.Account.Purge(ctx, schema.GroupsStream, schema.JournalPrefix+schema.QueueToken(id), 0),
		s.Account.Purge(ctx, schema.DeadStream, schema.DeadQueueFilter(id), 0),
		s.Account.Purge(ctx, schema.DeadStream, schema.RedrivenQueueFilter(id), 0),
		s.Account.Purge(ctx, schema.DelayStream, schema.DelayFilter(id), 0),
		s.Account.Purge(ctx, schema.SpillStream, schema.CopiesFilter(id), 0),
	)
}

// PublishRestore makes the queue visible with record r, unless its name is taken or a restore has started since MarkRestore's revision.
func (s *Project) PublishRestore(ctx context.Context, name string, id domain.QueueID, r *schema.Record, revision uint64) error {
	if err := s.Catalog.CheckNoStreamHas(ctx, name); err != nil {
		return err
	}
	return s.Catalog.claimName(ctx, name, id, func(claim write) error {
		_, marker, err := s.Records.Get(ctx, schema.RestoringKey(name))
		if err != nil {
			return err
		}
		if marker > revision {
			return ErrRestoreReplaced
		}
		if _, used, err := s.Records.Get(ctx, schema.RecordKey(id)); err != nil || used > 0 {
			return cmp.Or[error](err, errUsedEarly)
		}
		return s.Records.putAtomic(ctx, claim, write{schema.RecordKey(id), jsclient.JSON(r), 0},
			write{schema.HibernatedKey(id), []byte("{}"), 0}, write{schema.RestoringKey(name), jsclient.JSON(""), revision})
	})
}

// matchRestored gives o the deduplication ID of the restored message that it repeats, if there is one.
func (p *Publisher) matchRestored(ctx context.Context, q *Queue, o *Outgoing) error {
	id := o.Message.Header.Get(jetstream.MsgIDHeader)
	if id == "" || o.fingerprint == "" && !strings.HasPrefix(id, schema.OncePrefix) {
		return nil
	}
	present, err := p.presentID(ctx, q, o, id)
	if q.Restored.Load() != nil && strings.HasPrefix(id, schema.OncePrefix) { // its sequence may be that of a lost message
		o.Message.Header.Set(schema.HeaderID, string(o.ID))
	}
	if present != id {
		o.Message.Header.Set(jetstream.MsgIDHeader, present)
		o.Message.Header.Set(schema.HeaderID, string(o.ID)) // in case the alias expires before the publish
	}
	return err
}

// DeduplicatedID returns the ID of the message with an SQS deduplication ID that is stored at seq. That ID derives from the sequence,
// except in a restored queue, which reuses the sequences of messages that its backup lacked.
func (p *Publisher) DeduplicatedID(ctx context.Context, q *Queue, seq uint64) (domain.MessageID, error) {
	if q.Restored.Load() != nil && seq > 0 {
		var m jsclient.Message
		err := jsclient.RetryDuringElection(ctx, func(ctx context.Context) (err error) {
			m, err = p.storedOrCopy(ctx, schema.StreamName(q.Ref.Queue), seq)
			return err
		})
		if jsclient.Code(err) != jsclient.CodeNoMessage { // a nearly full project deletes consumed messages early
			return schema.IDOf(m), ToError(err)
		}
	}
	return schema.SequenceID(q.Ref.Queue, seq), nil
}

// presentID returns the alias of o's deduplication ID while a restored message holds that ID, and otherwise id; see
// schema.AliasClientID. A deleted message holds none, because storing a retry twice is better than discarding a new message.
func (p *Publisher) presentID(ctx context.Context, q *Queue, o *Outgoing, id string) (string, error) {
	err := p.project.refreshSettings(ctx, q)
	if err != nil || o.Delayed || !q.Restored.Load().MayHaveAliases() {
		return id, err
	}
	alias := schema.IDAlias(id)
	err = jsclient.RetryDuringElection(ctx, func(ctx context.Context) error {
		at, err := p.lookupDeduplicationID(ctx, o.Message.Subject, domain.MessageID(alias))
		if errors.Is(err, nats.ErrNoResponders) {
			if exists, failed := p.hasStreamFor(ctx, q, o); failed != nil || !exists {
				return failed
			}
		}
		if err != nil || at == 0 {
			return err
		}
		m, err := p.storedOrCopy(ctx, schema.StreamName(q.Ref.Queue), at)
		if jsclient.Code(err) == jsclient.CodeNoMessage {
			return nil
		}
		if err == nil && schema.AliasIsValid(m) {
			id = alias
		}
		return err
	})
	return id, ToError(err)
}
