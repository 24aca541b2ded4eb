package trail

import (
	"context"
	"fmt"
	"slices"
	"time"

	"dms/tenancy"
	"dms/tenancy/audit"
	"dms/tenancy/storage/jsclient"
)

const (
	// blockSize is how many records are read at once.
	blockSize = 256
	// behindTries is how often replicas are asked for records that only the leader has yet: for about 3 seconds.
	behindTries = 14
	// maxScan is how many records are looked at for one page.
	maxScan = 8192
	// clockSkew is how far node clocks may differ, and so how much a record's time may exceed the time at which it was stored.
	clockSkew = time.Minute
)

// Page returns the records that the query selects, in the order in which they were stored. If a project has no trail, the page is empty.
func (t *Trail) Page(ctx context.Context, project tenancy.ProjectID, q audit.Query) (audit.Page, error) {
	var page audit.Page
	err := t.withBounds(ctx, project, func(ctx context.Context, l *projectTrail, account *jsclient.Account, first, last uint64) (err error) {
		page, err = l.page(ctx, account, q, first, last)
		return err
	})
	if err != nil {
		return audit.Page{}, fmt.Errorf("read the audit trail of %s: %w", project, err)
	}
	return page, nil
}

// Verify checks the whole chain of the project's trail.
func (t *Trail) Verify(ctx context.Context, project tenancy.ProjectID) (audit.Report, error) {
	var report audit.Report
	err := t.withBounds(ctx, project, func(ctx context.Context, l *projectTrail, account *jsclient.Account, first, last uint64) error {
		v := l.chain.Verify()
		for at := first; at <= last && last > 0; {
			some, err := nextBlock(ctx, account, at, last)
			if err != nil {
				return err
			}
			if len(some) == 0 {
				break // the report lists the missing records
			}
			for _, m := range some {
				if v.Next(m.Seq, m.Payload) != nil {
					report = v.Report(first, last)
					return nil
				}
				at = m.Seq + 1
			}
		}
		if begins, _, err := bounds(ctx, account); err == nil {
			first = begins // records may have expired meanwhile
		}
		report = v.Report(first, last)
		return nil
	})
	if err != nil {
		return audit.Report{}, fmt.Errorf("verify the audit trail of %s: %w", project, err)
	}
	return report, nil
}

// withBounds calls f with the first and the last sequence of the trail. Other nodes can write while f reads.
func (t *Trail) withBounds(ctx context.Context, project tenancy.ProjectID, f func(ctx context.Context, l *projectTrail, account *jsclient.Account, first, last uint64) error) error {
	l, err := t.acquire(project)
	if err != nil {
		return err
	}
	defer t.release(l)
	var account *jsclient.Account
	var first, last uint64
	err = t.with(ctx, project, func(ctx context.Context, l *projectTrail) error {
		return retry(ctx, func(ctx context.Context) error {
			if err := l.open(ctx); err != nil {
				return err
			}
			account = l.account
			var err error
			first, last, err = bounds(ctx, account)
			if jsclient.NoStream(err) {
				l.streamMade = false
			}
			return err
		})
	})
	if err != nil {
		return err
	}
	return f(ctx, l, account, first, last)
}

// nextBlock reads the next records up to last, which the leader has, retrying a lagging replica. Missing records yield nothing.
func nextBlock(ctx context.Context, account *jsclient.Account, from, last uint64) (some []jsclient.Message, err error) {
	tries := 0
	err = retry(ctx, func(ctx context.Context) error {
		some, err = account.Scan(ctx, streamName, subject, from, int(min(blockSize, last-from+1)), blockSize*maxRecord)
		if err == nil && len(some) == 0 {
			if tries++; tries < behindTries {
				return fmt.Errorf("%w: no replica has record %d yet", tenancy.ErrUnavailable, from)
			}
		}
		return err
	})
	for i, m := range some {
		if m.Seq > last {
			return some[:i], err
		}
	}
	return some, err
}

// wholeBlock is nextBlock, but continues where a lagging replica's response ends. A page that is read backwards would skip the rest.
func wholeBlock(ctx context.Context, account *jsclient.Account, from, last uint64) (all []jsclient.Message, err error) {
	for from <= last && len(all) < blockSize {
		some, err := nextBlock(ctx, account, from, last)
		if err != nil || len(some) == 0 {
			return all, err
		}
		all, from = append(all, some...), some[len(some)-1].Seq+1
	}
	return all, nil
}

func (l *projectTrail) page(ctx context.Context, account *jsclient.Account, q audit.Query, first, last uint64) (page audit.Page, err error) {
	end := first // the last record that the query can reach
	if q.OldestFirst {
		first, end = max(first, q.After+1), last
	} else if q.After > 0 {
		last = min(last, q.After-1)
	}
	for scanned := 0; first <= last && last > 0; {
		from := first
		if !q.OldestFirst && last-first >= blockSize {
			from = last - blockSize + 1
		}
		some, err := wholeBlock(ctx, account, from, last)
		switch {
		case err != nil:
			return audit.Page{}, err
		case !q.OldestFirst:
			slices.Reverse(some)
			last = from - 1
		case len(some) == 0:
			return page, nil
		default:
			first = some[len(some)-1].Seq + 1
		}
		for _, m := range some {
			if !q.OldestFirst && !q.From.IsZero() && m.Stored.Before(q.From.Add(-clockSkew)) {
				return page, nil // all other records are older
			}
			scanned++
			if e, _, err := l.chain.Open(m.Seq, m.Payload); err == nil && q.Selects(e.Record) { // Verify reports a record that was tampered with
				page.Entries = append(page.Entries, e)
			}
			if (len(page.Entries) == q.Limit || scanned == maxScan) && m.Seq != end {
				page.Next = m.Seq
				return page, nil
			}
		}
	}
	return page, nil
}
