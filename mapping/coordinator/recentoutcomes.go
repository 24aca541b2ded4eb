package coordinator

import (
	"slices"

	"dms/mapping/domain"
	"dms/mapping/groupstate"
	"dms/tenancy"
)

// A coordinator caches the outcomes of its latest settlements, at about one byte for each message and group. They are not
// journaled, and are lost with the coordinator.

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

// release empties the buffer.
func (o *recentOutcomes) release(account *tenancy.MemoryAccount) {
	account.Add(tenancy.MemoryCaches, -int64(len(o.order))*blockBytes)
	*o = recentOutcomes{}
}
