package deploy

import (
	"context"
	"time"

	"dms/deploy/internal/noderpc"
)

// part is a part of a node. Its start returns what stops it, or nil. It may return that beside an
// error.
type part struct {
	name  string
	start func(context.Context) (stop, error)
}

type stop func(context.Context) error

// parts lists the parts of a node in the order in which they start. They stop in the opposite
// order. New starts the first ones: then the addresses are known, and the API answers 503. Start
// starts the others, and "requests" lets the API answer.
func (n *Node) parts() (first, others []part) {
	first = []part{
		{"dev directory", func(context.Context) (stop, error) { return n.unlock, nil }},
		{"data directory", n.lockDataFolder},
		{"departed node", n.refuseLeftFolder},
		{"monitor", n.startMonitor},
		{"memory", n.guardMemory},
		{"disk", n.watchDisk}, // takes its reserve before anything is stored
		// The listeners start before the storage, which reads all its files first. So clients get
		// an answer at once, and go to another node.
		{"admin listener", n.listenAdmin},
		{"api listener", n.listenAPI},
		{"storage", n.startStorage},
		{"stalled streams", n.watchStalledStreams},
	}
	others = []part{
		{"storage watcher", n.watchStorage},
		{"catch-up memory", n.boundCatchUps},
		{"certificate", n.followCertificate},
		{"damaged records", n.yieldDamagedRecords},
		{"cluster", n.joinCluster}, // waits for a quorum
		{"health", n.watchHealth},

		// What the service itself stores, and the projects.
		{"system connection", n.connectSystem},
		{"accounts", n.openAccounts},
		{"own account", n.connectOwnAccount},
		{"control records", n.openControl},
		{"removed node", n.refuseIfLeft},
		{"access keys", n.openAccessKeys},
		{"console sessions", n.openSessions},
		{"projects", n.openProjects},
		{"connection between nodes", n.connectNodes},
		{"audit trail", n.openTrail},

		// Queues and groups.
		{"group migration", n.beginMigration},
		{"SNS signing key", n.openSigningKeys},
		{"broker", n.startBroker},
		{"clock", n.compareClocks}, // before anything can start a queue coordinator
		{"identity providers", n.openCredentials},

		// What watches, compares and repairs.
		{"figures", n.tellFigures},
		{"alarms", n.startAlarms},
		{"probes", n.startProbes},
		{"cluster state", n.startClusterState},
		{"stream memory", n.chargeStreams},
		{"storage limit", n.watchStoreLimit},
		n.afterCatchUp(part{"moves", n.startMoves}),
		n.afterCatchUp(part{"scrub", n.startScrub}),
		{"sealing keys", n.followKeyRotation},

		// What answers other nodes.
		{"live figures", n.tellLiveFigures},
		{"first messages", n.tellFirstMessages},
		{"rest", n.tellRest},
		{"data format", n.answerCopies},
		{"data format of targets", n.answerTargets},
		{"data format of delivery policies", n.answerDelivery},
		{"quota usage", n.tellQuotaUsage},
		{"consumers", n.tellConsumers},
		{"settled messages", n.hearSettled},
		{"group migration watcher", n.followMigration},

		{"sleeping queues", n.sleepQueues},
		{"hibernation of new queues", n.awaitSleep},
		{"delivery to targets", n.scanDeliveries},
		{"early hibernation", n.evictQueues},

		{"console", n.makeConsole},
		{"backups", n.answerBackups},
		{"api", n.makeAPI},
		{"node metrics", n.exportNode},
		{"series of deleted queues", n.dropDeletedSeries},
		{"requests", n.takeRequests},
		{"catch-up", n.finishCatchUp},
	}
	return first, others
}

// slowPart is after how long the log says for which part a start waits.
const slowPart = 30 * time.Second

// start starts parts one after the other until one fails. Stop stops those that were started.
func (n *Node) start(ctx context.Context, parts []part) error {
	for _, p := range parts {
		slow := time.AfterFunc(slowPart, func() { n.log.Warn("startup is slow", "part", p.name) })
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

// closing returns a stop that calls f.
func closing(f func()) stop { return func(context.Context) error { f(); return nil } }

// answerNodes starts a part that responds to noderpc requests on a topic.
func answerNodes[Q, A any](n *Node, topic string, answer func(context.Context, Q) (A, error)) (stop, error) {
	end, err := noderpc.Serve(n.control, n.config.Node, n.log, topic, answer)
	if err != nil {
		return nil, err
	}
	return closing(end), nil
}
