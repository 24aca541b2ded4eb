// Package storetest provides the dependencies of a broker for tests.
package storetest

import (
	"context"
	"errors"

	"dms/mapping/consumers"
	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/tenancy"
	"dms/tenancy/accounts"
)

// Node implements the interfaces of store.Host for a node that has unlimited capacity and reaches no other node. A test embeds it
// to replace methods.
type Node struct {
	*accounts.Accounts
	Tenant tenancy.Project // the settings of every project
	Nodes  int             // 0 means 1
}

func (n Node) Project(context.Context, tenancy.ProjectID) (tenancy.Project, error) {
	return n.Tenant, nil
}
func (Node) Suspended(tenancy.ProjectID) (frozen, held bool)       { return false, false }
func (Node) EnablePubSub(context.Context, tenancy.ProjectID) error { return nil }

func (n Node) NodeCount() int                                    { return max(n.Nodes, 1) }
func (Node) ConnectedPeers() int                                 { return 0 }
func (Node) SuspectCorruption()                                  {}
func (Node) NotifyConsumers(context.Context, []consumers.Update) {}
func (Node) QueryConsumers(context.Context, domain.GroupRef) ([]domain.Consumers, error) {
	return nil, nil
}
func (n Node) ReplicaFirstSeqs(context.Context, domain.QueueRef) ([]uint64, error) {
	return make([]uint64, n.NodeCount()), nil
}
func (Node) CheckIdle(context.Context, schema.IdleCheckRequest) ([]schema.IdleCheckResponse, error) {
	return nil, errors.ErrUnsupported
}

func (Node) Held(tenancy.ProjectID) (int64, error) { return 0, nil }
func (Node) MaxUsage(context.Context, tenancy.ProjectID) (int64, error) {
	return 0, errors.ErrUnsupported
}
func (Node) HasSpace(int64) bool                                  { return true }
func (Node) EvictStream(context.Context, tenancy.ProjectID) error { return nil }
func (Node) NearStreamLimit() bool                                { return false }
func (Node) PlentyOfStreams() bool                                { return false }
func (Node) Hibernates() bool                                     { return false }
func (Node) Overloaded() bool                                     { return false }
func (Node) MemoryPressure() bool                                 { return false }

func (Node) Name() string                                                             { return "test" }
func (Node) AnnounceUsage(tenancy.ProjectID, int64)                                   {}
func (Node) ReclaimOnAll(context.Context, tenancy.ProjectID, int, int) bool           { return false }
func (Node) AwaitSendsBefore(context.Context, domain.QueueRef, uint64, int)           {}
func (Node) AwaitRoom(_ context.Context, _ tenancy.ProjectID, try func() error) error { return try() }
