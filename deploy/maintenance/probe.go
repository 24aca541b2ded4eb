package maintenance

import (
	"context"
	"errors"
	"path/filepath"
	"time"

	"dms/deploy/membership"
	"dms/deploy/node/task"
	"dms/deploy/space"
	"dms/monitor"
	"dms/tenancy/base/files"
	"dms/tenancy/storage/kv"
	"dms/tenancy/storage/noderpc"
)

const (
	probeEvery   = 10 * time.Second
	probeTimeout = 10 * time.Second
	probeFile    = "probe"
)

type prober struct {
	disks    space.Disks
	key      string // of the record that is committed
	store    *kv.Bucket
	probes   *monitor.Probes
	revision uint64
}

func (p *prober) once(ctx context.Context) error {
	var errs []error
	for _, d := range p.disks {
		start := time.Now()
		err := files.Write(filepath.Join(d.Dir, probeFile), []byte(start.UTC().Format(time.RFC3339Nano)))
		if err == nil {
			p.probes.Synced(ctx, time.Since(start))
		}
		errs = append(errs, err)
	}
	within, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	start := time.Now()
	failed := p.commit(within)
	if failed == nil {
		p.probes.Committed(ctx, time.Since(start))
	}
	return errors.Join(append(errs, failed)...)
}

// commit replaces the record of the node. An earlier run may have left one.
func (p *prober) commit(ctx context.Context) error {
	revision, err := p.store.Put(ctx, p.key, []byte(time.Now().UTC().Format(time.RFC3339Nano)), p.revision)
	if errors.Is(err, kv.ErrConflict) {
		existing, err := p.store.Get(ctx, p.key)
		p.revision = existing.Revision
		return err // measured the next time
	}
	if err == nil {
		p.revision = revision
	}
	return err
}

// StartProbes measures the latency of the disks and of the cluster.
func StartProbes(tasks *task.Group, nodes *noderpc.Endpoint, records *kv.Bucket, disks space.Disks, probes *monitor.Probes) (wait func()) {
	p := &prober{disks: disks, key: membership.ProbePrefix + nodes.Name, store: records, probes: probes}
	return tasks.Check(probeEvery, nodes.Log, "storage probe failed", p.once)
}
