package store

import (
	"context"
	"sync/atomic"
	"time"

	"dms/mapping/consumers"
	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/tenancy"
	"dms/tenancy/base/stored"
	"dms/tenancy/storage/jsclient"

	"github.com/nats-io/nats.go"
	"golang.org/x/sync/semaphore"
)

// Projects provides each project's settings and NATS account. It is the only path to a project's data.
type Projects interface {
	// Connect returns a new connection in the project's account.
	Connect(context.Context, tenancy.ProjectID) (*nats.Conn, error)
	// Settle waits until every node accepts storage requests for the project.
	Settle(context.Context, tenancy.ProjectID) error
	// Project returns the project's current settings, including its quotas.
	Project(context.Context, tenancy.ProjectID) (tenancy.Project, error)
	// Suspended reports whether a project is frozen or held; see tenancy.Project. It must not block.
	Suspended(tenancy.ProjectID) (frozen, held bool)
	// EnablePubSub sets tenancy.Project.PubSub. It precedes the storage of a topic, a filter, a target or a delivery policy.
	EnablePubSub(context.Context, tenancy.ProjectID) error
}

// Cluster reaches the replicas and consumers on all nodes, including this one.
type Cluster interface {
	// NodeCount returns the current number of nodes, at least 1. It must not block.
	NodeCount() int
	// ConnectedPeers returns how many other nodes have a route to this one.
	ConnectedPeers() int
	// SuspectCorruption reports that a stream replica appears to be corrupt. It must not block.
	SuspectCorruption()
	// ReplicaFirstSeqs returns the first sequence of each responding replica of a queue, or 0 for an empty one.
	ReplicaFirstSeqs(context.Context, domain.QueueRef) ([]uint64, error)
	// CheckIdle collects all nodes' responses to a request.
	CheckIdle(context.Context, schema.IdleCheckRequest) ([]schema.IdleCheckResponse, error)
	// QueryConsumers collects a group's active consumers from the nodes that respond.
	QueryConsumers(context.Context, domain.GroupRef) ([]domain.Consumers, error)
	// NotifyConsumers broadcasts which deliveries have ended or been extended.
	NotifyConsumers(context.Context, []consumers.Update)
}

// Capacity reports and frees the resources that projects share. Methods without a context must not block.
type Capacity interface {
	// Held returns a project's quota usage on this node, in bytes. JetStream reports only the total of all running nodes. An error
	// means that the result may be too low.
	Held(tenancy.ProjectID) (int64, error)
	// MaxUsage returns the highest quota usage that any node reports for a project. It returns once a majority has responded,
	// because a majority includes an up-to-date node. It fails if too few respond.
	MaxUsage(context.Context, tenancy.ProjectID) (int64, error)
	// HasSpace reports whether the disks can take size more bytes of messages or dead letters.
	HasSpace(size int64) bool
	// EvictStream follows the rejection of a new stream. It returns nil once a retry may succeed, or why no stream can be freed.
	EvictStream(context.Context, tenancy.ProjectID) error
	// NearStreamLimit reports whether the remaining streams are reserved for resuming hibernated queues.
	NearStreamLimit() bool
	// PlentyOfStreams reports whether a new queue may get its stream before its first message.
	PlentyOfStreams() bool
	// Hibernates reports whether new queues have no stream until their first use.
	Hibernates() bool
	// Overloaded reports whether the node must create fewer streams concurrently.
	Overloaded() bool
	// MemoryPressure reports whether the node is short of memory, so that forwarding has to slow down in all projects.
	MemoryPressure() bool
}

// Coordinators is the part of this node's queue coordinators that the quota and sends need.
type Coordinators interface {
	// Name identifies this run of the node's process.
	Name() string
	// ReclaimOnAll makes the coordinators on all nodes delete a project's consumed messages, and reports whether there may be any.
	ReclaimOnAll(ctx context.Context, id tenancy.ProjectID, nodes, connectedPeers int) bool
	// AnnounceUsage passes a project's measured storage usage to RaiseEstimate on the other nodes.
	AnnounceUsage(tenancy.ProjectID, int64)
	// AwaitSendsBefore waits a limited time for FinishSendsBefore on this node and on its connected peers.
	AwaitSendsBefore(ctx context.Context, queue domain.QueueRef, count uint64, connectedPeers int)
	// AwaitRoom returns the result of evict, which it retries while the coordinators delete the project's consumed messages.
	AwaitRoom(ctx context.Context, id tenancy.ProjectID, evict func() error) error
}

// Environment is the node on which queues are stored. Projects, Cluster and Capacity are required.
type Environment struct {
	Node     string // the node's name, which is stable across restarts
	Projects Projects
	Cluster  Cluster
	Capacity Capacity
	// Memory limits the memory that each project uses on this node. If it is nil, there is no limit.
	Memory *tenancy.MemoryLedger
	// Unreadable, if set, collects reports of stored metadata records that this node cannot decode.
	Unreadable *stored.Unreadable
	// AccountOf returns the AWS account number of a project. If it is nil, access policies are not enforced.
	AccountOf func(tenancy.ProjectID) string
	// Denied, if set, counts the deliveries to targets that an access policy has denied. It must not block.
	Denied func(action string, n int)
}

// Host holds the dependencies and state that all projects on a node share.
type Host struct {
	Environment
	Coordinators Coordinators

	purgedEarly atomic.Uint64

	started time.Time
	uses    streamUses

	createSlots *semaphore.Weighted // limits concurrent stream creations
	creations   jsclient.ResponseTimes
}

// NewHost returns a Host without open projects.
func NewHost(e Environment, c Coordinators) *Host {
	return &Host{
		Environment: e, Coordinators: c, started: time.Now(), createSlots: semaphore.NewWeighted(nodeCreateSlots),
		uses: streamUses{all: make(map[domain.QueueID]*streamUse)},
	}
}
