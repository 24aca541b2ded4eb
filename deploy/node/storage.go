package node

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"dms/deploy/disk"
	"dms/deploy/membership"
	"dms/deploy/node/readiness"
	"dms/deploy/node/servers"
	"dms/deploy/repair"
	"dms/deploy/space"
	"dms/facade/middleware"
	"dms/tenancy/accounts"
	"dms/tenancy/storage/noderpc"

	"github.com/gofrs/flock"
)

// storageStopTimeout limits the shutdown of the embedded server. The leadership transfer takes up to 9 s, and JetStream
// waits 20 s for a replica that is catching up from a failed node.
const storageStopTimeout = 30 * time.Second

// startStorage starts the embedded servers, and reports the progress of their recovery meanwhile.
func startStorage(env *environment, progress *readiness.Progress) (servers.Set, error) {
	done := progress.ReportRecovery(env.background, env.log)
	defer done()
	return env.newStorage(env.config, env.keys, env.parentLog)
}

func stopStorage(ctx context.Context, storage servers.Set) error {
	ctx, cancel := context.WithTimeout(ctx, storageStopTimeout)
	defer cancel()
	return storage.Stop(ctx)
}

// watchStorage fails the node when an embedded server has failed permanently.
func (h *host) watchStorage(ctx context.Context) {
	select {
	case err := <-h.storage.Failed():
		h.state.fail(fmt.Errorf("storage: %w", err))
	case <-ctx.Done():
	}
}

var ErrDirInUse = errors.New("the directory is in use by another dms process")

const lockFile = "lock"

// lockDir creates a directory and locks it against other processes, until the result is called or the process exits.
func lockDir(path string) (stop, error) {
	if err := os.MkdirAll(path, 0o700); err != nil {
		return nil, fmt.Errorf("data directory: %w", err)
	}
	lock := flock.New(filepath.Join(path, lockFile), flock.SetFlag(os.O_RDWR|os.O_CREATE))
	if locked, err := lock.TryLock(); err != nil {
		return nil, fmt.Errorf("data directory: %w", err)
	} else if !locked {
		return nil, fmt.Errorf("%s: %w", path, ErrDirInUse)
	}
	// Keep the lock file. If it were removed, two processes could each lock a different file of that name.
	return func(context.Context) error { return lock.Unlock() }, nil
}

func newRepairer(env *environment, storage servers.Set, members noderpc.Members, disks space.Disks) *repair.Repairer {
	return repair.New(repair.Options{
		Supervisors: storage.Supervisors(), Members: members, Encrypted: env.config.Disk.Encrypted,
		Disk: func(member string) disk.State { return disks.Of(member).State() }, Go: env.background.Go, Log: env.log,
	})
}

func (h *host) yieldCorruptRecords(ctx context.Context) error {
	account, _, err := accounts.Token(servers.AccountOptions(h.config, h.keys), servers.ControlProject(h.config, 0))
	if err != nil {
		return err
	}
	return h.repair.YieldCorruptRecords(ctx, account)
}

// startReplicaUpkeep starts to move and to scrub replicas. Both need this node's replicas to be complete. busy reports whether
// clients are waiting for the disk.
func startReplicaUpkeep(s *sequence, c *core, tracker *membership.Tracker, busy func() bool) error {
	s.begin("moves")
	if server := servers.Sole(c.storage); server != nil { // replicas do not move between the servers of one process
		mover := newMover(c.environment, c.control, server, tracker)
		s.onClose(c.background.Every(membership.MoveEvery, mover.Step))
	}

	o := c.config.Scrub
	return s.serve("scrub", func() (func(), error) {
		return c.repair.StartScrub(repair.ScrubOptions{
			Conn: c.control.conn, Store: c.control.records, Run: rand.Text(), Busy: busy,
			AtStart: o.AtStart, Every: o.Every, ReadEvery: o.ReadEvery, BytesPerSecond: int64(o.BytesPerSecond),
		})
	})
}

// servingClients reports whether a send or an acknowledgement is in progress. Polls do not count, since most only wait.
func (n *Node) servingClients() bool {
	r := n.running.Load()
	return r != nil && slices.ContainsFunc(r.facade.Load(), func(l middleware.Load) bool {
		writes := l.Class == "sends" || l.Class == "acks"
		return writes && l.Running > 0
	})
}
