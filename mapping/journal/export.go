package journal

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/mapping/store"
	"dms/tenancy/base/errcode"
	"dms/tenancy/storage/jsclient"
)

// exportAttempts limits how often Export continues because a snapshot replaced pages that it had not read yet.
const exportAttempts = 20

// Export passes the pages of all the project's journals to take, and returns the last sequence. Each journal is complete as
// of some moment after the call began, and may include obsolete pages.
func Export(ctx context.Context, p *store.Project, take func([]jsclient.Message) error) (last uint64, err error) {
	chains := make(map[string]*chain)
	for range exportAttempts {
		ids, end, err := Queues(ctx, p)
		if err != nil {
			return 0, err
		}
		for last < end {
			batch, err := p.Account.ScanToEnd(ctx, schema.GroupsStream, ">", last+1, readPages, readBytes)
			if err != nil {
				return 0, err
			}
			if len(batch) == 0 {
				last = end
				break
			}
			for _, m := range batch {
				if chains[m.Subject] == nil {
					chains[m.Subject] = &chain{}
				}
				if err := chains[m.Subject].add(m); err != nil {
					return 0, err
				}
			}
			if err := take(batch); err != nil {
				return 0, err
			}
			last = batch[len(batch)-1].Seq
		}
		if complete, err := allComplete(ctx, p, ids, chains); complete || err != nil {
			return last, err
		}
	}
	p.Host.Cluster.SuspectCorruption()
	return 0, errcode.Wrap(errcode.Unavailable, errors.New("journal pages are missing"))
}

// allComplete reports whether the journals of the queues were read without gaps. It ignores deleted queues, because a page
// that was written during the deletion can outlive the rest of its journal.
func allComplete(ctx context.Context, p *store.Project, ids []domain.QueueID, chains map[string]*chain) (bool, error) {
	for _, id := range ids {
		if c := chains[subjectOf(id)]; c != nil && !c.broken {
			continue
		}
		if _, err := p.Streams.PresentInfo(ctx, id); !jsclient.NoStream(err) {
			return false, err
		}
	}
	return true, nil
}

// chain tracks the continuity of one exported journal.
type chain struct {
	last   uint64 // sequence of its last page
	broken bool   // a page is missing after the latest snapshot
}

func (c *chain) add(m jsclient.Message) error {
	var p struct { // decoding the operations would be wasted work
		After    uint64 `json:"after"`
		Part     int    `json:"part"`
		Snapshot bool   `json:"snapshot"`
	}
	if err := json.Unmarshal(m.Payload, &p); err != nil {
		return fmt.Errorf("journal %s: page %d: %w", m.Subject, m.Seq, err)
	}
	switch {
	case p.Snapshot && p.Part == 0:
		c.broken = false
	case !(Page{After: p.After, Part: p.Part}).follows(m.Seq, c.last):
		c.broken = true
	}
	c.last = m.Seq
	return nil
}
