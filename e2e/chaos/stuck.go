package chaos

import (
	"context"
	"errors"
	"os"
	"path/filepath"

	"dms/e2e/overlay"
	"dms/e2e/overlay/planted"
)

// sticks have the engine do what it does now and then when the disk is full: it takes a lock
// twice, and then neither stores nor ends.
func sticks() []overlay.Change {
	const member = "deploy/engine/server.go"
	return []overlay.Change{
		{File: member, Old: "shutdownLimit = 30 * time.Second", New: "shutdownLimit = 2 * time.Second"},
		overlay.Before(member, "		m.server.Shutdown()\n		m.server.WaitForShutdown()\n		if also", "if planted.Told() { select {} }"),
		overlay.Before("deploy/engine/storagehealth.go", "!m.server.JetStreamEnabled():", "planted.Told() ||"),
	}
}

// stick lets the storage of a queue's leader fail and not end, and waits until the node's
// process has put another in its own place.
func stick(ctx context.Context, f *field) error {
	n := f.leader()
	if err := n.stop(ctx); err != nil {
		f.complain("stop of %s: %.600v", n.name, err)
	}
	file := filepath.Join(f.cluster.dir, "stuck")
	if err := n.startAs(stuck, planted.Variable+"="+file); err != nil {
		return err
	}
	if err := f.whole(ctx); err != nil {
		return err
	}
	process, before := n.process(), f.cluster.leaders.said(n.index)
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		return err
	}
	limited, cancel := context.WithTimeout(ctx, startLimit)
	defer cancel()
	err := await(limited, n.name+" to start itself again", func() error {
		if f.cluster.leaders.said(n.index).again == before.again {
			return errors.New("it has not")
		}
		return nil
	})
	if err != nil {
		return err
	}
	f.note("%s started itself again as process %d", n.name, process.Pid())
	return f.whole(ctx)
}
