package quota

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"dms/mapping/schema"
	"dms/tenancy"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/panics"
	"dms/tenancy/storage/jsclient"
)

const raiseQuota = `an operator can raise it with "dms project update --stored"`

// The cached usage is refreshed in the background after usageRefreshAge. A send waits for that after maxUsageAge, or if it has no room.
const (
	usageRefreshAge = time.Second
	maxUsageAge     = 30 * time.Second
)

// Node is what a project's quota needs from the node and the cluster. Package store documents the methods.
type Node interface {
	Project(context.Context, tenancy.ProjectID) (tenancy.Project, error)
	NodeCount() int
	Held(tenancy.ProjectID) (int64, error)
	MaxUsage(context.Context, tenancy.ProjectID) (int64, error)
	HasSpace(size int64) bool
	ReclaimOnAll(context.Context, tenancy.ProjectID) (freeing bool)
	AnnounceUsage(tenancy.ProjectID, int64)
}

// Config holds the dependencies of a Project.
type Config struct {
	ID      tenancy.ProjectID
	Node    Node
	Account *jsclient.Account
	Claims  ClaimsRecord
	Log     *slog.Logger
	// Spawn starts a goroutine that ends with the project's context.
	Spawn func(func())
	// ToError converts an error of JetStream to one for the client.
	ToError func(error) error
}

