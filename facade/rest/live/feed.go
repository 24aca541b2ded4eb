package live

import (
	"bytes"
	"cmp"
	"crypto/rand"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
)

// maxWaits is how many incomplete reads of a new topic are ignored. After that, the result counts as complete.
const maxWaits = 5

// maxGone is how many removed items a topic keeps. A client that was disconnected for longer gets everything again.
const maxGone = 1000

type Item struct {
	ID    string // within its topic
	Owner string // the object that it belongs to, for clients with restricted access
	Data  []byte // JSON
	// Less, if set, is for clients that may see only a part of Data. It changes together with Data.
	Less []byte
}

// Seen is the result of one read.
type Seen struct {
	// Topics are those that could be read. The others stay as they are.
	Topics map[string][]Item
	// Unsure reports whether an item that was not found now may still exist. nil means never.
	Unsure func(topic string, i Item) bool
	// Partial are the topics with items that exist and were not found now.
	Partial map[string]bool
}

// Update holds the changes in a topic.
type Update struct {
	Topic   string
	Full    bool // Changed has all items; otherwise the others are as before
	Changed []Item
	Removed []Item // without Data
}

// feed keeps the current items. Several goroutines may use it.
type feed struct {
	run string // distinguishes its marks from those of other feeds and nodes

	mu      sync.Mutex
	count   uint64
	topics  map[string]*topic
	waits   map[string]int // incomplete reads of a new topic
	changed chan struct{}  // closed at the next change
}

type topic struct {
	floor uint64 // items that were removed up to this count are dropped
	items map[string]*entry
	gone  int
}

type entry struct {
	Item
	count uint64 // of its last change
	gone  bool
}

func newFeed() *feed {
	return &feed{run: rand.Text()[:10], topics: make(map[string]*topic), waits: make(map[string]int), changed: make(chan struct{})}
}

// see compares the items with the latest read.
func (f *feed) see(s Seen) {
	f.mu.Lock()
	defer f.mu.Unlock()
	next := f.count + 1
	changed := false
	for name, items := range s.Topics {
		t := f.topics[name]
		if t == nil && s.Partial[name] && f.waits[name] < maxWaits {
			f.waits[name]++
			continue
		}
		if t == nil {
			// The first read is a change even if it has found nothing, because clients did not know that.
			t = &topic{items: make(map[string]*entry), floor: next}
			f.topics[name] = t
			changed = true
		}
		there := make(map[string]bool, len(items))
		for _, i := range items {
			there[i.ID] = true
			e := t.items[i.ID]
			if e != nil && !e.gone && e.Owner == i.Owner && bytes.Equal(e.Data, i.Data) {
				continue
			}
			if e != nil && e.gone {
				t.gone--
			}
			t.items[i.ID] = &entry{Item: i, count: next}
			changed = true
		}
		for id, e := range t.items {
			if e.gone || there[id] || s.Unsure != nil && s.Unsure(name, e.Item) {
				continue
			}
			e.gone, e.count, e.Data, e.Less = true, next, nil, nil
			t.gone++
			changed = true
		}
		t.forget()
	}
	if changed {
		f.count = next
		close(f.changed)
		f.changed = make(chan struct{})
	}
}

// forget drops the oldest removed items if there are too many.
func (t *topic) forget() {
	if t.gone <= maxGone {
		return
	}
	var gone []*entry
	for _, e := range t.items {
		if e.gone {
			gone = append(gone, e)
		}
	}
	slices.SortFunc(gone, func(a, b *entry) int { return cmp.Compare(a.count, b.count) })
	for _, e := range gone[:len(gone)-maxGone/2] {
		t.floor = max(t.floor, e.count)
		delete(t.items, e.ID)
		t.gone--
	}
}

// since returns the changes after a count, ordered by id, and a channel that is closed at the next change.
func (f *feed) since(after uint64) (now uint64, updates []Update, more <-chan struct{}) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, name := range slices.Sorted(maps.Keys(f.topics)) {
		t := f.topics[name]
		u := Update{Topic: name, Full: after < t.floor}
		for _, e := range t.items {
			switch {
			case e.gone && !u.Full && e.count > after:
				u.Removed = append(u.Removed, e.Item)
			case !e.gone && (u.Full || e.count > after):
				u.Changed = append(u.Changed, e.Item)
			}
		}
		if !u.Full && len(u.Changed)+len(u.Removed) == 0 {
			continue
		}
		byID := func(a, b Item) int { return cmp.Compare(a.ID, b.ID) }
		slices.SortFunc(u.Changed, byID)
		slices.SortFunc(u.Removed, byID)
		updates = append(updates, u)
	}
	return f.count, updates, f.changed
}

// mark returns a count in the form that clients keep.
func (f *feed) mark(count uint64) string { return fmt.Sprintf("%s.%d", f.run, count) }

// parse reads a mark. The result is 0 for the mark of another feed, and for "".
func (f *feed) parse(mark string) uint64 {
	text, ok := strings.CutPrefix(mark, f.run+".")
	if !ok {
		return 0
	}
	n, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		return 0
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if n > f.count {
		return 0
	}
	return n
}
