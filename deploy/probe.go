package deploy

import (
	"context"
	"errors"
	"log/slog"
	"path/filepath"
	"time"

	"dms/deploy/files"
	"dms/mapping/control"
	"dms/monitor"
)

const (
	probeEvery  = 10 * time.Second
	probeWithin = 10 * time.Second
	probeFile   = "probe"
)

// prober writes something small to the disk and to the cluster every few seconds, and measures how
// long that takes.
type prober struct {
	disks    disks
	key      string // of the record that is committed
	store    *control.Store
	probes   *monitor.Probes
	log      *slog.Logger
	revision uint64
}

func (n *Node) startProbes(context.Context) (stop, error) {
	probes, err := n.monitor.Probes()
	if err != nil {
		return nil, err
	}
	p := &prober{
		disks: n.disks, key: "probe." + n.config.Node,
		store: n.control, probes: probes, log: n.log,
	}
	failing := false
	return closing(n.background.every(probeEvery, func(ctx context.Context) {
		err := p.once(ctx)
		// Logged once, not at every tick of an outage.
		if err != nil && ctx.Err() == nil && !failing {
			p.log.LogAttrs(ctx, slog.LevelWarn, "storage probe failed", slog.Any("err", err))
		}
		failing = err != nil
	})), nil
}

func (p *prober) once(ctx context.Context) error {
	var errs []error
	for _, d := range p.disks {
		start := time.Now()
		err := files.Write(filepath.Join(d.dir, probeFile), []byte(start.UTC().Format(time.RFC3339Nano)))
		if err == nil {
			p.probes.Synced(ctx, time.Since(start))
		}
		errs = append(errs, err)
	}
	within, cancel := context.WithTimeout(ctx, probeWithin)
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
	if errors.Is(err, control.ErrConflict) {
		there, err := p.store.Get(ctx, p.key)
		p.revision = there.Revision
		return err // measured the next time
	}
	if err == nil {
		p.revision = revision
	}
	return err
}