// Project keeps a project within its storage quota on this node. Its estimate adds the bytes that this node has sent since the last
// refresh, times the node count, because each node may have sent as much. Only a measurement can reject a write; see projectmeasure.go.
// The account's limit is higher than the quota; see reserve.go.
type Project struct {
	config   Config
	base     context.Context // ends when this node stops using the project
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

// NewProject returns the quota of a project. Its background work ends with base.
func NewProject(base context.Context, c Config) *Project {
	q := &Project{config: c, base: base}
	q.replicas.project, q.journals.project = q, q
	return q
}

// Reserve reserves quota for a send until the caller calls settle. With ample quota it does no I/O. See admit for the errors.
func (q *Project) Reserve(ctx context.Context, size int64) (settle func(), err error) {
	if err := q.checkSpace(size * int64(q.config.Node.NodeCount())); err != nil {
		return nil, err
	}
	q.mu.Lock()
	err = q.admit(ctx, projectWrite{kind: plainSend, bytes: size}, nil)
	if err == nil {
		defer q.mu.Unlock()
		return q.count(size), nil
	}
	u := q.usage()
	q.mu.Unlock()
	tooLargeForShare := u.reported+size*u.nodes > u.limit
	fitsOnce := u.estimate(projectWrite{kind: claimedSend, bytes: size}) <= u.limit
	if tooLargeForShare && fitsOnce && errors.Is(err, errcode.ErrNoSpaceYet) {
		return q.claim(ctx, size, 0)
	}
	return nil, err
}

// usage returns the snapshot for a write that has just arrived. The caller holds q.mu.
func (q *Project) usage() projectUsage {
	return projectUsage{
		limit: q.limit, nodes: int64(q.config.Node.NodeCount()), reported: q.used, unreported: q.since, claimed: q.claims.bytes(),
		recent:   time.Since(q.refreshed) < maxUsageAge,
		measured: q.measured.bytes, reusable: q.measured.current(), reclaimed: q.measured.reclaimed, freeing: q.measured.freeing,
	}
}

// admit carries out the decisions on a write until one is final. It returns QuotaExceeded only if the write would take the measured usage
// above its ceiling, and no storage is being freed. If there may soon be room, it returns errcode.ErrNoSpaceYet. claimed, if set, replaces
// the announced claims. The caller holds q.mu, which admit releases while it waits.
func (q *Project) admit(ctx context.Context, w projectWrite, claimed *claims) error {
	arrived := time.Now()
	var refreshed, measured bool
	for {
		u := q.usage()
		u.refreshed, u.measuredNow = refreshed, measured
		if claimed != nil {
			u.claimed = claimed.bytes()
		}
		switch next := decideProject(u, w); next {
		case admit:
			q.refreshSoon()
			return nil
		case wait:
			return errcode.ErrNoSpaceYet
		case reject:
			return exceeded(u, w)
		case refresh:
			if err := q.unlocked(func() error { return q.refresh(ctx) }); err != nil {
				return q.config.ToError(err)
			}
			refreshed = true
		case measure, reclaim:
			if err := q.unlocked(func() error { return q.measure(ctx, arrived, next == reclaim) }); err != nil {
				return errcode.Wrap(errcode.Unavailable, err)
			}
			measured = true
		}
	}
}

// exceeded returns the error for a rejected write.
func exceeded(u projectUsage, w projectWrite) error {
	if w.bytes > u.ceiling(w) {
		return errcode.Errorf(errcode.QuotaExceeded,
			"the request needs %d bytes, more than the project's whole storage quota of %d bytes, so it must be split (%s)", w.bytes, u.limit, raiseQuota)
	}
	return errcode.Errorf(errcode.QuotaExceeded,
		"the project's storage quota of %d bytes is exhausted: %d are used, and the request needs %d (%s)", u.limit, u.measured, w.bytes, raiseQuota)
}

// refreshSoon starts a refresh in the background if the cached usage is getting old. The caller holds q.mu.
func (q *Project) refreshSoon() {
	if time.Since(q.refreshed) > usageRefreshAge && !q.refreshing {
		q.refreshing = true
		q.config.Spawn(panics.Retrying(q.base, q.config.Log, "quota", q.refreshInBackground))
	}
}

func (q *Project) refreshInBackground() {
	err := q.refresh(q.base)
	q.mu.Lock()
	q.refreshing = false
	q.mu.Unlock()
	if err != nil && q.base.Err() == nil {
		q.config.Log.LogAttrs(q.base, slog.LevelWarn, "cannot read the project's usage", slog.Any("err", err))
	}
}

// count adds an admitted write to the estimate. The caller holds q.mu, and must call settle when the write has ended.
func (q *Project) count(size int64) (settle func()) {
	q.since += size
	q.inFlight += size
	return func() {
		q.mu.Lock()
		defer q.mu.Unlock()
		q.inFlight -= size
		q.recent.add(time.Now(), size)
	}
}

// unlocked releases q.mu, which the caller holds, while f runs.
func (q *Project) unlocked(f func() error) error {
	q.mu.Unlock()
	defer q.mu.Lock()
	return f()
}

// refresh reloads the usage and the quota. JetStream's report may lack recent and in-flight sends, so they remain counted locally. Reading
// it visits every stream, and every write near the quota needs it, so a result is reused for recentSlot.
func (q *Project) refresh(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, jsclient.FailoverTimeout)
	defer cancel()
	if err := q.reading.Take(ctx); err != nil {
		return err
	}
	defer q.reading.End()
	project, err := q.config.Node.Project(ctx, q.config.ID)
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
	info, err := q.config.Account.Usage(ctx)
	if err != nil {
		return err
	}
	all := int64(info.Store)
	if tier, ok := info.Tiers["R3"]; ok {
		all = int64(tier.Store)
	}
	all -= schema.Replicas * apart
	own, behind := q.config.Node.Held(q.config.ID)
	// JetStream reports the total of all replicas, but its limits are per replica.
	used := max(all/schema.Replicas, own, 0)
	if behind != nil {
		own = 0 // this node is catching up, so its local usage may be too low
	}
	if mayMissReplica(all, own, project.Limits.StoredBytes, q.config.Node.NodeCount()) {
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
func (q *Project) readExempt(ctx context.Context) (all int64, err error) {
	for _, stream := range []string{schema.AuditStream, schema.GroupsStream} {
		info, err := q.config.Account.Info(ctx, stream, nil)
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
func (q *Project) Pressure(ctx context.Context) (limit int64, tight bool, err error) {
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
	u := q.usage()
	afterLargeSend := u.reported + (u.unreported+largeSend)*u.nodes
	return q.limit, q.used > q.limit/4*3 || afterLargeSend > q.limit || q.Pressed(), err
}
