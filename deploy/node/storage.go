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
	"dms/deploy/node/servers"
	"dms/deploy/repair"
	"dms/deploy/space"
	"dms/facade/middleware"
	"dms/monitor"
	"dms/tenancy/accounts"
	"dms/tenancy/storage/noderpc"

	"github.com/gofrs/flock"
)

// storageStopTimeout limits the shutdown of the embedded server. The leadership transfer takes up to 9 s, and JetStream
// waits 20 s for a replica that is catching up from a failed node.
const storageStopTimeout = 30 * time.Second

func (n *Node) startStorage(context.Context) (stop, error) {
	defer n.progress.ReportRecovery(n.background, n.log)()
	var err error
	n.storage, err = n.newStorage(n.config, n.keys, n.parentLog)
	if err != nil {
		return nil, err
	}
	n.members = noderpc.Fixed(n.memberNames())
	if server := servers.Sole(n.storage); server != nil {
		n.roster = membership.NewRoster(server, n.memberNames())
		n.members = n.roster
	}
	return func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, storageStopTimeout)
		defer cancel()
		return n.storage.Stop(ctx)
	}, nil
}

func (n *Node) joinCluster(ctx context.Context) (stop, error) {
	n.joining.Store(servers.Sole(n.storage))
	defer n.joining.Store(nil)
	if err := n.storage.Joined(ctx); err != nil {
		return nil, fmt.Errorf("wait for the cluster: %w", err)
	}
	if n.roster != nil {
		n.roster.Poll(ctx) // load the member list now, because later startup steps need it to count a majority
		n.background.Every(membership.RosterEvery, n.roster.Poll)
	}
	return nil, nil
}

func (n *Node) watchDisk(context.Context) (_ stop, err error) {
	n.disks, err = space.WatchDisks(n.config, n.log)
	return closing(n.disks.Close), err
}

var ErrDirInUse = errors.New("the directory is in use by another dms process")

const lockFile = "lock"

func (n *Node) lockDataDir(context.Context) (stop, error) { return lockDir(n.config.DataDir) }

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

func (n *Node) watchStoreLimit(context.Context) (stop, error) {
	n.usage.Watch(n.background, n.cluster.PeerLimitUsed)
	return nil, nil
}

func (n *Node) watchStalledStreams(context.Context) (stop, error) {
	n.repair = repair.New(repair.Options{
		Supervisors: n.storage.Supervisors(), Members: n.members, Encrypted: n.config.Disk.Encrypted,
		Disk: func(member string) disk.State { return n.disks.Of(member).State() }, Go: n.background.Go, Log: n.log,
	})
	if err := n.monitor.GapSkipped(n.repair.LastGapSkipped); err != nil {
		return nil, err
	}
	end, err := n.repair.WatchStalls()
	return closing(end), err
}

func (n *Node) boundCatchUps(context.Context) (stop, error) {
	end, err := n.repair.BoundCatchUps(n.memory)
	return closing(end), err
}

func (n *Node) yieldCorruptRecords(ctx context.Context) (stop, error) {
	account, _, err := accounts.Token(servers.AccountOptions(n.config, n.keys), servers.ControlProject(n.config, 0))
	if err != nil {
		return nil, err
	}
	return nil, n.repair.YieldCorruptRecords(ctx, account)
}

func (n *Node) startScrub(context.Context) (stop, error) {
	c := n.config.Scrub
	end, err := n.repair.StartScrub(repair.ScrubOptions{
		Conn: n.controlConn, Store: n.control, Run: rand.Text(), Busy: n.servingClients,
		AtStart: c.AtStart, Every: c.Every, ReadEvery: c.ReadEvery, BytesPerSecond: int64(c.BytesPerSecond),
	})
	return closing(end), err
}

func (n *Node) scrubbed() monitor.Scrubbed {
	c := n.repair.Counts()
	return monitor.Scrubbed{Passes: c.Passes, Readings: c.Readings, Bytes: c.Bytes, Found: c.Found, Repaired: c.Repaired}
}

// servingClients reports whether a send or an acknowledgement is in progress. Polls do not count, since most only wait.
func (n *Node) servingClients() bool {
	return n.handler.Load() != nil && slices.ContainsFunc(n.facade.Load(), func(l middleware.Load) bool {
		return l.Running > 0 && (l.Class == "sends" || l.Class == "acks")
	})
}
