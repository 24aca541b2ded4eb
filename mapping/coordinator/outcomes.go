package coordinator

import (
	"slices"
	"strconv"

	"dms/mapping/browse/proof"
	"dms/mapping/domain"
	"dms/mapping/groupstate"
	"dms/mapping/schema"
	"dms/tenancy"
)

// Counting the outcomes of a group's messages. The counters are part of the group's state; see groupstate/outcomes.go.

// origin is where a group's counts begin. The fields are those of schema.Group.
type origin struct {
	Start uint64 `json:"start,omitempty"`
	Since uint64 `json:"since,omitempty"`

	Spare    bool `json:"spare,omitempty"` // the group has not consumed the messages before Start
	Redriven bool `json:"redriven,omitempty"`
}

func originOf(g schema.Group) origin {
	return origin{Start: g.Start, Since: g.Since, Spare: g.DefaultStart && g.Freed == 0, Redriven: g.Redriven}
}

// openCounters starts counting unless the group state does already. The caller holds Coordinator.mu.
func (buf *readBuffer) openCounters(at origin) {
	switch {
	case buf.kind == domain.Dead:
		return
	case buf.kind == domain.Redriven:
		buf.OpenSharedCounters()
	case at.Start > 0:
		buf.OpenCounters(at.Start, true, at.Spare)
	default:
		buf.OpenCounters(at.Since, at.Since > 0, false)
	}
	buf.Observe(func(r groupstate.Run, o groupstate.Outcome) { buf.recordOutcome(r, proof.Name(o)) })
	buf.recordFilter()
}

// recordFilter records in the counters which filter decides on the messages that the group state reads from now on. The caller holds Coordinator.mu.
func (buf *readBuffer) recordFilter() {
	if r := buf.group.route.Load(); r != nil && buf.kind == domain.Live {
		// The first revision can add a filter to a group that consumers poll, but a group has its target from the start.
		buf.RecordFilter(r.filterSum, r.revision == 1 && (r.Filter == "" || r.Target != nil))
	}
}

// openOrigins starts counting for groups, including those that have never polled. The caller holds Coordinator.mu.
func (c *Coordinator) openOrigins(groups map[domain.GroupID]origin) {
	for id, at := range groups {
		if _, deleted := c.deletedAt[id]; deleted {
			continue
		}
		g := c.group(id)
		if g.buffer(domain.Live).openCounters(at); at.Redriven {
			g.buffer(domain.Redriven).openCounters(at)
		}
	}
}

// begin starts a group state that has not begun. The caller holds Coordinator.mu.
func (buf *readBuffer) begin(at origin) {
	if buf.Started() {
		return
	}
	if buf.openCounters(at); buf.kind != domain.Live {
		at.Start = 1
	}
	buf.Begin(0, at.Start)
	buf.group.coord.skipRemoved(buf, groupstate.Absent)
}

// absent returns the sequences that were removed as consumed before the group state began. The caller holds Coordinator.mu.
func (buf *readBuffer) absent() groupstate.SeqRanges {
	if retained := buf.group.coord.space.retained; buf.kind == domain.Live && !buf.Started() {
		return retained.Copies.Gaps(1, retained.Removed)
	}
	return nil
}

// countRemoved gives an outcome to the group state's unsettled messages up to last. The caller holds Coordinator.mu.
func (buf *readBuffer) countRemoved(last uint64, o groupstate.Outcome) {
	buf.CountRemoved(last, buf.absent(), o)
	buf.group.coord.recordChange(buf)
}

// seek resets a group's position, and counts the messages that it passes as skipped. The counts restart unless the seek purges the backlog.
func (buf *readBuffer) seek(request MoveRequest) {
	buf.openCounters(origin{Start: request.Seq})
	gen := max(buf.Gen()+1, request.Gen)
	if buf.countRemoved(request.Seq-1, groupstate.Skipped); request.Skip {
		buf.SkipTo(gen, request.Seq)
	} else {
		buf.Begin(gen, request.Seq)
	}
	buf.group.coord.skipRemoved(buf, groupstate.Absent)
}

// expectRedriven records the sequences of messages that were redriven to the group. The caller holds Coordinator.mu.
func (g *servedGroup) expectRedriven(stored groupstate.SeqRanges) {
	if len(stored) > 0 {
		buf := g.buffer(domain.Redriven)
		buf.openCounters(origin{})
		buf.Expect(stored)
		g.coord.recordChange(buf)
	}
}

