package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"
)

// component is one step of a node's startup. start returns a stop function or nil, also together with an error.
type component struct {
	name  string
	start func(context.Context) (stop, error)
}

type stop func(context.Context) error

// components lists the components in startup order; they stop in reverse. New starts the first, after which the API responds 503. Start
// starts the others, of which "requests" enables the API.
func (n *Node) components() (first, others []component) {
	first = []component{
		{"dev directory", func(context.Context) (stop, error) { return n.unlock, nil }},
		{"data directory", n.lockDataDir},
		{"departed node", n.checkNotRetired},
		{"monitor", n.startMonitor},
		{"memory", n.guardMemory},
		{"disk", n.watchDisk}, // allocates the emergency reserve of disk space before any data is written
		// The listeners start before storage, whose recovery reads all files, so that clients get a 503 and can try another node.
		{"admin listener", n.listenAdmin},
		{"api listener", n.listenAPI},
		{"storage", n.startStorage},
		{"stalled streams", n.watchStalledStreams},
	}
	others = []component{
		{"storage watcher", n.watchStorage},
		{"catch-up memory", n.boundCatchUps},
		{"certificate", n.watchCertificate},
		{"damaged records", n.yieldCorruptRecords},
		{"cluster", n.joinCluster}, // waits for a quorum
		{"health", n.watchHealth},

		// These components open the service's own metadata and the list of projects.
		{"system connection", n.connectSystem},
		{"accounts", n.openAccounts},
		{"own account", n.connectControlAccount},
		{"control records", n.openControl},
		{"start state", service(n.serveStartState)},
		{"removed node", n.checkNotRemoved},
		{"older nodes", n.excludeOlderNodes}, // must precede every change to the cluster's data
		{"own account limits", n.provisionControlAccount},
		{"data format", n.raiseFormat},
		{"access keys", n.openAccessKeys},
		{"console sessions", n.openSessions},
		{"projects", n.openProjects},
		{"hold", n.applyStartHold}, // must precede every component that calls an endpoint
		{"connection between nodes", n.connectNodes},
		{"audit trail", n.openTrail},

		// Queues and groups.
		{"migration", n.finishMigration},
		{"SNS signing key", n.openSigningKeys},
		{"broker", n.startBroker},
		{"gathered writes", service(n.coalesceWrites)},
		{"clock", n.compareClocks}, // must run before any queue coordinator starts
		{"identity providers", n.openCredentials},

		// Monitoring, replica checks and repair.
		{"figures", service(n.stats.ServeSamples)},
		{"alarms", n.startAlarms},
		{"probes", n.startProbes},
		{"cluster state", n.startClusterState},
		{"stream memory", n.chargeStreams},
		{"storage limit", n.watchStoreLimit},
		n.afterCatchUp(component{"moves", n.startMoves}),
		n.afterCatchUp(component{"scrub", n.startScrub}),
		{"sealing keys", service(n.watchKeyRotation)},

		// These components serve requests from other nodes, and do periodic work on queues.
		{"live figures", service(n.stats.ServeLive)},
		{"first messages", service(n.stats.ServeFirstMessages)},
		{"rest", service(n.hibernator.Serve)},
		{"freezes", service(n.serveFreezes)},
		{"key changes", service(n.serveKeyChanges)},
		{"quota usage", service(n.usage.Serve)},
		{"consumers", service(n.stats.ServeConsumers)},
		{"settled messages", service(n.stats.ServeSettled)},
		{"sleeping queues", periodic(n.hibernator.StartIdleScan)},
		{"delivery to targets", periodic(n.scanDeliveries)},
		{"early hibernation", periodic(n.hibernator.StartEviction)},

		{"console", n.createConsole},
		{"backups", n.serveBackups},
		{"api", n.createAPI},
		{"node metrics", n.exportNode},
		{"series of deleted queues", n.dropDeletedSeries},
		{"requests", n.enableAPI},
		{"catch-up", n.finishCatchUp},
		{"project migration", periodic(n.migrateProjects)},
	}
	return first, others
}

// slowStartAfter is how long a component may take to start before a warning names it.
const slowStartAfter = 30 * time.Second

// start starts components in order until one fails, and registers their stop functions for Stop.
func (n *Node) start(ctx context.Context, components []component) error {
	for _, p := range components {
		slow := time.AfterFunc(slowStartAfter, func() { n.log.Warn("startup is slow", "part", p.name) })
		stop, err := p.start(ctx)
		slow.Stop()
		if stop != nil {
			n.stops.add(p.name, stop)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func closing(f func()) stop { return func(context.Context) error { f(); return nil } }

// service adapts a start function that returns a plain stop function, or nil. Do not pass a method value of one of Node's pointer fields:
// those are still nil when the list is built.
func service(start func() (func(), error)) func(context.Context) (stop, error) {
	return func(context.Context) (stop, error) {
		end, err := start()
		if end == nil {
			return nil, err
		}
		return closing(end), err
	}
}

// periodic is service for a background task that cannot fail to start. Stopping the component waits for the task.
func periodic(start func() (wait func())) func(context.Context) (stop, error) {
	return service(func() (func(), error) { return start(), nil })
}

// teardown holds the stop functions of the started components, in startup order.
type teardown struct {
	log   *slog.Logger
	steps []step
}

type step struct {
	name string
	stop func(context.Context) error
}

func (t *teardown) add(name string, stop func(context.Context) error) {
	t.steps = append(t.steps, step{name, stop})
}

// run calls each stop function once, in reverse order, and continues after errors. All share the deadline of ctx.
func (t *teardown) run(ctx context.Context) error {
	var errs []error
	for len(t.steps) > 0 {
		last := t.steps[len(t.steps)-1]
		t.steps = t.steps[:len(t.steps)-1]
		begin := time.Now()
		err := last.stop(ctx)
		if err != nil {
			errs = append(errs, fmt.Errorf("stop %s: %w", last.name, err))
		}
		t.log.Debug("stopped", "part", last.name, "took", time.Since(begin), "clean", err == nil)
	}
	return errors.Join(errs...)
}
