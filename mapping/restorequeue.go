package mapping

import (
	"context"
	"iter"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"uuid"

	"dms/mapping/coordinator"
	"dms/mapping/delay"
	"dms/mapping/domain"
	"dms/mapping/journal"
	"dms/mapping/policy"
	"dms/mapping/schema"
	"dms/mapping/store"
	"dms/tenancy"
	"dms/tenancy/base/errcode"
	"dms/tenancy/storage/jsclient"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// QueueBackup holds the settings and data of one backed-up queue, as input to RestoreQueue.
type QueueBackup struct {
	Name   string // name to give the restored queue
	Config jetstream.StreamConfig
	State  jetstream.StreamState
	Record schema.Record
	Bytes  int64 // total size in bytes, including the messages in Related
	// Load creates the queue's stream from the backed-up messages, and waits until the stream is replicated. It applies
	// rewrite to each message. RestoreQueue skips Load if State has no messages.
	Load func(ctx context.Context, a *jsclient.Account, c jetstream.StreamConfig, rewrite func(*jsclient.Message)) error
	// Related yields the queue's journal, and then its entries in the other project-wide streams. It is read after Load.
	Related iter.Seq2[jsclient.Message, error]
}

// RestoredQueue gives the new IDs of a restored queue and its consumer groups.
type RestoredQueue struct {
	ID     domain.QueueID            `json:"id"`
	Groups map[string]domain.GroupID `json:"groups"` // group IDs by name
	// InactiveGrants has the actions that the queue's policy offers to each other account. They have no effect until it is set again.
	InactiveGrants map[string][]string `json:"inactive_grants,omitempty"`
}

// RestoreQueue adds a backed-up queue to a live project. The queue appears complete or not at all. It and its groups get new IDs,
// so no cache, receipt handle or deduplication entry of the original applies to them.
func (b *Broker) RestoreQueue(ctx context.Context, id tenancy.ProjectID, from QueueBackup) (RestoredQueue, error) {
	return inSession(ctx, b.session, id, func(s *session) (RestoredQueue, error) {
		r, err := newQueueRestore(s, from)
		if err != nil {
			return RestoredQueue{}, err
		}
		if err := r.run(ctx); err != nil {
			return RestoredQueue{}, store.ToError(err)
		}
		return r.result, nil
	})
}

type queueRestore struct {
	QueueBackup
	s       *session
	old     domain.QueueID
	groups  map[domain.GroupID]domain.GroupID // maps old group IDs to new ones
	tokens  *strings.Replacer                 // replaces the old queue and group IDs in subjects
	journal *journal.Importer
	result  RestoredQueue
}

func newQueueRestore(s *session, from QueueBackup) (*queueRestore, error) {
	old, ok := schema.ParseStreamName(from.Config.Name)
	q, err := schema.ParseQueueConfig(domain.QueueRef{}, from.Config)
	if !ok || err != nil {
		return nil, errcode.Errorf(errcode.BadManageBody, "stream %q is not a queue", from.Config.Name)
	}
	if q.Name != from.Name {
		wasTopic := q.IsTopic()
		if q.Name = from.Name; q.IsTopic() != wasTopic {
			return nil, errcode.Errorf(errcode.BadQueueName, "the new name must start with %q if and only if the original is a topic", domain.TopicPrefix)
		}
		if err := q.Validate(); err != nil {
			return nil, err
		}
	}
	r := &queueRestore{
		QueueBackup: from, s: s, old: old, groups: make(map[domain.GroupID]domain.GroupID),
		result: RestoredQueue{ID: domain.NewQueueID(), Groups: make(map[string]domain.GroupID)},
	}
	tokens := []string{schema.QueueToken(old), schema.QueueToken(r.result.ID)}
	r.Record.Groups = slices.Clone(r.Record.Groups)
	for i, g := range r.Record.Groups {
		id := domain.NewGroupID()
		r.Record.Groups[i].ID, r.groups[g.ID], r.result.Groups[g.Name] = id, id, id
		if routing := g.Routing(); routing.Target != nil { // pause targets, so that the restored queue does not replay its backlog into live queues
			routing.Delivery.Paused = true
			r.Record.Groups[i].SetRouting(routing)
		}
		tokens = append(tokens, schema.GroupToken(g.ID), schema.GroupToken(id))
	}
	r.deactivateGrants(q)
	r.Record.Stream, r.Record.Restored, r.Record.DelayPurge = schema.Stream{Number: 1, First: 1}, nil, schema.DelayPurge{}
	r.Config = schema.RestoredConfig(r.Config, r.result.ID, r.Name)
	if kept, changed := r.Record.Attributes.KeptFor(); changed {
		r.Config = schema.WithRetention(r.Config, kept)
	}
	r.tokens, r.journal = strings.NewReplacer(tokens...), journal.NewImporter(s.store, r.result.ID, s.b.Node.Name(), r.groups)
	return r, nil
}

// deactivateGrants keeps the restore from bringing back a grant that was revoked after the backup. q is the queue as it was created.
func (r *queueRestore) deactivateGrants(q domain.Queue) {
	r.Record.Attributes.Apply(&q)
	source := policy.SourceOf(r.s.store.ID, "", r.Name, q.SQS)
	if source.Text == "" {
		return
	}
	r.Record.Attributes.SQS = maps.Clone(q.SQS)
	source.Deactivate(r.Record.Attributes.SQS)
	if accountOf := r.s.store.Host.AccountOf; accountOf != nil {
		source.Account = accountOf(source.Project)
	}
	r.result.InactiveGrants = make(map[string][]string)
	for _, g := range policy.Compile(source).Grants() {
		r.result.InactiveGrants[g.Account] = g.Actions
	}
}

func (r *queueRestore) run(ctx context.Context) error {
	s, id := r.s, r.result.ID
	if err := s.store.Catalog.CheckNameFree(ctx, r.Name); err != nil {
		return err
	}
	marker, err := s.store.MarkRestore(ctx, r.Name, id)
	if err != nil {
		return err
	}
	cleanup := context.WithoutCancel(ctx) // each call below has its own timeout
	if err := r.store(ctx); err != nil {
		r.warnIncomplete(s.store.DeleteUnpublished(cleanup, id))
		return err
	}
	if err := s.store.PublishRestore(ctx, r.Name, id, &r.Record, marker); err != nil {
		_, failed := s.store.DiscardRestore(cleanup, r.Name, id, marker)
		r.warnIncomplete(failed)
		return err
	}
	q, err := s.store.Queue(ctx, id)
	if err == nil {
		_, err = coordinator.Call(ctx, s.coordinators, q, coordinator.MethodDelay, delay.Notice{})
	}
	if err != nil {
		s.store.Log.LogAttrs(ctx, slog.LevelWarn, "failed to start the coordinator of a restored queue; its delayed messages may be late", store.ErrAttr(err))
	}
	return nil
}

func (r *queueRestore) warnIncomplete(err error) {
	if err != nil {
		r.s.store.Log.Warn("failed to delete an incomplete queue restore; its data stays until the queue is restored again", "queue", r.Name, "err", err)
	}
}

// store writes all data of the restored queue except its metadata record, which makes the queue visible.
func (r *queueRestore) store(ctx context.Context) error {
	if err := r.checkLimits(ctx); err != nil {
		return err
	}
	err := r.s.awaitQuota(ctx, func() error {
		settle, err := r.s.store.Quota.ReserveSeries(ctx, r.Bytes, false)
		if err == nil {
			settle() // the data counts as usage once it is stored
		}
		return err
	})
	if err != nil {
		return err
	}
	if r.State.Msgs == 0 {
		r.Config.FirstSeq = r.State.LastSeq + 1
		err = r.s.store.Streams.Create(ctx, r.Config)
	} else {
		err = r.Load(ctx, r.s.store.Account, r.Config, r.rewrite)
	}
	if err != nil {
		return err
	}
	for m, err := range r.Related {
		if err == nil {
			err = r.storeRelated(ctx, m)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (r *queueRestore) checkLimits(ctx context.Context) error {
	p, err := r.s.b.Host.Projects.Project(ctx, r.s.store.ID)
	if err != nil {
		return err
	}
	limit := limitFor(domain.NewQueue{Name: r.Name}, p.Limits)
	if limit.topics || r.Record.HasRouting() {
		if err := r.s.enableRouting(ctx); err != nil {
			return err
		}
	}
	existing, err := r.s.countQueues(ctx, limit, false)
	switch {
	case err != nil:
		return err
	case existing >= limit.limit:
		return errcode.Errorf(errcode.QuotaExceeded, "the project has reached its limit of %d %s; an operator can raise the limit with \"dms project update --%[2]s\"", limit.limit, limit.kind())
	case r.s.b.Host.Capacity.NearStreamLimit():
		return store.ErrNoRoom
	}
	return r.s.prepareJournals(ctx, existing == 0)
}

// rewrite changes a message of the backed-up queue into one of the restored queue, with the same message ID.
func (r *queueRestore) rewrite(m *jsclient.Message) {
	if _, _, isLetter := schema.DeadLetterSource(*m); isLetter || schema.HasClientID(*m) {
		schema.Detach(m)
	}
	m.Subject = r.tokens.Replace(m.Subject)
}

func (r *queueRestore) storeRelated(ctx context.Context, m jsclient.Message) (err error) {
	switch schema.StreamOf(m.Subject) {
	case schema.GroupsStream:
		ctx, cancel := context.WithTimeout(ctx, jsclient.FailoverTimeout)
		defer cancel()
		return r.journal.Add(ctx, m.Payload)
	case schema.DeadStream:
		if !r.unsettled(m) {
			return nil
		}
		retention, _ := r.Record.Attributes.KeptFor()
		err = r.s.store.PrepareDeadLetters(ctx, max(retention, r.Config.MaxAge))
	case schema.DelayStream:
		var d *schema.DueMessage
		if d, err = schema.NewDueMessage(m); err == nil {
			d.Reschedule(r.result.ID)
			m, err = d.Message, r.s.store.DelayStore.Ensure(ctx)
		}
	case schema.SpillStream:
		_, err = r.s.store.PrepareCopies(ctx)
	default:
		err = errcode.Errorf(errcode.BadManageBody, "unexpected subject %q in the backup of a queue", m.Subject)
	}
	if err != nil {
		return err
	}
	maps.DeleteFunc(m.Header, func(name string, _ []string) bool { return strings.HasPrefix(name, "Nats-") })
	_, err = r.s.store.Account.Publish(ctx, &nats.Msg{Subject: r.tokens.Replace(m.Subject), Header: m.Header, Data: m.Payload}, uuid.New().String())
	return err
}

// unsettled reports whether a dead letter or a redriven message still waits for one of the queue's groups.
func (r *queueRestore) unsettled(m jsclient.Message) bool {
	filter := m.Subject[:strings.LastIndexByte(m.Subject, '.')] + ".*"
	for id := range r.groups {
		switch ref := (domain.GroupRef{QueueRef: domain.QueueRef{Queue: r.old}, Group: id}); filter {
		case schema.DeadFilter(ref):
			return !r.journal.Settled(id, domain.Dead, m.Seq)
		case schema.RedrivenFilter(ref):
			return !r.journal.Settled(id, domain.Redriven, m.Seq)
		}
	}
	return false
}
