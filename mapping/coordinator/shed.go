package coordinator

import (
	"context"
	"math"
	"slices"
	"time"

	"dms/mapping/domain"
	"dms/mapping/forward"
	"dms/mapping/groupstate"
	"dms/mapping/schema"
	"dms/tenancy/storage/jsclient"
)

// This file has the only rule by which DMS discards a message. While a project's quota or a topic's max_bytes is measured above 90%,
// the oldest messages that wait only for other projects are discarded, and only as many as bring the usage back to 90%.
//
// A plan lists the oldest stored messages, whether or not they are settled yet. Plans of different subscriptions, topics and nodes
// therefore agree, and a plan that is repeated before the space is freed discards nothing more.

const (
	// maxShedBytes limits what one plan discards. The next plan continues.
	maxShedBytes = 16 << 20
	// maxShedRanges limits the sequence ranges that a topic reports as sheddable.
	maxShedRanges = 1000
	// A plan is reused for minPlanLife, or for planLifeFactor times as long as it took to compute.
	minPlanLife    = 250 * time.Millisecond
	planLifeFactor = 4
)

// cuts has, for each topic, the last sequence to discard.
type cuts map[domain.QueueID]uint64

// shedPlan shares the result of one computation among forwarders.
type shedPlan struct {
	turn  jsclient.Turn // guards the fields below
	cuts  cuts
	until time.Time
}

func (p *shedPlan) get(ctx context.Context, compute func(context.Context) (cuts, error)) (cuts, error) {
	if err := p.turn.Take(ctx); err != nil {
		return nil, err
	}
	defer p.turn.End()
	began := time.Now()
	if began.Before(p.until) {
		return p.cuts, nil
	}
	var err error
	p.cuts, err = compute(ctx)
	p.until = time.Now().Add(max(minPlanLife, planLifeFactor*time.Since(began)))
	return p.cuts, err
}

// A sheddableTopic has messages that no group needs, except subscriptions that another project refuses.
type sheddableTopic struct {
	id   domain.QueueID
	seqs groupstate.SeqRanges
	from uint64 // the first sequence in the topic's stream that counts towards the limit
}

// shed applies the rule to a batch that another project has refused. After an error it discards nothing.
func (f *forwarder) shed(b *forward.Batch) error {
	c := f.group.coord
	ctx, cancel := context.WithTimeout(f.ctx, jsclient.FailoverTimeout)
	defer cancel()
	r, err := c.store.RecordOf(ctx, c.Queue)
	if err != nil {
		return err
	}
	topic := sheddableTopic{id: c.Queue.Ref.Queue}
	c.locked(func() {
		f.refused = true
		f.sheddable = c.sheddable(r)
		topic.seqs, topic.from = f.sheddable, c.space.retained.Removed+1
	})
	if len(topic.seqs) == 0 || b.Kind != domain.Live {
		return nil
	}
	forTopic, err := c.shedPlan.get(ctx, func(ctx context.Context) (cuts, error) { return c.planForMaxBytes(ctx, topic) })
	if err != nil {
		return err
	}
	forQuota, err := c.manager.shedPlan.get(ctx, c.manager.planForQuota)
	if err != nil {
		return err
	}
	b.Discard(forTopic[topic.id], "the topic's max_bytes")
	b.Discard(forQuota[topic.id], "the storage quota of the topic's project")
	return nil
}

// sheddable returns the messages that all groups have settled, except the refused subscriptions. Discarding other messages would free
// no space. The caller holds Coordinator.mu.
func (c *Coordinator) sheddable(r *schema.Record) groupstate.SeqRanges {
	if !c.Queue.Trims.Load() || !c.allStarted(r) {
		return nil
	}
	seqs := groupstate.SeqRanges{{1, math.MaxInt64}}
	for g, buf := range c.liveBuffers {
		refused := g.forwarder != nil && g.forwarder.refused && !g.paused()
		if !refused {
			seqs = seqs.Intersect(buf.Settled(maxShedRanges))
		}
	}
	seqs = c.withoutSpared(seqs)
	return seqs[:min(len(seqs), maxShedRanges)]
}