// A coordinator caches the outcomes of its latest settlements, at about one byte for each message and group. They are not journaled.

const (
	blockSequences = 512
	// blockResults is how many different results a block can hold. Further ones are not recorded.
	blockResults = 12
	// blockBytes covers a full block with its entries in the map and the list.
	blockBytes = 1280
	// maxBlocks is 2 MiB for each queue.
	maxBlocks = 2 << 20 / blockBytes
	// maxOutcomeRun keeps a purge or a seek from displacing all other outcomes. Only its last messages are recorded.
	maxOutcomeRun = 32 * blockSequences
)

// Result is the recorded outcome of a message in one group. The zero value means that there is no record.
type Result struct {
	Outcome     domain.Outcome `json:"outcome,omitempty"`
	Destination domain.QueueID `json:"destination,omitempty"` // the queue that received its copy or dead letter, if any
	Gen         uint32         `json:"gen,omitempty"`         // the group's generation at that time
}

type blockKey struct {
	group  domain.GroupID
	kind   domain.Kind
	number uint64
}

// resultBlock holds the results of consecutive sequences.
type resultBlock struct {
	results []Result
	codes   [blockSequences]uint8 // an index in results plus one; 0 is no record
}

// code returns the code of a result, or 0 if the block has no room for it.
func (b *resultBlock) code(r Result) uint8 {
	i := slices.Index(b.results, r)
	if i < 0 && len(b.results) < blockResults {
		i, b.results = len(b.results), append(slices.Clip(b.results), r)
	}
	return uint8(i + 1)
}

// recentOutcomes is the buffer of one queue. Coordinator.mu guards it.
type recentOutcomes struct {
	blocks map[blockKey]*resultBlock
	order  []blockKey // oldest first
}

// record replaces the results of a run of the queue's sequences.
func (o *recentOutcomes) record(account *tenancy.MemoryAccount, group domain.GroupID, kind domain.Kind, run groupstate.Run, r Result) {
	for seq := run[0]; seq <= run[1]; {
		key := blockKey{group, kind, seq / blockSequences}
		b, end := o.blocks[key], min(run[1]+1, (key.number+1)*blockSequences)
		if b == nil && run[1]-seq >= maxOutcomeRun { // pass over the middle of a long run, up to the next block that has records
			seq = o.nextRecorded(key, run[1]-maxOutcomeRun+1)
			continue
		}
		if b == nil {
			b = o.add(account, key)
		}
		if b != nil {
			code := b.code(r)
			for s := seq; s < end; s++ {
				b.codes[s%blockSequences] = code
			}
		}
		seq = end
	}
}

// nextRecorded returns the first sequence of the group state's next block, or limit if that is lower.
func (o *recentOutcomes) nextRecorded(after blockKey, limit uint64) uint64 {
	for _, k := range o.order {
		if k.group == after.group && k.kind == after.kind && k.number > after.number {
			limit = min(limit, k.number*blockSequences)
		}
	}
	return limit
}

// shrink drops the oldest blocks until there is room for some more. A queue holds no more than its project leaves free, so busy queues
// converge on equal shares and leave one for the others.
func (o *recentOutcomes) shrink(account *tenancy.MemoryAccount, more int) {
	for n := len(o.order); n+more > maxBlocks || n > 0 && int64(n+more)*blockBytes > account.Free(tenancy.MemoryCaches); n-- {
		delete(o.blocks, o.order[0])
		o.order = o.order[1:]
		account.Add(tenancy.MemoryCaches, -blockBytes)
	}
}

// add returns a new block, or nil if the project has no memory for it.
func (o *recentOutcomes) add(account *tenancy.MemoryAccount, key blockKey) *resultBlock {
	if o.shrink(account, 1); !account.TryAdd(tenancy.MemoryCaches, blockBytes) {
		return nil
	}
	if o.blocks == nil {
		o.blocks = make(map[blockKey]*resultBlock)
	}
	o.blocks[key], o.order = new(resultBlock), append(o.order, key)
	return o.blocks[key]
}

func (o *recentOutcomes) lookup(group domain.GroupID, kind domain.Kind, seq uint64) Result {
	b := o.blocks[blockKey{group, kind, seq / blockSequences}]
	if b == nil || b.codes[seq%blockSequences] == 0 {
		return Result{}
	}
	return b.results[b.codes[seq%blockSequences]-1]
}

