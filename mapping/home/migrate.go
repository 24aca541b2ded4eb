package home

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"dms/mapping/dms"
	"dms/mapping/layout"
	"dms/mapping/line"
	"dms/mapping/project"
	"dms/tenancy/streams"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// How a home takes over groups from versions up to ca962f0, where JetStream consumers and records, called cursors, served
// them. No node of such a version runs any more when this begins.

// migratedKey is the key of the record that says that all groups of the project are taken over.
const migratedKey = "taken"

// migrateQueues opens a home for each queue, which takes over its groups.
func (s *Homes) migrateQueues(ctx context.Context) error {
	names, err := s.Names(ctx, layout.QueuePrefixSubject)
	if err != nil {
		return err
	}
	_, revision, err := s.Records.Get(ctx, migratedKey)
	if err != nil {
		return err
	}
	if revision > 0 || len(names) == 0 { // queues that are made from now on have homes from the start
		s.migrated.Store(true)
		return nil
	}
	rand.Shuffle(len(names), func(i, j int) { names[i], names[j] = names[j], names[i] }) // so that nodes share them
	for _, name := range names {
		id, ok := layout.ParseStreamName(name)
		if !ok {
			continue
		}
		q, err := s.Queue(ctx, id)
		if err == nil {
			_, err = Ask(ctx, s, q, toConfirmReached, nil) // which is answered when the home is there
		}
		if err != nil && !project.Has(err, dms.QueueNotFound) && !project.Unreadable(err) {
			return err
		}
	}
	if err := s.JS.DeleteConsumer(ctx, layout.DelayStream, layout.MoverName); err != nil && !errors.Is(err, jetstream.ErrConsumerNotFound) && !errors.Is(err, jetstream.ErrStreamNotFound) {
		return err
	}
	return s.NoteMigrated(ctx)
}

// NoteMigrated stores that all groups of the project are taken over.
func (s *Homes) NoteMigrated(ctx context.Context) error {
	_, err := s.Records.Put(ctx, migratedKey, []byte("{}"), 0, 0)
	if errors.Is(err, project.ErrConflict) {
		err = nil // another node was first
	}
	s.migrated.Store(err == nil)
	return err
}

// migrateGroups takes over all groups of the queue that are not in the journal. When the journal has them, it deletes their
// consumers and cursors.
func (h *Home) migrateGroups(ctx context.Context, r *layout.Record) error {
	for _, g := range r.Groups {
		for _, kind := range []dms.Kind{dms.Live, dms.Dead, dms.Redriven} {
			v := h.group(g.ID).line(kind)
			if v.Begun() {
				continue
			}
			p, served, err := h.s.earlierState(ctx, h.Q, g, kind)
			if err != nil {
				return fmt.Errorf("take over group %s: %w", g.ID, err)
			}
			if served {
				v.Migrate(time.Now().UnixMilli(), p)
				h.changed[v.name] = v.Line
			}
		}
	}
	written := make(chan error, 1)
	h.mu.Lock()
	h.whenStored(func(err error) { written <- err })
	h.mu.Unlock()
	if err := <-written; err != nil {
		return err
	}
	err := h.s.deleteConsumers(ctx, h.Q.Ref.Queue)
	if err == nil {
		err = h.s.Records.Purge(ctx, layout.EarlierKeys(h.Q.Ref.Queue)...)
	}
	if err != nil { // it is never asked again, and goes with the queue
		h.s.Log.LogAttrs(ctx, slog.LevelWarn, "failed to delete legacy consumer-group state after migration", slog.String("queue", string(h.Q.Ref.Queue)), project.ErrAttr(err))
	}
	return nil
}

// consumerNames returns the names of all consumers of a queue's groups.
func (s *Homes) consumerNames(ctx context.Context, id dms.QueueID) (all []string, err error) {
	stream, err := s.JS.Stream(ctx, layout.StreamName(id))
	if err != nil {
		return nil, err
	}
	names := stream.ConsumerNames(ctx)
	for name := range names.Name() {
		all = append(all, name)
	}
	return all, names.Err()
}

// deleteConsumers deletes the consumers that held the state of a queue's groups.
func (s *Homes) deleteConsumers(ctx context.Context, id dms.QueueID) error {
	all, err := s.consumerNames(ctx, id)
	if err != nil {
		return err
	}
	for _, name := range all {
		if strings.HasPrefix(name, durablePrefix) {
			continue
		}
		err := s.JS.DeleteConsumer(ctx, layout.StreamName(id), name)
		if err != nil && !errors.Is(err, jetstream.ErrConsumerNotFound) {
			return err
		}
	}
	return nil
}

// earlierState reads what the consumer or the cursor of a group says. Without one, served is false.
func (s *Homes) earlierState(ctx context.Context, q *project.Queue, g layout.Group, kind dms.Kind) (p line.EarlierState, served bool, err error) {
	ref := dms.GroupRef{QueueRef: q.Ref, Group: g.ID}
	if kind == dms.Live && q.Mode == dms.Normal {
		p, served, err = s.earlierStateOfConsumer(ctx, q, layout.GroupGeneration{GroupRef: ref, Gen: g.Gen})
	} else {
		var c cursor
		var value []byte
		var revision uint64
		value, revision, err = s.Records.Get(ctx, layout.CursorKey(ref, kind))
		if served = revision > 0; err == nil && served {
			err = s.Read("cursor "+layout.CursorKey(ref, kind), value, &c)
		}
		p = c.state(time.Now())
	}
	if kind == dms.Live {
		p.Labels = line.Labels{Chosen: 2 * g.Freed, Labels: g.Labels, All: g.Match == dms.AllLabels}
		if g.Used {
			p.Labels.Chosen++
		}
	}
	return p, served, err
}

