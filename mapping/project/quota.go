package project

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"dms/mapping/dms"
	"dms/mapping/layout"
	"dms/tenancy/streams"
)

// RecordOverhead is how many bytes JetStream stores beside a message's payload, at most: the head of the record, the
// subject with three labels, and headers with the id, the request and the trace.
const RecordOverhead = 576

// A usage that is older than usageAge is asked for again, while sends go on. One that is older than usageTrusted, or
// that leaves no room for the next send, is asked for before that send.
const (
	usageAge     = time.Second
	usageTrusted = 30 * time.Second
)

// quota refuses sends that a project has no room for. What this node has sent since it last asked for the usage counts
// once for each node, since the others may have sent as much. The limit of the project's account in JetStream is higher,
// by a reserve that reserve.go divides.
type quota struct {
	s        *Project
	fullest  fullest
	journals journalSpace

	mu       sync.Mutex
	limit    int64
	used     int64     // as JetStream told
	asked    time.Time // zero: never
	since    int64     // bytes sent by this node that may not be part of used
	inFlight int64
	recent   recentBytes
	asking   bool

	exempt      int64     // bytes that do not count, and grow slowly
	exemptAsked time.Time // zero: never
}

func newQuota(s *Project) *quota {
	return &quota{s: s, fullest: fullest{s: s}, journals: journalSpace{s: s}}
}

// Reserve takes room for a send, or returns QuotaExceeded. The caller calls the returned function when the send has
// ended. While there is plenty of room, a send does not wait for the usage to be asked for.
func (q *quota) Reserve(ctx context.Context, size int64) (settle func(), err error) {
	if err := q.checkSpace(size * int64(q.s.Host.NodeCount())); err != nil {
		return nil, err
	}
	return q.reserve(ctx, size, func() bool { return q.expected(size) <= q.limit })
}

// reserve counts size bytes as used if they fit. It calls fits with q.mu held.
func (q *quota) reserve(ctx context.Context, size int64, fits func() bool) (settle func(), err error) {
	q.mu.Lock()
	known := !q.asked.IsZero() && time.Since(q.asked) < usageTrusted && fits()
	if known {
		if time.Since(q.asked) > usageAge && !q.asking {
			q.asking = true
			q.s.Spawn(func() {
				err := q.ask(q.s.Base)
				q.mu.Lock()
				q.asking = false
				q.mu.Unlock()
				if err != nil && q.s.Base.Err() == nil {
					q.s.Log.LogAttrs(q.s.Base, slog.LevelWarn, "cannot read the project's usage", slog.Any("err", err))
				}
			})
		}
	} else {
		q.mu.Unlock()
		if err := q.ask(ctx); err != nil {
			return nil, ToError(err)
		}
		q.mu.Lock()
	}
	defer q.mu.Unlock()
	if !fits() {
		return nil, dms.Errorf(dms.QuotaExceeded, "the project's storage quota of %d bytes is exhausted (an operator can raise it with \"dms project update --stored\")", q.limit)
	}
	q.since += size
	q.inFlight += size
	return func() {
		q.mu.Lock()
		q.inFlight -= size
		q.recent.add(time.Now(), size)
		q.mu.Unlock()
	}, nil
}

func (q *quota) expected(size int64) int64 {
	return q.used + (q.since+size)*int64(q.s.Host.NodeCount())
}

// ask reads the project's usage and limit. The usage may or may not include what was sent a moment ago or is on its way,
// so that goes on counting.
func (q *quota) ask(ctx context.Context) error {
	project, err := q.s.Host.Tenants.Project(ctx, q.s.ID)
	if err != nil {
		return err
	}
	q.mu.Lock()
	before, unsure := q.since, q.inFlight+q.recent.sum(time.Now())
	apart, known := q.exempt, !q.exemptAsked.IsZero() && time.Since(q.exemptAsked) < usageTrusted
	q.mu.Unlock()
	if !known {
		if apart, err = q.askExempt(ctx); err != nil {
			return err
		}
	}
	info, err := q.s.Usage(ctx)
	if err != nil {
		return err
	}
	all := int64(info.Store)
	if tier, ok := info.Tiers["R3"]; ok {
		all = int64(tier.Store)
	}
	all -= layout.Replicas * apart
	own, behind := q.s.Host.Held(q.s.ID)
	// JetStream tells what all replicas store together, while its limits are per replica.
	used := max(all/layout.Replicas, own, 0)
	if behind != nil {
		own = 0 // this node may store more than it says
	}
	if mayMissReplica(all, own, project.Limits.StoredBytes, q.s.Host.NodeCount()) {
		used = max(used, q.fullest.ask())
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	q.limit, q.asked, q.since = project.Limits.StoredBytes, time.Now(), unsure+q.since-before
	q.since = max(q.since, q.inFlight+q.recent.sum(time.Now())) // concurrent calls each subtract the same bytes
	q.used = used
	if !known {
		q.exempt, q.exemptAsked = apart, time.Now()
	}
	return nil
}

// askExempt reads how many bytes the audit trail and the journals take, which do not count towards the quota.
func (q *quota) askExempt(ctx context.Context) (all int64, err error) {
	for _, stream := range []string{layout.AuditStream, layout.GroupsStream} {
		info, err := q.s.Info(ctx, stream, nil)
		if err != nil && !streams.NoStream(err) {
			return 0, err
		}
		all += int64(info.State.Bytes)
	}
	return all, nil
}
