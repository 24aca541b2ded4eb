package audit

import (
	"slices"
	"time"

	"dms/tenancy"
)

const MaxPage = 200 // records

// Query selects records of a trail.
type Query struct {
	From, To      time.Time // time in the record; From is included, To is not; zero is no limit
	Action, Actor string    // empty is any
	Kind          Kind      // empty is any
	Queue         string    // ID of a queue that the record names; empty is any
	OldestFirst   bool
	Limit         int    // 1 to MaxPage
	After         uint64 // Page.Next of the page before; 0 for the first page
}

// Selects reports whether a record passes all filters of the query.
func (q Query) Selects(r Record) bool {
	return (q.From.IsZero() || !r.Time.Before(q.From)) && (q.To.IsZero() || r.Time.Before(q.To)) &&
		(q.Kind == "" || r.Kind == q.Kind) && (q.Queue == "" || r.namesQueue(q.Queue)) && r.Matches(q.Action, q.Actor)
}

// namesQueue reports whether the queue was changed, browsed, or made the destination of messages.
func (r Record) namesQueue(id string) bool {
	o := r.Object
	return o.Queue == id || o.Destination == id || slices.Contains(o.Queues, id) || slices.Contains(o.Targets, id) ||
		slices.ContainsFunc(r.Counts, func(c Count) bool { return c.Queue == id })
}

// Entry is a stored record.
type Entry struct {
	Sequence uint64
	Record   Record
	Hash     []byte
}

type Page struct {
	Entries []Entry
	// Next is the After of the next page, or 0 if there is none. A page can have few or no records
	// although there is a next one, because one search only scans a limited number.
	Next uint64
}

// Report is the result of checking a whole trail.
type Report struct {
	First, Last uint64 // sequences; both 0 if there never was a record
	Records     int64
	From, To    time.Time // times of the first and the last record
	Head        []byte    // hash of the last record; if it is noted down, later changes before it show
	Broken      *Break    // nil if the chain is intact
}

// Break is the first mistake in a chain.
type Break struct {
	Sequence uint64
	Reason   string
}

func (b *Break) Error() string { return b.Reason }

// Service stands for the service's own trail. It has the calls of operators, and rejections of
// callers that belong to no project.
const Service = tenancy.Control