// earlierStateOfConsumer reads what the consumer of a group says, and the records of its failures.
func (s *Homes) earlierStateOfConsumer(ctx context.Context, q *project.Queue, at layout.GroupGeneration) (p line.EarlierState, served bool, err error) {
	info, found, err := s.findConsumer(ctx, at, s.ConsumerInfo)
	if err != nil || !found {
		return p, false, err
	}
	p = line.EarlierState{Gen: at.Gen, Floor: info.AckFloor.Stream}
	out, err := s.unsettled(ctx, at, info)
	if err != nil {
		return p, false, err
	}
	next := p.Floor + 1
	// JetStream does not tell when these deliveries end. A client that acknowledges one after this time still succeeds, if
	// nobody else has the message by then. A delivery that had reached its client was recorded as a failure when its node
	// stopped.
	held := line.Handed{Until: time.Now().Add(layout.ConsumerAckWait).UnixMilli(), Seqs: out}
	for _, seq := range out {
		p.Done.Add(next, seq-1)
		next = seq + 1
		if !q.DeadLetters() {
			continue
		}
		var t tally
		value, revision, err := s.Records.Get(ctx, layout.TallyKey(at, seq))
		if err == nil && revision > 0 {
			err = s.Read("record "+layout.TallyKey(at, seq), value, &t)
		}
		if err != nil {
			return p, false, err
		}
		if n := len(t.Charged); n > 0 {
			p.Failed = append(p.Failed, line.Failures(seq, n, t.First, t.Reason))
		}
	}
	p.Done.Add(next, info.Delivered.Stream)
	p.Out = []line.Handed{held}
	return p, true, nil
}

// findConsumer asks what the consumer of a group says, if there is one. A member that has just started answers that there is
// none until it has loaded the consumer, so the list of consumers decides.
func (s *Homes) findConsumer(ctx context.Context, at layout.GroupGeneration, ask func(ctx context.Context, stream, consumer string) (jetstream.ConsumerInfo, error)) (info jetstream.ConsumerInfo, found bool, err error) {
	for {
		info, err = ask(ctx, layout.StreamName(at.Queue), at.Consumer())
		if streams.Code(err) != streams.CodeNoConsumer {
			return info, err == nil, err
		}
		names, err := s.consumerNames(ctx, at.Queue)
		if err != nil || !slices.Contains(names, at.Consumer()) {
			return info, false, err
		}
		if !streams.Sleep(ctx, streams.FirstPause) {
			return info, false, context.Cause(ctx)
		}
	}
}

// unsettled finds out which messages a consumer has handed out that nobody has settled, in order. JetStream tells only how
// many there are. So this returns all messages that may have been handed out: JetStream ignores that for settled ones, and
// delivers the others again, mostly before any new ones.
func (s *Homes) unsettled(ctx context.Context, at layout.GroupGeneration, info jetstream.ConsumerInfo) ([]uint64, error) {
	if info.NumAckPending == 0 {
		return nil, nil
	}
	stream, last := layout.StreamName(at.Queue), info.Delivered.Stream
	c, err := s.JS.Consumer(ctx, stream, at.Consumer())
	if err != nil {
		return nil, err
	}
	found := make(map[uint64]bool, info.NumAckPending)
	for {
		for seq := info.AckFloor.Stream + 1; seq <= info.Delivered.Stream; seq++ {
			if found[seq] {
				continue
			}
			back := &nats.Msg{Subject: layout.AckSubject(stream, at.Consumer(), 1, seq, info.Delivered.Consumer), Data: []byte("-NAK")}
			if err := s.Conn.PublishMsg(back); err != nil {
				return nil, err
			}
		}
		for came := true; came && len(found) < info.NumAckPending; {
			batch, err := c.Fetch(min(info.NumAckPending, unsettledBatch), jetstream.FetchMaxWait(unsettledWait))
			if err != nil {
				return nil, err
			}
			came = false
			for m := range batch.Messages() {
				if d, err := m.Metadata(); err == nil && !found[d.Sequence.Stream] {
					found[d.Sequence.Stream], came = true, true
				}
			}
		}
		// What expires meanwhile is not waited for any more.
		if info, err = s.ConsumerInfo(ctx, layout.StreamName(at.Queue), at.Consumer()); err != nil {
			return nil, err
		}
		if len(found) >= info.NumAckPending {
			maps.DeleteFunc(found, func(seq uint64, _ bool) bool { return seq > last }) // new ones, which nobody had
			return slices.Sorted(maps.Keys(found)), ctx.Err()
		}
		s.LimitedLog.Warn(ctx, "migration is still identifying a consumer group's in-flight messages",
			slog.String("group", string(at.Group)), slog.Int("found", len(found)), slog.Int("in_hand", info.NumAckPending))
	}
}

const (
	unsettledBatch = 500
	unsettledWait  = 300 * time.Millisecond
)
