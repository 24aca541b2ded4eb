package delay

import (
	"cmp"
	"slices"

	"dms/mapping/schema"
	"dms/tenancy"
)

// Any number of delayed messages may be due at once. A timetable keeps the earliest ones that fit into its project's memory
// budget, and reads the others again after it has moved those.

const (
	// entryCost is the heap size of a delayed message without its subject, header and payload.
	entryCost = 224
	// minEntries is how many messages a timetable may always hold.
	minEntries = 2000
	// maxCachedBytes limits a timetable's headers and payloads. Other payloads are read again when they are due.
	maxCachedBytes = 64 << 20
)

// budget limits the memory of a timetable.
type budget struct {
	entries  int                // 0 means unlimited
	bytes    int                // of headers and payloads
	overflow *schema.DueMessage // the earliest message that did not fit; nil if all did

	chargedEntries, chargedBodies int64
}

func compareDue(a, b *schema.DueMessage) int {
	return cmp.Or(a.Due.Compare(b.Due), cmp.Compare(a.Seq, b.Seq))
}

func bodyCost(d *schema.DueMessage) int {
	return cap(d.Payload) + cap(d.PackedHeader) + len(d.Subject)
}

// updateBudget takes half of the memory that the project's groups and other timetables leave.
func (t *timetable) updateBudget() {
	account := t.config.Memory
	t.budget.entries = int(max((account.Free(tenancy.MemoryGroups)+t.budget.chargedEntries)/2/entryCost, minEntries))
	t.budget.bytes = int(min((account.Free(tenancy.MemoryReadAhead)+t.budget.chargedBodies)/2, maxCachedBytes))
}

func (t *timetable) add(d *schema.DueMessage) {
	if t.budget.overflow != nil && compareDue(d, t.budget.overflow) >= 0 {
		return
	}
	d.PackedHeader, d.Header, d.Payload = slices.Clone(d.StoredHeader()), nil, slices.Clone(d.Payload) // which frees the map and the reply
	if t.size+bodyCost(d) > t.budget.bytes {
		d.Payload, d.PackedHeader, d.Subject = nil, nil, ""
	}
	t.size += bodyCost(d)
	if t.waiting = append(t.waiting, d); t.budget.entries > 0 && len(t.waiting) > t.budget.entries+t.budget.entries/4 {
		t.sort()
	} else if len(t.waiting)%minEntries == 0 && t.budget.entries > 0 { // other timetables may be filling at the same time
		t.charge()
		t.updateBudget()
	}
}

// sort orders the messages by due time, and drops duplicates and those beyond the budget.
func (t *timetable) sort() {
	slices.SortFunc(t.waiting, compareDue)
	t.waiting = slices.CompactFunc(t.waiting, func(a, b *schema.DueMessage) bool { return a.Seq == b.Seq })
	if limit := t.budget.entries; len(t.waiting) > limit {
		t.budget.overflow = t.waiting[limit]
		t.waiting = slices.Delete(t.waiting, limit, len(t.waiting))
	}
	t.size = 0
	for _, d := range t.waiting {
		t.size += bodyCost(d)
	}
	t.charge()
}

// rewind makes the next load find the messages that did not fit.
func (t *timetable) rewind() {
	t.from = t.from.Truncate(schema.Period) // the slot of its runs
	clear(t.slots)
	clear(t.hours)
	t.budget.overflow = nil
}

// charge reports the timetable's memory to the project's account.
func (t *timetable) charge() {
	if len(t.waiting) == 0 {
		t.waiting, t.size = nil, 0
	}
	t.config.Memory.Set(tenancy.MemoryGroups, &t.budget.chargedEntries, int64(len(t.waiting))*entryCost)
	t.config.Memory.Set(tenancy.MemoryReadAhead, &t.budget.chargedBodies, int64(t.size))
}

func (t *timetable) release() {
	t.waiting = nil
	t.charge()
}
