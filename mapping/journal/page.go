package journal

import (
	"fmt"
	"strings"

	"dms/mapping/domain"
	"dms/mapping/groupstate"
	"dms/mapping/schema"
	"dms/tenancy/storage/jsclient"
)

const (
	// maxPage is the approximate size limit of a page, in bytes.
	maxPage = 400 << 10
	// maxRuns limits the runs of one operation in a page.
	maxRuns = 8000
)

// Page is one message of a journal. Its JSON is a stored format.
type Page struct {
	Writer   string `json:"home"`               // the node's name, a dot, and an ID of the coordinator
	Number   uint64 `json:"number"`             // counts the writer's pages
	After    uint64 `json:"after,omitempty"`    // sequence of the previous page; set only if Part is 0
	Part     int    `json:"part,omitempty"`     // index among the pages of one write
	Snapshot bool   `json:"snapshot,omitempty"` // the write replaces all earlier pages
	From     uint64 `json:"from,omitempty"`     // sequence of the latest snapshot; not set in a snapshot
	Pending  bool   `json:"out,omitempty"`      // the queue needs a coordinator even without requests
	Ended    bool   `json:"ended,omitempty"`    // the writer has stopped serving

	States        map[string][]groupstate.Op `json:"lines,omitempty"` // by StateName
	RetainedRange RetainedRange              `json:"extent,omitzero"`
	LastKey       *KeyRuns                   `json:"last_key,omitempty"` // an optional hint, written occasionally
}

// RetainedRange describes the messages that remain in a queue that deletes consumed messages.
type RetainedRange struct {
	Removed uint64 `json:"removed,omitempty"` // messages up to this sequence remain only if they were copied
	Count   uint64 `json:"count,omitempty"`   // number of copies
	First   uint64 `json:"first,omitempty"`   // sequence of the first copy
	Epoch   string `json:"epoch,omitempty"`   // of the stream that holds the copies
	// Copies is never modified in place. Pages omit it while it is unchanged.
	Copies groupstate.SeqRanges `json:"copies,omitempty"`
}

// KeyRuns are ranges at the end of a FIFO queue whose messages all have the same group key, or none.
type KeyRuns struct {
	Key    uint64               `json:"key,omitempty"`
	Ranges groupstate.SeqRanges `json:"runs"`
	After  uint64               `json:"after,omitempty"` // nothing is known up to this sequence
}

// Node returns the name of the node that wrote the page. It is empty for the zero page.
func (p Page) Node() string {
	node, _, _ := strings.Cut(p.Writer, ".")
	return node
}

// snapshotSeq returns the sequence of the latest snapshot, given that p is the last page and is stored at seq.
func (p Page) snapshotSeq(seq uint64) uint64 {
	if p.Snapshot {
		return seq - uint64(p.Part)
	}
	return p.From
}

// follows reports whether p, stored at seq, is the direct successor of the page at previous.
func (p Page) follows(seq, previous uint64) bool {
	return p.Part > 0 && seq == previous+1 || p.Part == 0 && p.After == previous
}

func subjectOf(queue domain.QueueID) string { return schema.JournalPrefix + schema.QueueToken(queue) }

// StateName is the key under which pages store a group's state for one kind of message.
func StateName(id domain.GroupID, kind domain.Kind) string {
	return fmt.Sprintf("%s.%d", schema.GroupToken(id), kind)
}

// ParseStateName reverses StateName.
func ParseStateName(name string) (domain.GroupID, domain.Kind, error) {
	key, kind, _ := strings.Cut(name, ".")
	if len(key) == 32 && len(kind) == 1 {
		id, err := domain.ParseGroupID("g-" + schema.Hyphenate(key))
		return id, domain.Kind(kind[0] - '0'), err
	}
	return "", 0, fmt.Errorf("invalid consumer-group name %q in the journal", name)
}

// splitPages divides operations into pages of at most maxPage bytes. Each page gets the other fields of header.
func splitPages(lines map[string][]groupstate.Op, header Page) []Page {
	pages, size := []Page{header}, 0
	add := func(name string, o groupstate.Op) {
		n := 200 + 24*(len(o.Seqs)+len(o.Keys)+2*len(o.Ranges)+2*len(o.Longer))
		if o.Reason != "" {
			n += len(jsclient.JSON(o.Reason))
		}
		if size += n; size > maxPage {
			header.Part++
			header.RetainedRange.Copies = nil
			pages, size = append(pages, header), n
		}
		p := &pages[len(pages)-1]
		if p.States == nil {
			p.States = make(map[string][]groupstate.Op)
		}
		p.States[name] = append(p.States[name], o)
	}
	for name, ops := range lines {
		for _, o := range ops {
			for ; len(o.Ranges) > maxRuns; o.Ranges = o.Ranges[maxRuns:] {
				add(name, groupstate.Op{Do: o.Do, Ranges: o.Ranges[:maxRuns]})
			}
			add(name, o)
		}
	}
	return pages
}
