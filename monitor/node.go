package monitor

import (
	"context"
	"time"

	"dms/mapping/domain"
	"dms/tenancy"
	"dms/tenancy/base/panics"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/metric"
)

type Node struct {
	Ready        bool
	RaftGroups   int // Raft groups that this node has a replica of
	RaftLimit    int // how many it may have
	LedStreams   int
	LedConsumers int
	// These are replicas, on other nodes, of the Raft groups that this node leads.
	Current, Behind, Offline int
	ReplicaLag               map[string]time.Duration // the largest lag among those replicas, by the node that holds them
	MetaLeader               bool                     // this node leads the cluster, and so decides where streams are placed
	MetaQuorum               bool                     // this node sees a leader of the cluster
	MetaSees                 string                   // the leader that this node sees
	StoreUsed, StoreLimit    int64
	StoreCommitted           int64 // sum of all quotas and their reserves
	DiskFree                 int64 // bytes on the disk of the data directory; negative means unknown
	// ClockBehind is the node's lag behind the median clock, to half a second. Negative is ahead; nil is unknown.
	ClockBehind *time.Duration
	// SchedulingDelay is how long runnable work has recently waited for a CPU.
	SchedulingDelay time.Duration
	PacedElections  int // Raft groups whose election is postponed or paced
	Load            []Load
	Scrubbed        Scrubbed
	PurgedEarly     int64    // consumed messages deleted within their deduplication window
	LostLeases      int64    // in-flight messages that a replaced coordinator had not journaled
	Unreadable      []string // names of the records that the node cannot read
	// Queue messages that the coordinators on this node have read, by path.
	ReadByConsumer, ReadDirectly int64
	Routing                      domain.RoutingTotals
	// Tokens of identity providers that were found in the cache, and those that were verified.
	TokensRecalled, TokensVerified int64
	OlderKeys                      map[string]bool // by the id of a replaced sealing key: whether it is still needed
	KeyConflicts                   int64           // nodes whose keys conflict with this node's
	Frozen, Held                   []string        // IDs of the projects in these states
}

// Scrubbed are totals of the search for corrupt replicas, since the start of the node.
type Scrubbed struct {
	Passes, Readings, Bytes int64
	Found, Repaired         int64 // replicas of this node that were corrupt
}

// Load is the number of requests of one class at a node.
type Load struct {
	Class    string
	Running  int
	Capacity int
	// Rejections since the start because the node, or the project's share of it, was full.
	RejectedNode, RejectedProject int64
}

