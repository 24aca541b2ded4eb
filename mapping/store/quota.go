package store

import (
	"context"
	"time"
	"uuid"

	"dms/mapping/quota"
	"dms/mapping/schema"
	"dms/tenancy"
	"dms/tenancy/storage/jsclient"

	"github.com/nats-io/nats.go"
)

// RecordOverhead bounds what JetStream stores besides a payload: framing, a subject with three tags, and ID, request and trace headers.
const RecordOverhead = 576

// framingBytes is about what JetStream's framing and the headers of an atomic batch add to a message.
const framingBytes = 112

// StoredSize returns the bytes that the messages will use. It is exact to within 70 bytes for each.
func StoredSize(out []*Outgoing) (size int64) {
	for _, o := range out {
		size += int64(len(o.Message.Subject) + len(o.Message.Data) + framingBytes)
		for name, values := range o.Message.Header {
			for _, value := range values {
				size += int64(len(name) + len(value) + len(": \r\n"))
			}
		}
	}
	return size
}

var claimsKey = schema.LockKey("storage")

// openQuota sets s.Quota, and subscribes it to the claims of other nodes.
func (s *Project) openQuota() error {
	s.Quota = quota.NewProject(s.Base, quota.Config{
		ID: s.ID, Node: quotaNode{s.Host}, Account: s.Account, Claims: claimsRecord{s.Records}, Log: s.Log, Spawn: s.Spawn, ToError: ToError,
	})
	_, err := s.Account.Conn.Subscribe(schema.WakeCtl+claimsKey, func(m *nats.Msg) { s.Quota.ReceiveClaims(m.Data) })
	return err
}

// quotaNode implements quota.Node.
type quotaNode struct{ host *Host }

func (n quotaNode) Project(ctx context.Context, id tenancy.ProjectID) (tenancy.Project, error) {
	return n.host.Projects.Project(ctx, id)
}

func (n quotaNode) NodeCount() int { return n.host.Cluster.NodeCount() }

func (n quotaNode) Held(id tenancy.ProjectID) (int64, error) { return n.host.Capacity.Held(id) }

func (n quotaNode) MaxUsage(ctx context.Context, id tenancy.ProjectID) (int64, error) {
	return n.host.Capacity.MaxUsage(ctx, id)
}

func (n quotaNode) HasSpace(size int64) bool { return n.host.Capacity.HasSpace(size) }

func (n quotaNode) ReclaimOnAll(ctx context.Context, id tenancy.ProjectID) (freeing bool) {
	return n.host.Coordinators.ReclaimOnAll(ctx, id, n.NodeCount(), n.host.Cluster.ConnectedPeers())
}

func (n quotaNode) AnnounceUsage(id tenancy.ProjectID, bytes int64) {
	n.host.Coordinators.AnnounceUsage(id, bytes)
}

// claimsRecord implements quota.ClaimsRecord.
type claimsRecord struct{ records *records }

func (c claimsRecord) Get(ctx context.Context) (value []byte, revision uint64, err error) {
	return c.records.Get(ctx, claimsKey)
}

func (c claimsRecord) Replace(ctx context.Context, value []byte, revision uint64, ttl time.Duration) (replaced bool, err error) {
	_, err = c.records.tryPut(ctx, uuid.New().String(), write{claimsKey, value, revision}, ttl)
	if jsclient.WrongSequence(err) {
		return false, nil
	}
	return err == nil, err
}

// CountPurgedEarly records that n messages were purged within their deduplication window to free space.
func (h *Host) CountPurgedEarly(n uint64) { h.purgedEarly.Add(n) }

// PurgedEarly returns the number of messages that were purged within their deduplication window to free space.
func (h *Host) PurgedEarly() uint64 { return h.purgedEarly.Load() }
