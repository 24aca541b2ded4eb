package store

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"maps"
	"sync"
	"time"
	"uuid"

	"dms/mapping/schema"
	"dms/tenancy/base/panics"
	"dms/tenancy/storage/jsclient"

	"github.com/nats-io/nats.go"
)

// A claim reserves quota for one request on all nodes. quota.Reserve multiplies a size by the number of nodes, so no request could fill the
// rest of a quota. A claim counts once: a project's claims are one record, which is replaced by compare-and-set and announced to every
// node.

const (
	// claimTTL ends the claim of a crashed node. It exceeds claimRenewal plus the time to store one batch of a large request.
	claimTTL     = 20 * time.Second
	claimRenewal = 5 * time.Second
	// unclaimedRoom is the free quota, several times the largest request, above which a large request needs no claim.
	unclaimedRoom = 1 << 30
)

var claimsKey = schema.LockKey("storage")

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

// receiveClaims updates this node's copy of the claims from their announcement.
func (q *quota) receiveClaims(m *nats.Msg) {
	defer panics.Recover(q.s.Log, "quota", nil)
	all := parseClaims(m.Data)
	q.mu.Lock()
	defer q.mu.Unlock()
	q.claims = &all
}

// putClaim adds or replaces a claim. admit, if set, first gets the bytes already claimed, and can reject it.
func (q *quota) putClaim(ctx context.Context, id string, size int64, ttl time.Duration, admit func(claimed int64) error) error {
	ctx, cancel := context.WithTimeout(ctx, jsclient.FailoverTimeout)
	defer cancel()
	if err := q.claiming.Take(ctx); err != nil {
		return ToError(err)
	}
	defer q.claiming.End()
	for {
		record, revision, err := q.s.Records.Get(ctx, claimsKey)
		if err != nil {
			return ToError(err)
		}
		all := parseClaims(record)
		if admit != nil {
			if err := admit(all.bytes()); err != nil {
				return err
			}
		}
		all[id] = claim{size, time.Now().Add(ttl)}
		// Reread at once if the record is being written. A node that waited would always lose to one that writes continuously.
		_, err = q.s.Records.tryPut(ctx, uuid.New().String(), write{claimsKey, jsclient.JSON(all), revision}, claimTTL)
		if !jsclient.WrongSequence(err) {
			return ToError(err)
		}
	}
}

// ReserveSeries reserves quota for a domain.Series until the caller calls settle. If an earlier attempt has stored some parts, the resumed
// request may use an eighth of the reserve, because it must complete while deduplication still recognizes them.
func (q *quota) ReserveSeries(ctx context.Context, size int64, resumed bool) (settle func(), err error) {
	if err := q.checkSpace(size); err != nil {
		return nil, err
	}
	q.mu.Lock()
	ample, err := q.fitsEstimate(ctx, func() bool { return q.expected(size)+q.claims.bytes()+unclaimedRoom <= q.limit })
	if ample {
		settle = q.count(size)
	}
	q.mu.Unlock()
	switch {
	case ample || err != nil:
		return settle, err
	case resumed:
		return q.claim(ctx, size, 1)
	}
	return q.claim(ctx, size, 0)
}

// claim reserves size bytes below the ceiling on all nodes. The caller must call settle when the write has ended.
func (q *quota) claim(ctx context.Context, size, eighths int64) (settle func(), err error) {
	id := rand.Text()
	err = q.putClaim(ctx, id, size, claimTTL, func(claimed int64) error {
		if err := q.refresh(ctx); err != nil { // the usage must include the bytes stored under claims that have just expired
			return ToError(err)
		}
		q.mu.Lock()
		defer q.mu.Unlock()
		return q.admit(ctx, size, eighths, func() bool { return q.expected(0)+claimed+size <= q.ceiling(eighths) })
	})
	if err != nil {
		return nil, err
	}
	ended := make(chan struct{})
	q.s.Spawn(panics.Retrying(q.s.Base, q.s.Log, "quota", func() { q.keepClaim(id, size, ended) }))
	return sync.OnceFunc(func() { close(ended) }), nil
}

// keepClaim renews a claim until ended is closed, and then for usageLag, until JetStream reports the bytes. Without renewal it expires.
func (q *quota) keepClaim(id string, size int64, ended <-chan struct{}) {
	for {
		select {
		case <-time.After(claimRenewal):
			_ = q.putClaim(q.s.Base, id, size, claimTTL, nil)
		case <-ended:
			_ = q.putClaim(q.s.Base, id, size, usageLag, nil)
			return
		case <-q.s.Base.Done():
			return
		}
	}
}

// CheckPart fails if the next size bytes of a series would endanger the space for journals and records. That can happen despite its
// reservation if the quota was lowered, or if a node missed the claim.
func (q *quota) CheckPart(ctx context.Context, size int64) error {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.admit(ctx, size, deadLetterEighths, func() bool { return q.used+size <= q.ceiling(deadLetterEighths) })
}
