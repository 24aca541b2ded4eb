package home

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"dms/mapping/dms"
	"dms/mapping/layout"
	"dms/tenancy/streams"
)

var errMissingPage = errors.New("a page of the journal is missing")

// awaitPages is readAll, and asks again while neither the replica that answers nor the leader has a page.
func (j *journal) awaitPages(ctx context.Context) ([]page, error) {
	for end := time.Now().Add(pagesWait); ; {
		pages, err := j.readAll(ctx)
		if !errors.Is(err, errMissingPage) {
			return pages, err
		}
		if time.Now().After(end) {
			j.s.Host.Damaged()
			return nil, dms.Wrap(dms.Unavailable, err)
		}
		if !streams.Sleep(ctx, streams.FirstPause) {
			return nil, context.Cause(ctx)
		}
	}
}

// readAll reads the pages from the latest snapshot to the last, and counts their bytes. It returns errReplaced if it meets a later one.
func (j *journal) readAll(ctx context.Context) ([]page, error) {
	return j.readThrough(ctx, func(from uint64) ([]streams.Message, error) {
		return j.s.Scan(ctx, layout.GroupsStream, j.subject, from, pagesAtOnce, pagesBytes)
	})
}

// readThrough is readAll with a replica. What that lacks is read from the leader: the nearest one answers each time, also
// while it is behind or damaged.
func (j *journal) readThrough(ctx context.Context, replica func(from uint64) ([]streams.Message, error)) ([]page, error) {
	r := pagesRead{j: j, next: max(j.from, 1)}
	j.size, j.since = 0, 0
	for r.last < j.last {
		batch, err := replica(r.next)
		if err != nil {
			return nil, err
		}
		if err = r.add(batch...); len(batch) == 0 || errors.Is(err, errMissingPage) {
			if err = r.addFromLeader(ctx); err == nil && len(batch) > 0 {
				j.s.Host.Damaged() // the replica has later pages
			}
		}
		if err != nil {
			return nil, err
		}
	}
	return r.pages, nil
}

// pagesRead are those of a journal so far.
type pagesRead struct {
	j          *journal
	pages      []page
	last, next uint64 // sequence of the last one, and from which the next is looked for
}

func (r *pagesRead) addFromLeader(ctx context.Context) error {
	m, err := r.j.s.Next(ctx, layout.GroupsStream, r.j.subject, r.next)
	if err != nil {
		return err
	}
	if m == nil {
		return fmt.Errorf("%w: after %d of %d", errMissingPage, r.last, r.j.last)
	}
	return r.add(*m)
}

// add takes pages as long as each follows the one before.
func (r *pagesRead) add(batch ...streams.Message) error {
	j := r.j
	for _, m := range batch {
		if m.Seq > j.last {
			return errReplaced
		}
		var p page
		if err := json.Unmarshal(m.Payload, &p); err != nil {
			return fmt.Errorf("journal %s: page %d: %w", j.subject, m.Seq, err)
		}
		switch {
		case p.Snapshot && p.Part == 0:
			r.pages, j.size, j.since = nil, 0, 0
		case !p.follows(m.Seq, r.last):
			return fmt.Errorf("%w: %d does not follow %d", errMissingPage, m.Seq, r.last)
		}
		if p.Snapshot {
			j.size += len(m.Payload)
		} else {
			j.since += len(m.Payload)
		}
		r.pages, r.last, r.next = append(r.pages, p), m.Seq, m.Seq+1
	}
	return nil
}