func (c *Coordinator) planForMaxBytes(ctx context.Context, topic sheddableTopic) (cuts, error) {
	limit, err := c.store.MaxBytes(ctx, c.Queue)
	if err != nil || limit == 0 {
		return nil, err
	}
	excess := func(ctx context.Context) (int64, error) { return c.excessOverMaxBytes(ctx, limit) }
	topics := func(context.Context) ([]sheddableTopic, error) { return []sheddableTopic{topic}, nil }
	return c.manager.planCuts(ctx, excess, topics)
}

func (m *Manager) planForQuota(ctx context.Context) (cuts, error) {
	return m.planCuts(ctx, m.excessOverQuota, m.sheddableTopics)
}

// planCuts selects the oldest sheddable messages that make up the excess. It measures again after it has read them, so that space
// which is freed in between can only make it select fewer.
func (m *Manager) planCuts(ctx context.Context, measure func(context.Context) (int64, error), list func(context.Context) ([]sheddableTopic, error)) (cuts, error) {
	before, err := measure(ctx)
	if err != nil || before <= 0 {
		return nil, err
	}
	excess := min(before, maxShedBytes)
	topics, err := list(ctx)
	if err != nil {
		return nil, err
	}
	var candidates []storedMessage
	for _, t := range topics {
		oldest, err := m.oldestSheddable(ctx, t, excess)
		if err != nil {
			return nil, err
		}
		candidates = append(candidates, oldest...)
	}
	after, err := measure(ctx)
	if err != nil {
		return nil, err
	}
	return cutOldest(candidates, min(excess, after)), nil
}

// cutOldest returns the cuts that free at least excess bytes with the fewest of the oldest messages.
func cutOldest(candidates []storedMessage, excess int64) cuts {
	slices.SortStableFunc(candidates, func(a, b storedMessage) int { return a.at.Compare(b.at) })
	all := make(cuts)
	for _, m := range candidates {
		if excess <= 0 {
			break
		}
		all[m.queue] = max(all[m.queue], m.seq)
		excess -= m.bytes
	}
	return all
}

// sheddableTopics asks the coordinators of the project's topics that deliver to other projects.
func (m *Manager) sheddableTopics(ctx context.Context) (all []sheddableTopic, _ error) {
	streams, err := m.Store.Account.Names(ctx, ">")
	if err != nil {
		return nil, err
	}
	for _, name := range streams {
		id, _, isQueue := schema.ParseNumberedStream(name)
		if !isQueue || slices.ContainsFunc(all, func(t sheddableTopic) bool { return t.id == id }) {
			continue
		}
		q, r, err := m.Store.QueueAndRecord(ctx, id)
		if err != nil || !r.DeliversToOtherProjects() { // a queue that cannot be read keeps its messages
			continue
		}
		if seqs := m.reportTargets(ctx, q).Sheddable; len(seqs) > 0 {
			all = append(all, sheddableTopic{id: id, seqs: seqs, from: 1})
		}
	}
	return all, ctx.Err()
}

// oldestSheddable returns the oldest sheddable messages of a topic, until they have the wanted bytes.
func (m *Manager) oldestSheddable(ctx context.Context, t sheddableTopic, wanted int64) (oldest []storedMessage, _ error) {
	add := func(msg storedMessage) (more bool) {
		if t.seqs.Has(msg.seq) {
			oldest = append(oldest, msg)
			wanted -= msg.bytes
		}
		return wanted > 0
	}
	if err := m.scanCopies(ctx, t.id, add); err != nil {
		return nil, err
	}
	for _, run := range t.seqs.Within(t.from, math.MaxInt64) {
		if wanted <= 0 {
			break
		}
		if err := m.scanStream(ctx, t.id, run[0], run[1], add); err != nil {
			return nil, err
		}
	}
	return oldest, nil
}
