//go:build durability

package upgrade

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path"
	"slices"
	"testing"

	"dms/e2e"
	"dms/e2e/cluster"
	"dms/e2e/overlay"
	"dms/e2e/overlay/planted"
)

// migrationSteps are the places before each write of the migration from format 1, in order. Later formats need a subset of them.
var migrationSteps = []struct{ file, place string }{
	{"deploy/node/upgrade.go", `return task.Retry(ctx, env.log, "provision the control account"`},
	{"deploy/node/upgrade.go", `return control.RaiseFormat(`},
	{"deploy/node/tenants.go", `if err := task.Retry(ctx, h.log, "lock out version 0.1.0"`},
	{"deploy/upgrade/migration.go", `if _, err := m.Records.Put(`},
	{"mapping/migrate/groups.go", `err = journal.Seed(`},
	{"mapping/migrate/groups.go", `err = deleteConsumer(ctx, p, schema.StreamName(id), name)`},
	{"mapping/migrate/groups.go", `return p.Records.Purge(`},
	{"mapping/migrate/groups.go", `return deleteConsumer(ctx, p, schema.DelayStream`},
	{"mapping/migrate/migrate.go", `revision, err = p.Records.Put(`},
	{"mapping/migrate/schedules.go", `if _, err := p.Account.Publish(`},
	{"mapping/migrate/schedules.go", `return p.Account.Remove(`},
	{"mapping/migrate/streams.go", `if err := p.Streams.UpdateStream(`},
}

// Each start is killed one step later than the previous one.
func TestAnInterruptedMigrationFinishesAtTheNextStart(t *testing.T) {
	t.Parallel()
	var changes []overlay.Change
	for i, step := range migrationSteps {
		changes = append(changes, overlay.Before(step.file, step.place, fmt.Sprintf(`if planted.Now("step %d") { planted.Crash() }`, i)))
	}
	dir := t.TempDir()
	flags, err := overlay.Flags(t.Context(), dir, changes)
	must(t, err)
	crashing, err := e2e.Build(t.Context(), dir, flags...)
	must(t, err)

	crashAt := ""
	c := startClusterWith(t, cluster.Options{Binary: released[firstRelease], Launch: func(_ int, cmd *exec.Cmd) (*e2e.Process, error) {
		cmd.Env = []string{planted.Variable + "=" + crashAt}
		return e2e.Launch(cmd, os.Stderr)
	}})
	e, url := newClusterEstate(t, c)
	// The import gives these in-flight messages 31 s, which the restarts can outlast. finish still acknowledges them.
	leased := e.orders + "/messages?source=backlog&group_id=" + path.Base(e.leased)
	e.paths = slices.DeleteFunc(e.paths, func(p string) bool { return p == leased })
	delete(e.seen, leased)
	must(t, c.StopAll(t.Context()))
	c.Use(crashing)
	for i, step := range migrationSteps {
		crashAt = fmt.Sprint("step ", i)
		must(t, c.Launch())
		must(t, await(t.Context(), 2*waitLimit, func() error {
			if !slices.ContainsFunc(c.Nodes, hasExited) {
				return errors.New("no node has reached " + step.place)
			}
			return nil
		}))
		must(t, c.KillAll())
	}
	c.Use(present)
	_, err = c.Run(t.Context())
	must(t, err)
	e.check(customerAt(t, c, 0))
	e.finish(customerAt(t, c, 0), url)
}
