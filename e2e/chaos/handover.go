package chaos

import (
	"context"
	"os"
	"path/filepath"
	"time"

	"dms/e2e/overlay/planted"
	"dms/e2e/workload"
)

const handoversFor = 20 * time.Second

// forceHandovers restarts the nodes into the restless build, waits until that fault window has closed, and then forces handovers.
func forceHandovers(ctx context.Context, f *field) error {
	file := filepath.Join(f.cluster.dir, "handovers")
	for _, n := range f.cluster.nodes {
		if err := n.stop(ctx); err != nil {
			f.complain("stop of %s: %.600v", n.name, err)
		}
		if err := n.startAs(restless, planted.Variable+"="+file); err != nil {
			return err
		}
		if err := f.whole(ctx); err != nil {
			return err
		}
	}
	f.recovered = f.world.Now()
	workload.Pause(ctx, settle)
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		return err
	}
	workload.Pause(ctx, handoversFor)
	f.world.NoteHandovers(f.recovered+settle, f.world.Now()+time.Second)
	handovers, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	if f.note("%d handovers", len(handovers)); len(handovers) == 0 {
		f.complain("no coordinator handed over")
	}
	return os.Remove(file)
}
