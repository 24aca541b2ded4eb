package deploy

import (
	"context"

	"dms/deploy/disk"
	"dms/deploy/internal/repair"
	"dms/monitor"
	"dms/tenancy/accounts"
)

func (n *Node) watchStalledStreams(context.Context) (stop, error) {
	n.repair = repair.New(repair.Options{
		Supervisors: n.storage.Supervisors(), Members: n.config.Members(), Encrypted: n.config.Disk.Encrypted,
		Disk: func(member string) disk.State { return n.disks.of(member).State() }, Go: n.background.start, Log: n.log,
	})
	if err := n.monitor.GapSkipped(n.repair.LastGapSkipped); err != nil {
		return nil, err
	}
	end, err := n.repair.WatchStalls()
	return closing(end), err
}

func (n *Node) yieldDamagedRecords(ctx context.Context) (stop, error) {
	account, _, err := accounts.Token(accountOptions(n.config, n.keys), controlProject(n.config, 0))
	if err != nil {
		return nil, err
	}
	return nil, n.repair.YieldDamagedRecords(ctx, account)
}

func (n *Node) startScrub(context.Context) (stop, error) {
	c := n.config.Scrub
	end, err := n.repair.StartScrub(repair.ScrubOptions{
		Store: n.control, Run: newRun(),
		AtStart: c.AtStart, Every: c.Every, ReadEvery: c.ReadEvery, BytesPerSecond: int64(c.BytesPerSecond),
	})
	return closing(end), err
}

// scrubbed returns the counts for metrics.
func (n *Node) scrubbed() monitor.Scrubbed {
	c := n.repair.Counts()
	return monitor.Scrubbed{Passes: c.Passes, Readings: c.Readings, Bytes: c.Bytes, Found: c.Found, Repaired: c.Repaired}
}
