package audit

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"dms/tenancy"
)

const (
	// Calls are counted for a minute per record. Continuing rejections extend this up to longest, so they cannot fill a trail.
	minute  = time.Minute
	longest = time.Hour
	// For each project, this many kinds of calls are counted separately. The others are counted together.
	maxUses       = 64
	maxRejections = 16
	maxProjects   = 4096 // that are counted apart
)

// RejectionCounter counts calls for each project. It is safe for concurrent use, and its memory is limited.
type RejectionCounter struct {
	node string

	mu      sync.Mutex
	windows map[window]*counts
}

// window names calls that are written in one record.
type window struct {
	project tenancy.ProjectID
	kind    Kind
}

type counts struct {
	since time.Time // when the first call was counted; zero if none was
	ended time.Time // when the last record was created
	span  time.Duration
	calls map[callKind]*Count
}

// callKind distinguishes calls. Rejections only differ in source and code.
type callKind struct {
	action, subject, key, queue, source, code string
}

// NewRejectionCounter returns a tally. The records get the name of the node.
func NewRejectionCounter(node string) *RejectionCounter {
	return &RejectionCounter{node: node, windows: make(map[window]*counts)}
}

// Add counts one call. It ignores c.Calls.
func (t *RejectionCounter) Add(project tenancy.ProjectID, kind Kind, c Count, now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	w := window{project, kind}
	n, ok := t.windows[w]
	if !ok {
		if len(t.windows) >= 2*maxProjects && project != Service {
			w = window{Service, kind}
			n, ok = t.windows[w]
		}
		if !ok {
			n = &counts{span: minute, calls: make(map[callKind]*Count)}
			t.windows[w] = n
		}
	}
	if n.since.IsZero() {
		n.since = now
	}
	s, limit := callKind{source: c.Source, code: c.Code}, maxRejections
	if kind == Use {
		s, limit = callKind{action: c.Action, subject: c.Actor.Subject, key: c.Actor.KeyID, queue: c.Queue}, maxUses
		c.Source = "" // a caller may call from anywhere
	}
	known, ok := n.calls[s]
	if !ok && len(n.calls) >= limit {
		if kind == Use {
			s, c = callKind{action: c.Action}, Count{Action: c.Action}
		} else {
			s, c = callKind{code: c.Code}, Count{Code: c.Code}
		}
		known, ok = n.calls[s]
	}
	if !ok {
		c.Calls = 0
		known = &c
		n.calls[s] = known
	}
	known.Calls++
}

// Due is a record for the trail of a project.
type Due struct {
	Project tenancy.ProjectID
	Record  Record
}

// Take returns the records whose time is over, or all records.
func (t *RejectionCounter) Take(now time.Time, all bool) []Due {
	t.mu.Lock()
	defer t.mu.Unlock()
	var due []Due
	for w, n := range t.windows {
		switch {
		case n.since.IsZero() && now.Sub(n.ended) > n.span:
			delete(t.windows, w) // the next call is counted for a minute again
		case !n.since.IsZero() && (all || now.Sub(n.since) >= n.span):
			due = append(due, Due{Project: w.project, Record: n.record(w.kind, t.node, now)})
			n.since, n.ended, n.calls = time.Time{}, now, make(map[callKind]*Count)
			if w.kind == Rejection {
				n.span = min(2*n.span, longest)
			}
		}
	}
	slices.SortFunc(due, func(a, b Due) int {
		return cmp.Or(cmp.Compare(a.Project, b.Project), cmp.Compare(a.Record.Kind, b.Record.Kind))
	})
	return due
}

func (n *counts) record(kind Kind, node string, now time.Time) Record {
	since := n.since.UTC()
	r := Record{Time: now.UTC(), Kind: kind, Node: node, Since: &since}
	for _, c := range n.calls {
		r.Counts = append(r.Counts, *c)
	}
	slices.SortFunc(r.Counts, func(a, b Count) int {
		return cmp.Or(-cmp.Compare(a.Calls, b.Calls), cmp.Compare(a.Action, b.Action), cmp.Compare(a.Code, b.Code),
			cmp.Compare(a.Source, b.Source), cmp.Compare(a.Actor.Subject, b.Actor.Subject), cmp.Compare(a.Actor.KeyID, b.Actor.KeyID),
			cmp.Compare(a.Queue, b.Queue))
	})
	return r
}
