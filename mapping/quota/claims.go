package quota

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"maps"
	"sync"
	"time"

	"dms/tenancy/base/panics"
	"dms/tenancy/storage/jsclient"
)

// A claim reserves quota for one request on all nodes. Project.Reserve multiplies a size by the number of nodes, so no request could fill the
// rest of a quota. A claim counts once: a project's claims are one record, which is replaced by compare-and-set and announced to every
// node.

const (
	// claimTTL ends the claim of a crashed node. It exceeds claimRenewal plus the time to store one batch of a large request.
	claimTTL     = 20 * time.Second
	claimRenewal = 5 * time.Second
	// unclaimedRoom is the free quota, several times the largest request, above which a large request needs no claim.
	unclaimedRoom = 1 << 30
)

// ClaimsRecord is the record that holds a project's claims. Each new value must reach ReceiveClaims on all nodes.
type ClaimsRecord interface {
	Get(context.Context) (value []byte, revision uint64, err error)
	// Replace stores a value that expires after ttl, unless the record has another revision or is being written.
	Replace(ctx context.Context, value []byte, revision uint64, ttl time.Duration) (replaced bool, err error)
}

type claim struct {
	Bytes   int64     `json:"bytes"`
	Expires time.Time `json:"expires"`
}

// claims is the record of a project's claims, by ID.
type claims map[string]claim

// parseClaims returns the unexpired claims. An unreadable record counts as empty, because it would expire within claimTTL.
func parseClaims(record []byte) claims {
	var all claims
	if json.Unmarshal(record, &all) != nil || all == nil {
		return claims{}
	}
	maps.DeleteFunc(all, func(_ string, c claim) bool { return time.Now().After(c.Expires) })
	return all
}

// bytes returns the total bytes of storage quota that the unexpired reservations hold. It returns 0 for a nil receiver.
func (all *claims) bytes() (sum int64) {
	if all == nil {
		return 0
	}
	for _, c := range *all {
		if time.Now().Before(c.Expires) {
			sum += c.Bytes
		}
	}
	return sum
}

// ReceiveClaims updates this node's copy of the claims from their announcement.
func (q *Project) ReceiveClaims(record []byte) {
	defer panics.Recover(q.config.Log, "quota", nil)
	all := parseClaims(record)
	q.mu.Lock()
	defer q.mu.Unlock()
	q.claims = &all
}

// putClaim adds or replaces a claim. admit, if set, first gets the existing claims, and can reject it.
func (q *Project) putClaim(ctx context.Context, id string, size int64, ttl time.Duration, admit func(*claims) error) error {
	ctx, cancel := context.WithTimeout(ctx, jsclient.FailoverTimeout)
	defer cancel()
	if err := q.claiming.Take(ctx); err != nil {
		return q.config.ToError(err)
	}
	defer q.claiming.End()
	for {
		record, revision, err := q.config.Claims.Get(ctx)
		if err != nil {
			return q.config.ToError(err)
		}
		all := parseClaims(record)
		if admit != nil {
			if err := admit(&all); err != nil {
				return err
			}
		}
		all[id] = claim{size, time.Now().Add(ttl)}
		// Reread at once if the record is being written. A node that waited would always lose to one that writes continuously.
		replaced, err := q.config.Claims.Replace(ctx, jsclient.JSON(all), revision, claimTTL)
		if replaced || err != nil {
			return q.config.ToError(err)
		}
	}
}

// ReserveSeries reserves quota for a domain.Series until the caller calls settle. If an earlier attempt has stored some parts, the resumed
// request may use an eighth of the reserve, because it must complete while deduplication still recognizes them.
func (q *Project) ReserveSeries(ctx context.Context, size int64, resumed bool) (settle func(), err error) {
	if err := q.checkSpace(size); err != nil {
		return nil, err
	}
	settle, err = q.reserveIfAmple(ctx, size)
	switch {
	case settle != nil || err != nil:
		return settle, err
	case resumed:
		return q.claim(ctx, size, 1)
	}
	return q.claim(ctx, size, 0)
}

// reserveIfAmple reserves quota without a claim if unclaimedRoom remains free. Otherwise it returns nil.
func (q *Project) reserveIfAmple(ctx context.Context, size int64) (settle func(), err error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	ample := func() bool {
		u := q.usage()
		return u.recent && u.estimate(projectWrite{kind: plainSend, bytes: size})+unclaimedRoom <= u.limit
	}
	if !ample() {
		err = q.unlocked(func() error { return q.refresh(ctx) })
	}
	if err != nil || !ample() {
		return nil, q.config.ToError(err)
	}
	q.refreshSoon()
	return q.count(size), nil
}

// claim reserves size bytes below the ceiling on all nodes. The caller must call settle when the write has ended.
func (q *Project) claim(ctx context.Context, size, eighths int64) (settle func(), err error) {
	id := rand.Text()
	err = q.putClaim(ctx, id, size, claimTTL, func(claimed *claims) error {
		if err := q.refresh(ctx); err != nil { // the usage must include the bytes stored under claims that have just expired
			return q.config.ToError(err)
		}
		q.mu.Lock()
		defer q.mu.Unlock()
		return q.admit(ctx, projectWrite{claimedSend, size, eighths}, claimed)
	})
	if err != nil {
		return nil, err
	}
	ended := make(chan struct{})
	q.config.Spawn(panics.Retrying(q.base, q.config.Log, "quota", func() { q.keepClaim(id, size, ended) }))
	return sync.OnceFunc(func() { close(ended) }), nil
}

// keepClaim renews a claim until ended is closed, and then for usageLag, until JetStream reports the bytes. Without renewal it expires.
func (q *Project) keepClaim(id string, size int64, ended <-chan struct{}) {
	for {
		select {
		case <-time.After(claimRenewal):
			_ = q.putClaim(q.base, id, size, claimTTL, nil)
		case <-ended:
			_ = q.putClaim(q.base, id, size, usageLag, nil)
			return
		case <-q.base.Done():
			return
		}
	}
}

// CheckPart fails if the next size bytes of a series would endanger the space for journals and records. That can happen despite its
// reservation if the quota was lowered, or if a node missed the claim.
func (q *Project) CheckPart(ctx context.Context, size int64) error {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.admit(ctx, projectWrite{seriesPart, size, deadLetterEighths}, nil)
}
