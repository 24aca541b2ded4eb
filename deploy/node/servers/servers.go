// Package servers starts the embedded NATS servers of this process, and reads their state.
package servers

import (
	"context"
	"fmt"
	"log/slog"
	"path/filepath"
	"time"

	"dms/deploy/config"
	"dms/deploy/engine"
	"dms/deploy/keyring"
	"dms/deploy/node/task"
	"dms/deploy/scrub"

	"github.com/nats-io/nats.go"
)

// Set is the embedded servers of this process: one in a multi-node cluster, and three on a single machine.
type Set interface {
	// Ready also waits for the replicas to catch up, but only for a limited time for leaderless streams and lagging Raft logs.
	Joined(context.Context) error
	Ready(context.Context) error
	// Restore reinstalls lost accounts. tokens maps public keys to account JWTs.
	Restore(ctx context.Context, tokens map[string]string) error
	Conn(...nats.Option) (*nats.Conn, error)
	SystemConn(...nats.Option) (*nats.Conn, error)
	// MaxStore returns the storage limit of one server, in bytes.
	MaxStore() (int64, error)
	Stop(context.Context) error
	// Servers returns the running servers.
	Servers() []*engine.Server
	// Supervisors returns the supervisors that restart the servers. dms dev has none.
	Supervisors() []*engine.Supervisor
	// States returns the state of each server, running or not.
	States() []State
	// Serving returns an error while the servers cannot store. It is cheap.
	Serving() error
	// Failed yields an error when a server has failed permanently.
	Failed() <-chan error
}

type State struct {
	Name     string
	Server   *engine.Server // nil while it is down
	Down     error          // the reason, if Server is nil
	Restarts int
}

// quickScanLimit limits the startup check of the most recently written files.
const quickScanLimit = 2 * time.Second

// fullScanLimit limits the check of all files after a corrupt one has stopped the server. The other nodes serve meanwhile.
const fullScanLimit = 30 * time.Minute

// clusterNode is the one server of a node in a multi-node cluster.
type clusterNode struct{ *engine.Supervisor }

// leaderTimeout is how long startup waits for leaderless streams and lagging replicas. Stalled streams resume sooner.
const leaderTimeout = 45 * time.Second

func (m clusterNode) Ready(ctx context.Context) error { return m.ReadyToServe(ctx, leaderTimeout) }

func StartServer(c config.Config, set *keyring.Set, log *slog.Logger) (Set, error) {
	if err := CheckLayout(c); err != nil {
		return nil, err
	}
	o := engineOptions(c, set, log)
	o.Name, o.Dir, o.RouteAddr = c.Node, filepath.Join(c.DataDir, serverDir), c.Cluster.Listen
	for _, p := range c.Cluster.Peers {
		o.Routes, o.Peers = append(o.Routes, p.Address), append(o.Peers, engine.Peer{Name: p.Name, Zone: p.Zone})
		if p.Name == c.Node {
			o.Advertise, o.Zone = p.Address, p.Zone
		}
	}
	m, err := engine.Supervise(o)
	if err != nil {
		return nil, fmt.Errorf("storage: %w", err)
	}
	return clusterNode{m}, nil
}

// corruptionScan returns the check of a server's files that runs before it starts, or nil if they are encrypted.
func corruptionScan(c config.Config, log *slog.Logger) func(store string, thorough bool) error {
	if c.Disk.Encrypted {
		return nil
	}
	return func(store string, thorough bool) error {
		if thorough {
			return scrub.TruncateCorrupt(store, fullScanLimit, log)
		}
		return scrub.TruncateCorrupt(store, quickScanLimit, log)
	}
}

func (s clusterNode) Supervisors() []*engine.Supervisor { return []*engine.Supervisor{s.Supervisor} }

func (s clusterNode) Servers() []*engine.Server {
	if m := s.Server(); m != nil {
		return []*engine.Server{m}
	}
	return nil
}

func (s clusterNode) States() []State { return []State{stateOf(s.Supervisor)} }

func stateOf(s *engine.Supervisor) State {
	return State{Name: s.Name(), Server: s.Server(), Down: s.Down(), Restarts: s.Restarts()}
}

func (s clusterNode) MaxStore() (int64, error) { return maxStore(s.Server()) }

func maxStore(m *engine.Server) (int64, error) {
	if m == nil {
		return 0, fmt.Errorf("storage: %w", engine.ErrStopped)
	}
	info, err := m.Jsz(nil)
	if err != nil {
		return 0, fmt.Errorf("storage: %w", err)
	}
	return info.Config.MaxStore, nil
}