// Node exports the state of this node. read is called for each collection and must not block.
func (t *Telemetry) Node(read func() Node) error {
	i := &instruments{meter: t.provider.Meter("dms/monitor")}
	ready := i.gauge("dms.node.ready", "", "1 while the node is ready to serve requests.")
	groups := i.gauge("dms.node.raft.groups", "", "Raft groups on this node.")
	raftLimit := i.gauge("dms.node.raft.groups.limit", "", "Maximum Raft groups on this node.")
	led := i.gauge("dms.node.raft.leaders", "", "Raft groups led by this node, by kind.")
	replicas := i.gauge("dms.node.replicas", "", "Followers of the Raft groups led by this node, by state.")
	lag := i.seconds("dms.node.replica.lag", "Largest lag of the followers of the Raft groups led by this node, by the follower's node. A failover can take that long.")
	metaLeader := i.gauge("dms.node.meta.leader", "", "1 on the cluster metadata leader, which places queues.")
	metaQuorum := i.gauge("dms.node.meta.quorum", "", "1 while the node sees a cluster leader.")
	used := i.gauge("dms.node.store.used", "By", "Storage used by the node.")
	limit := i.gauge("dms.node.store.limit", "By", "Storage limit of the node.")
	committed := i.gauge("dms.node.store.committed", "By", "Storage quotas of all projects, with their reserves. Above the storage limit, quotas are overcommitted.")
	free := i.gauge("dms.node.disk.free", "By", "Free space on the data directory's file system.")
	clock := i.seconds("dms.node.clock.behind", "Lag of this node's clock behind the cluster median; negative if it is ahead.")
	delay := i.seconds("dms.node.scheduling.delay", "Time that runnable work waits for a CPU, averaged over about 5 seconds. From 0.2 the node is starved.")
	paced := i.gauge("dms.node.raft.elections.paced", "", "Raft groups that wait for a paced election, because many have no reachable leader.")
	running := i.gauge("dms.node.requests.running", "", "Requests in progress, by class. The class polls counts waiting long polls.")
	capacity := i.gauge("dms.node.requests.capacity", "", "Concurrent request limit, by class.")
	rejected := i.total("dms.node.requests.shed", "", "Requests rejected by the concurrency limit of the node or project.")
	purgedEarly := i.total("dms.node.messages.purged_early", "", "Consumed messages deleted within their deduplication window because the project was nearly full.")
	panicked := i.total("dms.node.panics", "", "Panics that this node has recovered from. Each failed one request or one piece of background work.")
	lostLeases := i.total("dms.node.leases.lost", "", "In-flight messages that this node had not recorded when another node took over their queue. They are redelivered before their visibility timeout.")
	forwarded := i.total("dms.node.target.messages", "", "Messages of groups with a target, by result: delivered, filtered, dead_lettered, or discarded (another project's backlog in a nearly full project or topic).")
	retried := i.total("dms.node.target.retries", "", "Failed attempts to deliver a batch to a target queue.")
	pushed := i.total("dms.node.push.requests", "", "Requests to HTTP targets and subscriptions.")
	pushFailures := i.total("dms.node.push.failures", "", "Requests to HTTP targets and subscriptions that got no 2xx response.")
	pushing := i.gauge("dms.node.push.in_flight", "", "Requests to HTTP targets and subscriptions that are in flight.")
	tooCostly := i.total("dms.node.filter.over_limit", "", "Messages that passed a group's filter because they exceeded its cost limit.")
	reads := i.total("dms.group.read.messages", "", "Queue messages read for all groups that this node serves, by path: consumer (the group's durable consumer) or direct (redeliveries, rereads and fallback). Exported by every node.")
	tokens := i.total("dms.node.tokens", "", "Identity provider tokens checked, by whether they were cached or verified.")
	older := i.gauge("dms.node.sealing.key.needed", "", "1 while a rotated sealing key may still be needed; at 0 only earlier backups need it.")
	keyConflicts := i.gauge("dms.node.key.conflicts", "", "Nodes whose sealing or store keys conflict with this node's.")
	frozen := i.gauge("dms.project.frozen", "", "1 for each frozen project, on every node. A single 0 if there are none.")
	held := i.gauge("dms.project.held", "", "1 for each held project, on every node. A single 0 if there are none.")
	findings := i.total("dms.node.scrub.findings", "", "Replicas on this node that differed from their peers, by outcome.")
	unreadable := i.gauge("dms.node.record.unreadable", "", "1 for each unreadable metadata record, whose resource is unavailable. A single 0 if there are none.")
	passes := i.total("dms.node.scrub.passes", "", "Scrub comparisons of this node's replicas with their peers, by kind.")
	scrubbed := i.total("dms.node.scrub.bytes", "By", "Message bytes read by the scrubber.")
	with := func(pairs ...string) metric.MeasurementOption {
		var attrs []attribute.KeyValue
		for p := 0; p < len(pairs); p += 2 {
			attrs = append(attrs, attribute.String(pairs[p], pairs[p+1]))
		}
		return metric.WithAttributes(attrs...)
	}
	return i.register(func(_ context.Context, o metric.Observer) error {
		n := read()
		o.ObserveInt64(ready, oneIf(n.Ready))
		o.ObserveInt64(groups, int64(n.RaftGroups))
		o.ObserveInt64(raftLimit, int64(n.RaftLimit))
		o.ObserveInt64(led, int64(n.LedStreams), with("kind", "queue"))
		o.ObserveInt64(led, int64(n.LedConsumers), with("kind", "group"))
		o.ObserveInt64(replicas, int64(n.Current), with("state", "current"))
		o.ObserveInt64(replicas, int64(n.Behind), with("state", "behind"))
		o.ObserveInt64(replicas, int64(n.Offline), with("state", "offline"))
		if len(n.ReplicaLag) == 0 {
			o.ObserveFloat64(lag, 0)
		}
		for node, behind := range n.ReplicaLag {
			o.ObserveFloat64(lag, behind.Seconds(), with("replica", node))
		}
		o.ObserveInt64(metaLeader, oneIf(n.MetaLeader))
		o.ObserveInt64(metaQuorum, oneIf(n.MetaQuorum))
		o.ObserveInt64(used, n.StoreUsed)
		o.ObserveInt64(limit, n.StoreLimit)
		o.ObserveInt64(committed, n.StoreCommitted)
		if n.DiskFree >= 0 {
			o.ObserveInt64(free, n.DiskFree)
		}
		if n.ClockBehind != nil {
			o.ObserveFloat64(clock, n.ClockBehind.Seconds())
		}
		o.ObserveFloat64(delay, n.SchedulingDelay.Seconds())
		o.ObserveInt64(paced, int64(n.PacedElections))
		o.ObserveInt64(findings, n.Scrubbed.Found, with("state", "found"))
		o.ObserveInt64(findings, n.Scrubbed.Repaired, with("state", "repaired"))
		if len(n.Unreadable) == 0 {
			o.ObserveInt64(unreadable, 0)
		}
		for _, record := range n.Unreadable {
			o.ObserveInt64(unreadable, 1, with("record", record))
		}
		o.ObserveInt64(passes, n.Scrubbed.Passes, with("kind", "state"))
		o.ObserveInt64(passes, n.Scrubbed.Readings, with("kind", "content"))
		o.ObserveInt64(scrubbed, n.Scrubbed.Bytes)
		o.ObserveInt64(reads, n.ReadByConsumer, with("path", "consumer"))
		o.ObserveInt64(reads, n.ReadDirectly, with("path", "direct"))
		o.ObserveInt64(forwarded, n.Routing.Delivered, with("result", "delivered"))
		o.ObserveInt64(forwarded, n.Routing.Filtered, with("result", "filtered"))
		o.ObserveInt64(forwarded, n.Routing.DeadLettered, with("result", "dead_lettered"))
		o.ObserveInt64(forwarded, n.Routing.Discarded, with("result", "discarded"))
		o.ObserveInt64(retried, n.Routing.FailedAttempts)
		o.ObserveInt64(pushed, n.Routing.PushRequests)
		o.ObserveInt64(pushFailures, n.Routing.PushFailures)
		o.ObserveInt64(pushing, n.Routing.PushInFlight)
		o.ObserveInt64(tooCostly, n.Routing.TooCostly)
		o.ObserveInt64(purgedEarly, n.PurgedEarly)
		o.ObserveInt64(panicked, panics.Count())
		o.ObserveInt64(lostLeases, n.LostLeases)
		o.ObserveInt64(tokens, n.TokensRecalled, with("from", "memory"))
		o.ObserveInt64(tokens, n.TokensVerified, with("from", "signature"))
		o.ObserveInt64(keyConflicts, n.KeyConflicts)
		observeProjects(o, frozen, n.Frozen)
		observeProjects(o, held, n.Held)
		for id, needed := range n.OlderKeys {
			o.ObserveInt64(older, oneIf(needed), with("key", id))
		}
		for _, l := range n.Load {
			o.ObserveInt64(running, int64(l.Running), with("class", l.Class))
			o.ObserveInt64(capacity, int64(l.Capacity), with("class", l.Class))
			o.ObserveInt64(rejected, l.RejectedNode, with("class", l.Class, "reason", "node_full"))
			o.ObserveInt64(rejected, l.RejectedProject, with("class", l.Class, "reason", "project_share"))
		}
		return nil
	})
}

