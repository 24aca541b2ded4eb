package scrub

import (
	"cmp"
	"encoding/binary"
	"encoding/json"
	"io"
	"log/slog"
	"os"
	"slices"
	"time"

	"dms/tenancy/base/files"
)

const saveCursorEvery = time.Minute

// position is where a read of all streams continues. Streams are read in the order of their keys.
type position struct {
	Key
	Created int64  `json:"made"`
	Seq     uint64 `json:"seq"` // the beginning of a range, so that checksums stay comparable
}

// cursor keeps the position of the scheduled read across restarts. A nil cursor starts at the beginning and keeps nothing.
type cursor struct {
	path    string
	log     *slog.Logger
	at      position
	savedAt time.Time
	held    bool
}

// loadCursor starts at the beginning if the file is missing or unreadable.
func loadCursor(path string, log *slog.Logger) *cursor {
	if path == "" {
		return nil
	}
	c := &cursor{path: path, log: log, savedAt: time.Now()}
	if text, err := os.ReadFile(path); err != nil || json.Unmarshal(text, &c.at) != nil {
		c.at = position{}
	}
	return c
}

func compareKeys(a, b Key) int {
	return cmp.Or(cmp.Compare(a.Account, b.Account), cmp.Compare(a.Stream, b.Stream))
}

// remaining returns the replicas, or their parts, that are still to be read.
func (c *cursor) remaining(all []Replica) (rest []Replica) {
	if c == nil {
		return all
	}
	for _, r := range all {
		if r.Key == c.at.Key && r.Created == c.at.Created && r.Whole && r.First < c.at.Seq && c.at.Seq <= r.Last {
			r = r.part(c.at.Seq, r.Last)
		}
		if compareKeys(r.Key, c.at.Key) >= 0 {
			rest = append(rest, r)
		}
	}
	slices.SortFunc(rest, func(a, b Replica) int { return compareKeys(a.Key, b.Key) })
	return rest
}

// part narrows a replica to a range of sequences, and estimates its size.
func (r Replica) part(first, last uint64) Replica {
	r.Bytes = min(r.Bytes, r.Bytes/max(r.Messages, 1)*(last+1-first))
	r.First, r.Last = first, min(last, r.Last)
	return r
}

// resumesAt reports whether the read of the current stream was interrupted at the sequence.
func (c *cursor) resumesAt(seq uint64) bool { return c != nil && seq > 0 && c.at.Seq == seq }

func (c *cursor) enter(r Replica) {
	if c != nil && !c.held && (r.Key != c.at.Key || r.Created != c.at.Created) {
		c.at = position{Key: r.Key, Created: r.Created}
	}
}

func (c *cursor) advance(seq uint64) {
	if c == nil || c.held {
		return
	}
	if c.at.Seq = max(c.at.Seq, seq); time.Since(c.savedAt) >= saveCursorEvery {
		c.save()
	}
}

// hold keeps the cursor in front of corruption, so that it is found again if the node restarts before the repair.
func (c *cursor) hold() {
	if c != nil {
		c.held = true
	}
}

func (c *cursor) reset() {
	if c != nil {
		c.at = position{}
		c.save()
	}
}

func (c *cursor) save() {
	if c == nil {
		return
	}
	c.savedAt = time.Now()
	text, _ := json.Marshal(c.at) // strings and numbers cannot fail
	if err := files.Replace(c.path, text); err != nil {
		c.log.Warn("failed to save the scrub position", "err", err)
	}
}

// blocksFrom drops the blocks that end before a sequence.
func blocksFrom(blocks []blockFile, seq uint64) []blockFile {
	start := 0
	for i, b := range blocks {
		first := b.firstSequence()
		if first > seq {
			break
		}
		if first > 0 {
			start = i
		}
	}
	return blocks[start:]
}

// firstSequence returns 0 unless the block begins with a message.
func (b blockFile) firstSequence() uint64 {
	f, err := os.Open(b.path)
	if err != nil {
		return 0
	}
	defer f.Close()
	var head [headLength]byte
	_, err = io.ReadFull(f, head[:])
	seq := binary.LittleEndian.Uint64(head[4:])
	if err != nil || seq&(erased|tombstone) != 0 {
		return 0
	}
	return seq
}
