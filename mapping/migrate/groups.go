package migrate

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"dms/mapping/domain"
	"dms/mapping/groupstate"
	"dms/mapping/journal"
	"dms/mapping/schema"
	"dms/mapping/store"
	"dms/tenancy/base/errcode"

	"github.com/nats-io/nats.go/jetstream"
)

// Version 0.1.0 kept the state of a standard queue's group in a JetStream consumer, and all other state in records called cursors.

// cursorKinds are the first tokens of the cursors' keys.
var cursorKinds = map[domain.Kind]string{domain.Live: "cursor", domain.Dead: "deadcursor", domain.Redriven: "againcursor"}

// importGroups writes each queue's journal from that state, and deletes the state.
func importGroups(ctx context.Context, p *store.Project) error {
	names, err := p.Account.Names(ctx, schema.QueuePrefixSubject)
	if err != nil {
		return err
	}
	rand.Shuffle(len(names), func(i, j int) { names[i], names[j] = names[j], names[i] }) // spreads them over the nodes
	for _, name := range names {
		if id, ok := schema.ParseStreamName(name); ok && name == schema.StreamName(id) { // later releases number their streams
			if err := importQueue(ctx, p, id); err != nil && !store.Has(store.ToError(err), errcode.QueueNotFound) && !store.Unreadable(err) {
				return err
			}
		}
	}
	return deleteConsumer(ctx, p, schema.DelayStream, "mover")
}

func importQueue(ctx context.Context, p *store.Project, id domain.QueueID) error {
	if err := p.GroupsStore.Ensure(ctx); err != nil {
		return err
	}
	unlock, err := p.Lock(ctx, "import-"+schema.QueueToken(id)) // only saves work: the journal's sequence decides between writers
	if err != nil {
		return err
	}
	defer unlock()
	pages, seq, err := journal.Read(ctx, p, id, 0)
	if err != nil {
		return err
	}
	// Every release imports all groups of a queue in one write, before it journals any other state.
	if !slices.ContainsFunc(pages, func(page journal.Page) bool { return len(page.States) > 0 }) {
		states, err := readStates(ctx, p, id)
		if err == nil && len(states) > 0 {
			err = journal.Seed(ctx, p, id, seq, states)
		}
		if err != nil {
			return err
		}
	}
	return deleteStates(ctx, p, id)
}

// readStates returns the journal operations that recreate the state of a queue's groups.
func readStates(ctx context.Context, p *store.Project, id domain.QueueID) (map[string][]groupstate.Op, error) {
	q, err := p.Queue(ctx, id)
	if err != nil {
		return nil, err
	}
	r, err := p.FreshRecord(ctx, q)
	if err != nil {
		return nil, err
	}
	states := make(map[string][]groupstate.Op)
	for _, g := range r.Groups {
		for kind := range cursorKinds {
			earlier, found, err := readState(ctx, p, q, g, kind)
			if err != nil {
				return nil, err
			}
			if found {
				state := groupstate.New(kind == domain.Dead || q.Mode == domain.FIFO)
				state.Migrate(time.Now().UnixMilli(), earlier)
				states[journal.StateName(g.ID, kind)] = state.Unsaved()
			}
		}
	}
	return states, nil
}

// readState reads a group's state for one kind of message. found is false if version 0.1.0 stored none.
func readState(ctx context.Context, p *store.Project, q *store.Queue, g schema.Group, kind domain.Kind) (s groupstate.EarlierState, found bool, err error) {
	if kind == domain.Live && q.Mode == domain.Normal {
		s, found, err = readConsumer(ctx, p, q, schema.GroupGeneration{GroupRef: domain.GroupRef{QueueRef: q.Ref, Group: g.ID}, Gen: g.Gen})
	} else {
		var c cursor
		var value []byte
		var revision uint64
		key := cursorKinds[kind] + "." + schema.QueueToken(q.Ref.Queue) + "." + schema.GroupToken(g.ID)
		value, revision, err = p.Records.Get(ctx, key)
		if found = revision > 0; err == nil && found {
			err = p.Read("cursor "+key, value, &c)
		}
		s = c.state(time.Now())
	}
	if kind == domain.Live {
		s.TagFilter = groupstate.TagFilter{Revision: groupstate.TagRevisionOf(g.Freed, g.Used), Tags: g.MessageTags, All: g.Match == domain.AllTags}
	}
	return s, found, err
}

// deleteStates deletes the consumers and records of a queue's groups. The journal must already have their state.
func deleteStates(ctx context.Context, p *store.Project, id domain.QueueID) error {
	names, err := consumerNames(ctx, p, id)
	for _, name := range names {
		if err == nil && strings.HasPrefix(name, "g_") {
			err = deleteConsumer(ctx, p, schema.StreamName(id), name)
		}
	}
	if err != nil {
		return err
	}
	k := schema.QueueToken(id)
	return p.Records.Purge(ctx, "cursor."+k+".*", "deadcursor."+k+".*", "againcursor."+k+".*", "failed."+k+".*.*", "tally."+k+".*.*")
}

func deleteConsumer(ctx context.Context, p *store.Project, stream, name string) error {
	err := p.JS.DeleteConsumer(ctx, stream, name)
	if errors.Is(err, jetstream.ErrConsumerNotFound) || errors.Is(err, jetstream.ErrStreamNotFound) {
		return nil
	}
	return err
}