// singleMachine is the three supervised servers of a single-machine cluster.
type singleMachine struct{ *engine.OneMachine }

func StartOneMachine(c config.Config, set *keyring.Set, log *slog.Logger) (Set, error) {
	if err := CheckLayout(c); err != nil {
		return nil, err
	}
	m, err := engine.SuperviseThree(engineOptions(c, set, log))
	if err != nil {
		return nil, fmt.Errorf("storage: %w", err)
	}
	log.Warn("all replicas are on this machine; there is no failover, and losing its disks loses all data")
	return singleMachine{m}, nil
}

func engineOptions(c config.Config, set *keyring.Set, log *slog.Logger) engine.Options {
	return engine.Options{
		Dir: c.DataDir, Keys: set, MaxStore: int64(c.Disk.Limit), Encrypted: c.Disk.Encrypted,
		Accounts: controlAccount(c, set), Prepare: corruptionScan(c, log), Log: log,
		MaxAssets: StreamLimit(c), CatchUpWindow: MemoryBudget(c).CatchUpWindow(),
		DisableRaftOptimizations: c.Cluster.DisableRaftOptimizations,
	}
}

func (s singleMachine) States() (all []State) {
	for _, one := range s.Supervisors() {
		all = append(all, stateOf(one))
	}
	return all
}

func (s singleMachine) MaxStore() (int64, error) { return maxStore(s.Supervisors()[0].Server()) }

func (s singleMachine) Stop(ctx context.Context) error { return abort(ctx, s.Abort) }

// devCluster is the three servers of dms dev. Connections use the first.
type devCluster struct{ *engine.LocalCluster }

func StartDev(c config.Config, set *keyring.Set, log *slog.Logger) (Set, error) {
	// Servers that start together log connection errors until all of them listen. Failed reports real failures.
	if !log.Enabled(context.Background(), slog.LevelInfo) {
		log = nil
	}
	t, err := engine.StartThree(engine.Options{
		Dir: c.DataDir, Keys: set, MaxStore: int64(c.Disk.Limit), MaxAssets: StreamLimit(c), Accounts: controlAccount(c, set), Log: log,
	})
	if err != nil {
		return nil, fmt.Errorf("storage: %w", err)
	}
	return devCluster{t}, nil
}

func (s devCluster) Conn(o ...nats.Option) (*nats.Conn, error) { return s.LocalCluster.Conn(0, o...) }

func (s devCluster) SystemConn(o ...nats.Option) (*nats.Conn, error) {
	return s.LocalCluster.SystemConn(0, o...)
}

func (s devCluster) States() []State {
	all := make([]State, s.Size())
	for i := range all {
		all[i] = State{Name: engine.LocalName(i), Server: s.Server(i), Down: engine.ErrStopped}
	}
	return all
}

func (s devCluster) MaxStore() (int64, error) { return maxStore(s.Server(0)) }

// Serving checks the first server, which all connections use.
func (s devCluster) Serving() error {
	if m := s.Server(0); m != nil {
		return m.Serving()
	}
	return engine.ErrStopped
}

func (s devCluster) Supervisors() []*engine.Supervisor { return nil }

func (s devCluster) Stop(ctx context.Context) error { return abort(ctx, s.Abort) }

type abortKey struct{}

// AbortAfter returns a context with which a cluster node's Stop calls wait, and then stops its server without a leadership
// transfer. It is for tests that discard a whole cluster, where no server remains to take over.
func AbortAfter(ctx context.Context, wait func()) context.Context {
	return context.WithValue(ctx, abortKey{}, wait)
}

func (s clusterNode) Stop(ctx context.Context) error {
	if wait, ok := ctx.Value(abortKey{}).(func()); ok {
		return abort(ctx, func() { wait(); s.Abort() })
	}
	return s.Supervisor.Stop(ctx)
}

// abort stops the servers without a leadership transfer, because there is no server outside this process.
func abort(ctx context.Context, all func()) error {
	if err := task.WaitFor(ctx, all); err != nil { // each server has its own stop timeout
		return fmt.Errorf("stop storage: %w", err)
	}
	return nil
}

// Sole returns the supervisor of a node that has one server, or else nil.
func Sole(s Set) *engine.Supervisor {
	one, _ := s.(clusterNode)
	return one.Supervisor
}
