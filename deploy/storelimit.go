package deploy

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"dms/mapping/dms"
	"dms/tenancy"
	"dms/tenancy/streams"
)

// Quotas can be overcommitted, so they do not keep a node within disk.limit. These percentages of it do. Journals, records and
// the audit trail are never limited: consuming, acknowledging and purging depend on them.
const (
	sendPercent       = 100
	deadLetterPercent = 110
)

// Reading the usage visits every stream, so the interval is the time that fastestFill needs to reach the limit.
const (
	fastestFill      = 1 << 30 // bytes per second
	minUsageInterval = 100 * time.Millisecond
	maxUsageInterval = 5 * time.Second
)

var errStoreFull = errors.New("stored data has reached disk.limit")

// storeUsage holds percentages of disk.limit.
type storeUsage struct {
	own     atomic.Int64
	highest atomic.Int64 // of all nodes
}

func (n *Node) watchStoreLimit(context.Context) (stop, error) {
	wait := n.refreshStoreUsage()
	n.background.start(func(ctx context.Context) {
		for streams.Sleep(ctx, wait) {
			wait = n.refreshStoreUsage()
		}
	})
	return nil, nil
}

// refreshStoreUsage returns the time until the next refresh.
func (n *Node) refreshStoreUsage() time.Duration {
	used := n.storedBytes()
	percent := used * 100 / n.maxStore
	switch before := n.storeUsage.own.Swap(percent); {
	case before < sendPercent && percent >= sendPercent:
		n.log.Error("stored data has reached disk.limit; rejecting sends until space is freed", "used", used, "limit", n.maxStore)
	case before >= sendPercent && percent < sendPercent:
		n.log.Warn("stored data is below disk.limit again", "used", used, "limit", n.maxStore)
	}
	n.storeUsage.highest.Store(max(percent, int64(n.cluster.PeerLimitUsed())))
	untilFull := time.Duration((n.maxStore-used)/(fastestFill/1000)) * time.Millisecond
	return min(max(untilFull, minUsageInterval), maxUsageInterval)
}

// storedBytes returns the usage of the fullest running member of this node.
func (n *Node) storedBytes() (used int64) {
	for _, m := range n.storage.Members() {
		if info, err := m.Jsz(nil); err == nil {
			used = max(used, int64(info.Store))
		}
	}
	return used
}

// storeFull returns an error while this node has no space for sends.
func (n *Node) storeFull() error {
	if n.storeUsage.own.Load() >= sendPercent {
		return errStoreFull
	}
	return n.disks.full()
}

// hasSpace reports whether the service may add data of its own, such as dead letters.
func (n *Node) hasSpace(size int64) bool {
	d := n.disks.fullest()
	return n.storeUsage.highest.Load()+size*100/n.maxStore < deadLetterPercent && d.Free-size >= d.KeepFree/2
}

// checkRestoreFits fails if replacing a project's data with size bytes would exceed disk.limit.
func (n *Node) checkRestoreFits(id tenancy.ProjectID, size int64) error {
	replaced, _ := n.quotaUsage()(id) // fails for a new project, which has no data
	if free := max(n.maxStore-n.storedBytes()+replaced, 0); size > free {
		return dms.Errorf(dms.QuotaExceeded, "the backup holds %d bytes and only %d are free; raise disk.limit", size, free)
	}
	return nil
}
