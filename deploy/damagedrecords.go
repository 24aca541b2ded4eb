package deploy

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"time"

	"dms/deploy/engine"
	"dms/deploy/scrub"
	"dms/tenancy/accounts"
)

// A leader that cannot read a record says that there is none. No node starts without the service's own records, and replicas are
// compared only by nodes that have started. So until then a node keeps its damaged replicas of these from leading.

const (
	bucketPrefix = "KV_" // begins the names of streams of records
	yieldEvery   = 500 * time.Millisecond
)

// yieldDamagedRecords reads the files of the service's own records, and gives up the lead of damaged ones until the scrubber runs.
func (n *Node) yieldDamagedRecords(ctx context.Context) (stop, error) {
	if n.config.Disk.Encrypted {
		return nil, nil
	}
	account, err := n.tenants.accounts.ID(accounts.Control)
	if err != nil {
		return nil, err
	}
	for _, one := range n.storage.Supervisors() {
		damaged, err := damagedBuckets(ctx, one, account)
		if err != nil { // the scrubber tries again
			n.log.LogAttrs(ctx, slog.LevelWarn, "the service's own records could not be checked", slog.Any("err", err))
		}
		for _, stream := range damaged {
			n.log.LogAttrs(ctx, slog.LevelWarn, "a replica of the service's own records is damaged, and kept from leading", slog.String("stream", stream))
			n.background.start(func(ctx context.Context) {
				for again := true; again && n.scrubbers() == nil; again = sleep(ctx, yieldEvery) {
					if m := one.Member(); m != nil {
						_ = m.StepAside(account, stream) // it is tried again
					}
				}
			})
		}
	}
	return nil, nil
}

// damagedBuckets returns the streams of records of an account in whose files the member has a damaged one.
func damagedBuckets(ctx context.Context, one *engine.Supervisor, account string) (damaged []string, err error) {
	m := one.Member()
	if m == nil {
		return nil, engine.ErrStopped
	}
	all, err := m.Replicas()
	for _, r := range all {
		if r.Account != account || !strings.HasPrefix(r.Stream, bucketPrefix) {
			continue
		}
		bad, err := scrub.Check(ctx, one.Store(), scrub.Key{Account: account, Stream: r.Stream})
		if err != nil {
			return damaged, fmt.Errorf("read stream %s: %w", r.Stream, err)
		}
		if bad != "" {
			damaged = append(damaged, r.Stream)
		}
	}
	return damaged, err
}
