package repair

import (
	"context"
	"log/slog"
	"slices"
	"sync/atomic"

	"dms/deploy/disk"
	"dms/deploy/engine"
	"dms/tenancy/storage/noderpc"
)

// Options configure a Repairer.
type Options struct {
	Supervisors []*engine.Supervisor // of the embedded servers in this process; none in dms dev
	Members     noderpc.Members      // all embedded servers of the cluster
	Encrypted   bool                 // the stored files cannot be parsed
	// Disk returns the state of the disk that holds a server's data.
	Disk func(member string) disk.State
	// Go runs work in the background. The work's context must end before a stop function of the
	// Repairer is called.
	Go  func(work func(context.Context)) (wait func())
	Log *slog.Logger
}

// Repairer repairs the replicas of one node. Its parts start as the node's start allows:
// WatchStalls and YieldCorruptRecords before there is a quorum, StartScrub after.
type Repairer struct {
	o        Options
	scrub    atomic.Pointer[[]serverScrub] // nil until StartScrub
	suspects chan struct{}                 // a reader has found a replica that looks corrupt
	lastSkip atomic.Int64
}

// New returns a Repairer with none of its parts started.
func New(o Options) *Repairer { return &Repairer{o: o, suspects: make(chan struct{}, 1)} }

// startEach calls start for each embedded server. The caller must call stop even after an error.
func (r *Repairer) startEach(start func(*engine.Supervisor) (stop func(), err error)) (stop func(), err error) {
	var stops []func()
	stop = func() {
		for _, end := range slices.Backward(stops) {
			end()
		}
	}
	for _, one := range r.o.Supervisors {
		end, err := start(one)
		if err != nil {
			return stop, err
		}
		stops = append(stops, end)
	}
	return stop, nil
}
