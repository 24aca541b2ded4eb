package store

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"dms/mapping/schema"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/panics"
	"dms/tenancy/storage/jsclient"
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

const raiseQuota = `an operator can raise it with "dms project update --stored"`

// The cached usage is refreshed in the background after usageRefreshAge. A send waits for that after maxUsageAge, or if it has no room.
const (
	usageRefreshAge = time.Second
	maxUsageAge     = 30 * time.Second
)

// quota keeps a project within its storage quota. Its estimate adds the bytes that this node has sent since the last refresh, times the
// node count, because each node may have sent as much. Only a measurement can reject a write; see measure.go. The account's limit is higher
// than the quota; see reserve.go.
type quota struct {
	s        *Project
	replicas replicaUsage
	journals journalSpace
	reading  jsclient.Turn // serializes refreshes and measurements
	claiming jsclient.Turn // lock that serializes this node's updates of the cluster-wide quota reservations

	pressedUntil atomic.Pointer[time.Time] // see Press

	mu         sync.Mutex
	limit      int64
	used       int64     // bytes that the project stores, as last reported by JetStream or measured
	refreshed  time.Time // when the storage usage and quota were last read; zero if never
	since      int64     // bytes that this node has sent and that JetStream's last usage report may not include yet
	inFlight   int64
	recent     recentBytes
	claims     *claims // cluster-wide quota reservations for large requests, as last broadcast; nil before any broadcast
	refreshing bool

	measured   measurement // this node's latest
	floor      int64       // the latest measurement of any node, which JetStream's report may not include until floorUntil
	floorUntil time.Time

	exempt          int64     // bytes of the audit trail and consumer-group state logs, which grow slowly and are exempt from the quota
	exemptRefreshed time.Time // when the bytes exempt from the quota were last measured; zero if never
}

func newQuota(s *Project) *quota {
	return &quota{s: s, replicas: replicaUsage{s: s}, journals: journalSpace{s: s}}
}

// Reserve reserves quota for a send until the caller calls settle. With ample quota it does no I/O. See admit for the errors.
func (q *quota) Reserve(ctx context.Context, size int64) (settle func(), err error) {
	nodes := int64(q.s.Host.Cluster.NodeCount())
	if err := q.checkSpace(size * nodes); err != nil {
		return nil, err
	}
	q.mu.Lock()
	err = q.admit(ctx, size, 0, func() bool { return q.expected(size)+q.claims.bytes() <= q.limit })
	if err == nil {
		defer q.mu.Unlock()
		return q.count(size), nil
	}
	fitsOnce := q.used+size*nodes > q.limit && q.expected(0)+q.claims.bytes()+size <= q.limit
	q.mu.Unlock()
	if fitsOnce && errors.Is(err, errcode.ErrNoSpaceYet) {
		return q.claim(ctx, size, 0)
	}
	return nil, err
}

// admit returns nil if fits returns true, with the estimated usage or else after a measurement. It returns QuotaExceeded only if
// size more bytes would take the measured usage above the ceiling, and no storage is being freed. Otherwise the error is
// errcode.ErrNoSpaceYet. The caller holds q.mu, which admit releases while it waits.
func (q *quota) admit(ctx context.Context, size, eighths int64, fits func() bool) error {
	if ok, err := q.fitsEstimate(ctx, fits); ok || err != nil {
		return err
	}
	if size > q.ceiling(eighths) {
		return errcode.Errorf(errcode.QuotaExceeded, "the request needs %d bytes, more than the project's whole storage quota of %d bytes, so it must be split (%s)", size, q.limit, raiseQuota)
	}
	full := func() bool { return q.measured.bytes+size > q.ceiling(eighths) }
	for arrived, reclaim := time.Now(), q.used+size > q.ceiling(eighths); !full() || !q.measured.current(); reclaim = true {
		err := q.unlocked(func() error { return q.measure(ctx, arrived, reclaim) })
		switch {
		case err != nil:
			return errcode.Wrap(errcode.Unavailable, err)
		case fits():
			return nil
		case !full():
			return errcode.ErrNoSpaceYet
		}
		if q.measured.reclaimed {
			break
		}
	}
	if q.measured.freeing {
		return errcode.ErrNoSpaceYet
	}
	return errcode.Errorf(errcode.QuotaExceeded, "the project's storage quota of %d bytes is exhausted: %d are used, and the request needs %d (%s)", q.limit, q.measured.bytes, size, raiseQuota)
}

// fitsEstimate reports whether fits returns true for the cached usage, or for a refreshed one if the cached usage is old or
// the quota has changed. The caller holds q.mu, which fitsEstimate releases while it waits.
func (q *quota) fitsEstimate(ctx context.Context, fits func() bool) (bool, error) {
	if age := time.Since(q.refreshed); age < maxUsageAge && fits() {
		if age > usageRefreshAge && !q.refreshing {
			q.refreshing = true
			q.s.Spawn(panics.Retrying(q.s.Base, q.s.Log, "quota", q.refreshInBackground))
		}
		return true, nil
	}
	if err := q.unlocked(func() error { return q.refresh(ctx) }); err != nil {
		return false, ToError(err)
	}
	return fits(), nil
}

