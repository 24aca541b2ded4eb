package delay

import (
	"uuid"

	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/tenancy/storage/jsclient"

	lru "github.com/hashicorp/golang-lru/v2"
)

// maxHints entries of about 128 bytes take 1 MiB.
const maxHints = 8192

// hints has the sequences of the messages that recent searches have read, because messages that were sent together are often
// cancelled together. A hint only says where a search begins, so it may be outdated, or from another project. A nil *hints is empty.
type hints struct{ sequences *lru.Cache[uuid.UUID, uint64] }

func newHints() *hints {
	sequences, _ := lru.New[uuid.UUID, uint64](maxHints) // the size is valid
	return &hints{sequences}
}

func (h *hints) add(m jsclient.Message) {
	if id, err := uuid.Parse(string(schema.IDOf(m))); h != nil && err == nil && schema.QueueInSubject(m.Subject) != "" { // not a tombstone
		h.sequences.Add(id, m.Seq)
	}
}

// take returns and removes a hint.
func (h *hints) take(message domain.MessageID) (seq uint64, ok bool) {
	if id, err := uuid.Parse(string(message)); h != nil && err == nil {
		seq, ok = h.sequences.Peek(id)
		h.sequences.Remove(id)
	}
	return seq, ok
}