func (o *recentOutcomes) release(account *tenancy.MemoryAccount) {
	account.Add(tenancy.MemoryCaches, -int64(len(o.order))*blockBytes)
	*o = recentOutcomes{}
}

// MessageOutcome is what a coordinator knows about one sequence of its queue in one group.
type MessageOutcome struct {
	Done     bool   `json:"done,omitempty"`
	First    Result `json:"first,omitzero"`
	Redriven Result `json:"redriven,omitzero"` // of its latest redrive to the group
	// Counters is the evidence for a settled message without a First.
	Counters *groupstate.Counters `json:"tally,omitempty"`
	// Letters is the number of dead letters that the group has counted, or 0 while it is storing another.
	Letters uint64 `json:"letters,omitempty"`
}

// maxRedrivenSources bounds outcomeContext.sources. The outcomes of further messages in flight are not recorded.
const maxRedrivenSources = 1000

// outcomeContext is what a group needs to know about its settlements beyond their sequences. Coordinator.mu guards it.
type outcomeContext struct {
	destination domain.QueueID // of the copies whose batch a forwarder is settling
	// sources has the queue's sequence for each redriven message that was delivered and has no outcome yet.
	sources map[uint64]uint64
}

// recordSources records the original sequences of the redriven messages in a batch. The caller holds Coordinator.mu.
func (buf *readBuffer) recordSources(batch []leasedMessage) {
	if buf.kind != domain.Redriven {
		return
	}
	if buf.group.settling.sources == nil {
		buf.group.settling.sources = make(map[uint64]uint64)
	}
	for _, m := range batch {
		source, _ := strconv.ParseUint(m.Found.Header.Get(schema.HeaderSource), 10, 64) // 0 if unknown
		if source > 0 && len(buf.group.settling.sources) < maxRedrivenSources {
			buf.group.settling.sources[m.Seq] = source
			buf.group.coord.recent.record(buf.group.coord.store.Memory, buf.group.ref.Group, buf.kind, groupstate.Run{source, source}, Result{}) // an earlier redrive's is outdated
		}
	}
}

// recordOutcome is called once for each live or redriven message that gets an outcome here. The caller holds Coordinator.mu.
func (buf *readBuffer) recordOutcome(run groupstate.Run, o domain.Outcome) {
	g, r := buf.group, Result{Outcome: o, Gen: buf.Gen()}
	switch {
	case g.coord.endedBy != nil:
		return
	case o == domain.OutcomeUnknown:
		r = Result{}
	case g.pusher() != nil:
		if g.pusher().countOutcome(run, o); o == domain.OutcomeDeadLettered {
			r.Destination = g.pusher().deadLetterQueue
		}
	case o == domain.OutcomeDeadLettered && g.forSQS:
		r.Destination = g.coord.Queue.DeadQueue()
	case o == domain.OutcomeDeadLettered, o == domain.OutcomeAcknowledged:
		r.Destination = buf.group.settling.destination
	}
	if buf.kind == domain.Live {
		g.coord.recent.record(g.coord.store.Memory, g.ref.Group, buf.kind, run, r)
		return
	}
	for seq, source := range buf.group.settling.sources {
		if run[0] <= seq && seq <= run[1] {
			g.coord.recent.record(g.coord.store.Memory, g.ref.Group, buf.kind, groupstate.Run{source, source}, r)
			delete(buf.group.settling.sources, seq)
		}
	}
}

// messageOutcome returns what is known about one sequence. The caller holds Coordinator.mu.
func (buf *readBuffer) messageOutcome(seq uint64) MessageOutcome {
	if buf.kind != domain.Live || seq == 0 {
		return MessageOutcome{}
	}
	recent, group := &buf.group.coord.recent, buf.group.ref.Group
	o := MessageOutcome{Done: buf.Done(seq), First: recent.lookup(group, domain.Live, seq), Redriven: recent.lookup(group, domain.Redriven, seq)}
	if live, _, redriven, ok := buf.group.counters(Retained{}); ok && o.Done && o.First.Outcome == "" {
		o.Counters, o.Letters = &live, live.Total[groupstate.DeadLettered]+redriven.Total[groupstate.DeadLettered]
		for _, l := range buf.group.buffers {
			if len(l.FirstDying(1)) > 0 {
				o.Letters = 0
			}
		}
	}
	return o
}