func (q *quota) refreshInBackground() {
	err := q.refresh(q.s.Base)
	q.mu.Lock()
	q.refreshing = false
	q.mu.Unlock()
	if err != nil && q.s.Base.Err() == nil {
		q.s.Log.LogAttrs(q.s.Base, slog.LevelWarn, "cannot read the project's usage", slog.Any("err", err))
	}
}

// count adds an admitted write to the estimate. The caller holds q.mu, and must call settle when the write has ended.
func (q *quota) count(size int64) (settle func()) {
	q.since += size
	q.inFlight += size
	return func() {
		q.mu.Lock()
		defer q.mu.Unlock()
		q.inFlight -= size
		q.recent.add(time.Now(), size)
	}
}

func (q *quota) expected(size int64) int64 {
	return q.used + (q.since+size)*int64(q.s.Host.Cluster.NodeCount())
}

// unlocked releases q.mu, which the caller holds, while f runs.
func (q *quota) unlocked(f func() error) error {
	q.mu.Unlock()
	defer q.mu.Lock()
	return f()
}

// refresh reloads the usage and the quota. JetStream's report may lack recent and in-flight sends, so they remain counted locally. Reading
// it visits every stream, and every write near the quota needs it, so a result is reused for recentSlot.
func (q *quota) refresh(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, jsclient.FailoverTimeout)
	defer cancel()
	if err := q.reading.Take(ctx); err != nil {
		return err
	}
	defer q.reading.End()
	project, err := q.s.Host.Projects.Project(ctx, q.s.ID)
	if err != nil {
		return err
	}
	q.mu.Lock()
	fresh := time.Since(q.refreshed) < recentSlot && q.limit == project.Limits.StoredBytes
	before, unsure := q.since, q.inFlight+q.recent.sum(time.Now())
	apart, known := q.exempt, !q.exemptRefreshed.IsZero() && time.Since(q.exemptRefreshed) < maxUsageAge
	q.mu.Unlock()
	if fresh {
		return nil
	}
	if !known {
		if apart, err = q.readExempt(ctx); err != nil {
			return err
		}
	}
	info, err := q.s.Account.Usage(ctx)
	if err != nil {
		return err
	}
	all := int64(info.Store)
	if tier, ok := info.Tiers["R3"]; ok {
		all = int64(tier.Store)
	}
	all -= schema.Replicas * apart
	own, behind := q.s.Host.Capacity.Held(q.s.ID)
	// JetStream reports the total of all replicas, but its limits are per replica.
	used := max(all/schema.Replicas, own, 0)
	if behind != nil {
		own = 0 // this node is catching up, so its local usage may be too low
	}
	if mayMissReplica(all, own, project.Limits.StoredBytes, q.s.Host.Cluster.NodeCount()) {
		used = max(used, q.replicas.get())
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	q.limit, q.refreshed, q.since = project.Limits.StoredBytes, time.Now(), unsure+q.since-before
	if time.Now().Before(q.floorUntil) {
		used = max(used, q.floor)
	}
	q.used = used
	if !known {
		q.exempt, q.exemptRefreshed = apart, time.Now()
	}
	return nil
}

// readExempt returns the size of the audit trail and the journals, which do not count towards the quota.
func (q *quota) readExempt(ctx context.Context) (all int64, err error) {
	for _, stream := range []string{schema.AuditStream, schema.GroupsStream} {
		info, err := q.s.Account.Info(ctx, stream, nil)
		if err != nil && !jsclient.NoStream(err) {
			return 0, err
		}
		all += int64(info.State.Bytes)
	}
	return all, nil
}

const (
	// largeSend is the approximate size in bytes of the largest send request.
	largeSend = 1 << 20
	// While more than ampleRoom bytes of a project's storage quota are free, its measured usage may be cached for ampleAge.
	ampleRoom = 4 << 30
	ampleAge  = 10 * time.Second
)

// Pressure returns the project's storage quota in bytes. tight reports whether space must be freed at once, because more
// than 75% of the quota is used, a large send would exceed the estimate, or a write has found no room.
func (q *quota) Pressure(ctx context.Context) (limit int64, tight bool, err error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	maxAge := usageRefreshAge
	if q.limit-q.used > ampleRoom {
		maxAge = ampleAge
	}
	if q.refreshed.IsZero() || time.Since(q.refreshed) > maxAge && !q.refreshing {
		q.refreshing = true
		defer func() { q.refreshing = false }()
		err = q.unlocked(func() error { return q.refresh(ctx) })
	}
	return q.limit, q.used > q.limit/4*3 || q.expected(largeSend) > q.limit || q.Pressed(), err
}

// BacklogLimit returns how many bytes may wait for one subscriber that refuses them: the free quota, but at least 1% of the whole.
func (q *quota) BacklogLimit(ctx context.Context) (int64, error) {
	err := q.refresh(ctx)
	q.mu.Lock()
	defer q.mu.Unlock()
	return max(q.limit-q.used, q.limit/100), ToError(err)
}

// CountPurgedEarly adds to PurgedEarly.
func (h *Host) CountPurgedEarly(n uint64) { h.purgedEarly.Add(n) }

// PurgedEarly returns the number of messages that were purged within their deduplication window to free space.
func (h *Host) PurgedEarly() uint64 { return h.purgedEarly.Load() }
