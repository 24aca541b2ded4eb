package store

import (
	"context"
	"errors"
	"strings"

	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/tenancy/storage/jsclient"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// matchRestored gives o the deduplication ID of the restored message that it repeats, if there is one.
func (s *Project) matchRestored(ctx context.Context, q *Queue, o *Outgoing) error {
	id := o.Message.Header.Get(jetstream.MsgIDHeader)
	if id == "" || o.fingerprint == "" && !strings.HasPrefix(id, schema.OncePrefix) {
		return nil
	}
	present, err := s.presentID(ctx, q, o, id)
	if present != id {
		o.Message.Header.Set(jetstream.MsgIDHeader, present)
		o.Message.Header.Set(schema.HeaderID, string(o.ID)) // in case the alias expires before the publish
	}
	return err
}

// presentID returns the alias of o's deduplication ID while a restored message holds that ID, and otherwise id; see
// schema.AliasClientID. A deleted message holds none, because storing a retry twice is better than discarding a new message.
func (s *Project) presentID(ctx context.Context, q *Queue, o *Outgoing, id string) (string, error) {
	r, err := s.RecordOf(ctx, q)
	if err != nil || o.Delayed || !r.Restored.MayHaveAliases() {
		return id, err
	}
	alias := schema.IDAlias(id)
	err = jsclient.RetryDuringElection(ctx, func(ctx context.Context) error {
		at, err := s.lookupDeduplicationID(ctx, o.Message.Subject, domain.MessageID(alias))
		if errors.Is(err, nats.ErrNoResponders) {
			if exists, failed := s.hasStreamFor(ctx, q, o); failed != nil || !exists {
				return failed
			}
		}
		if err != nil || at == 0 {
			return err
		}
		m, err := s.storedOrCopy(ctx, schema.StreamName(q.Ref.Queue), at)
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
