package project

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"maps"
	"sync"
	"time"

	"dms/mapping/dms"
	"dms/mapping/layout"
	"dms/tenancy/streams"

	"github.com/nats-io/nats.go"
)

// Reserve counts a send once per node, so a large request would never fit into a small quota. A claim counts once: all claims of a
// project are in one record, which is replaced by compare-and-set and announced to every node.

const (
	// claimTTL is how long a claim outlives a node that crashes. It exceeds claimRenewal plus the time for storing one part.
	claimTTL     = 20 * time.Second
	claimRenewal = 5 * time.Second
	// With unclaimedRoom bytes to spare, a request needs no claim. It is several times the size of the largest request.
	unclaimedRoom = 1 << 30
)

var claimsKey = layout.LockKey("storage")

type claim struct {
	Bytes   int64     `json:"bytes"`
	Expires time.Time `json:"expires"`
}

// claims is the content of the record, by claim ID.
type claims map[string]claim

// parseClaims returns the claims that have not expired. An unreadable record counts as empty, because it would expire within claimTTL.
func parseClaims(record []byte) claims {
	var all claims
	if json.Unmarshal(record, &all) != nil || all == nil {
		return claims{}
	}
	maps.DeleteFunc(all, func(_ string, c claim) bool { return time.Now().After(c.Expires) })
	return all
}

// bytes returns the total size of the claims that have not expired. The receiver can be nil.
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

// receiveClaims handles an announcement of the record.
func (q *quota) receiveClaims(m *nats.Msg) {
	all := parseClaims(m.Data)
	q.mu.Lock()
	defer q.mu.Unlock()
	q.claims = &all
}

// putClaim adds or replaces a claim. admit, if set, receives the size of the other claims and can reject this one.
func (q *quota) putClaim(ctx context.Context, id string, size int64, ttl time.Duration, admit func(claimed int64) error) error {
	ctx, cancel := context.WithTimeout(ctx, streams.HoldFor)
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
		if _, err = q.s.Records.Put(ctx, claimsKey, streams.JSON(all), revision, claimTTL); !errors.Is(err, ErrConflict) {
			return ToError(err)
		}
	}
}

// ReserveSeries is Reserve for all parts of a dms.Series. The rest of a resumed series may fill the first eighth of the reserve,
// because its stored parts are recognized only within the deduplication window.
func (q *quota) ReserveSeries(ctx context.Context, size int64, resumed bool) (settle func(), err error) {
	if err := q.checkSpace(size); err != nil {
		return nil, err
	}
	settle, err = q.reserve(ctx, size, func() bool { return q.expected(size)+q.claims.bytes()+unclaimedRoom <= q.limit })
	if !Has(err, dms.QuotaExceeded) {
		return settle, err
	}
	id := rand.Text()
	err = q.putClaim(ctx, id, size, claimTTL, func(claimed int64) error {
		if err := q.refresh(ctx); err != nil { // the usage must include the claims that have just expired
			return ToError(err)
		}
		return q.checkClaim(size, claimed, resumed)
	})
	if err != nil {
		return nil, err
	}
	ended := make(chan struct{})
	q.s.Spawn(func() { q.keepClaim(id, size, ended) })
	return sync.OnceFunc(func() { close(ended) }), nil
}

func (q *quota) checkClaim(size, claimed int64, resumed bool) error {
	q.mu.Lock()
	defer q.mu.Unlock()
	limit := q.limit
	if resumed {
		limit += q.reserveSize() / 8
	}
	if q.expected(0)+claimed+size <= limit {
		return nil
	}
	problem := "more than is free in"
	if size > limit {
		problem = "so it must be split to fit into"
	}
	return dms.Errorf(dms.QuotaExceeded, "the request needs %d bytes, %s the project's storage quota of %d bytes (%s)", size, problem, q.limit, raiseQuota)
}

// keepClaim renews a claim until its request has ended, and then until the usage includes it. After an error the claim expires.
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

// CheckPart stops a series before it takes the space of journals and records. That can happen despite its reservation if the quota
// was lowered, or if a node has missed the claim.
func (q *quota) CheckPart(ctx context.Context, size int64) error {
	settle, err := q.reserve(ctx, 0, func() bool { return q.used+size <= q.limit+q.reserveSize()/4*deadLetterQuarters })
	if err == nil {
		settle()
	}
	return err
}