func observeProjects(o metric.Observer, gauge metric.Int64Observable, ids []string) {
	if len(ids) == 0 {
		o.ObserveInt64(gauge, 0)
	}
	for _, id := range ids {
		o.ObserveInt64(gauge, 1, metric.WithAttributes(attribute.String("project", id)))
	}
}

// Probes measure a node's storage with tiny requests, to distinguish a slow disk or cluster from a busy one.
type Probes struct {
	sync, commit metric.Float64Histogram
}

// Probes returns the instruments for the probes of a node.
func (t *Telemetry) Probes() (*Probes, error) {
	boundaries := []float64{0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10}
	sync, err := t.durations("dms.node.sync.duration", "Latency of a small write and fsync in the data directory.", boundaries...)
	if err != nil {
		return nil, err
	}
	commit, err := t.durations("dms.node.commit.duration", "Latency of a small write to a quorum of nodes.", boundaries...)
	return &Probes{sync: sync, commit: commit}, err
}

func (p *Probes) Synced(ctx context.Context, took time.Duration) {
	p.sync.Record(ctx, took.Seconds())
}

func (p *Probes) Committed(ctx context.Context, took time.Duration) {
	p.commit.Record(ctx, took.Seconds())
}

// BackupAges exports the age of each project's last backup. read must return quickly.
func (t *Telemetry) BackupAges(read func(context.Context) map[tenancy.ProjectID]time.Duration) error {
	i := &instruments{meter: t.provider.Meter("dms/monitor")}
	age := i.seconds("dms.project.backup.age", "Time since the start of the project's last stored backup; absent if it has none. Every node exports it.")
	return i.register(func(ctx context.Context, o metric.Observer) error {
		for id, d := range read(ctx) {
			o.ObserveFloat64(age, d.Seconds(), metric.WithAttributes(attribute.String("project", string(id))))
		}
		return nil
	})
}

// GapSkipped exports the Unix time at which a replica of this node last skipped a gap. That usually
// happens during a start, before the first scrape, where the increase of a counter would go unseen.
func (t *Telemetry) GapSkipped(last func() int64) error {
	i := &instruments{meter: t.provider.Meter("dms/monitor")}
	at := i.gauge("dms.node.gap.skipped.timestamp", "s", "Unix time at which a stalled replica last skipped sequences that no replica held; 0 if none since the node started.")
	return i.register(func(_ context.Context, o metric.Observer) error {
		o.ObserveInt64(at, last())
		return nil
	})
}

func oneIf(set bool) int64 {
	if set {
		return 1
	}
	return 0
}
