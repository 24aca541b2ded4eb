package store

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"maps"
	"sync"
	"time"

	"dms/mapping/schema"
	"dms/tenancy/base/panics"
	"dms/tenancy/storage/jsclient"

	"github.com/google/uuid"
	"github.com/nats-io/nats.go"
)

// A claim reserves storage quota for one request across the whole cluster. An ordinary reservation (quota.Reserve)
// multiplies the size by the number of nodes, so no request could fill the rest of a quota. A claim counts only
// once: all claims of a project are in one metadata record, which is replaced by compare-and-set and broadcast to every
// node.

const (
	// claimTTL is the lifetime of a claim (a cluster-wide reservation of storage quota). A claim expires if its node stops
	// renewing it, for example after a crash. claimTTL exceeds claimRenewal plus the time to store one batch of a large request.
	claimTTL     = 20 * time.Second
	claimRenewal = 5 * time.Second
	// unclaimedRoom is the free storage quota, in bytes, above which a large request needs no cluster-wide reservation. It
	// is several times the size of the largest request.
	unclaimedRoom = 1 << 30
)

var claimsKey = schema.LockKey("storage")

type claim struct {
	Bytes   int64     `json:"bytes"`
	Expires time.Time `json:"expires"`
}

// claims holds a project's cluster-wide reservations of storage quota for large requests, by reservation ID. It is stored as
// one metadata record.
type claims map[string]claim

// parseClaims decodes the JSON record of a project's storage quota reservations, and returns those that have not expired. An
// unreadable record counts as empty, because it would expire within claimTTL.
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

// receiveClaims updates this node's copy of the project's storage quota reservations from m, the broadcast that is sent
// whenever they change.
func (q *quota) receiveClaims(m *nats.Msg) {
	defer panics.Recover(q.s.Log, "quota", nil)
	all := parseClaims(m.Data)
	q.mu.Lock()
	defer q.mu.Unlock()
	q.claims = &all
}

// putClaim adds or replaces the cluster-wide reservation id, which holds size bytes of storage quota for ttl. If admit is
// not nil, it is first called with the bytes already reserved, and can reject the reservation by returning an error.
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
		_, err = q.s.Records.tryPut(ctx, uuid.NewString(), write{claimsKey, jsclient.JSON(all), revision}, claimTTL)
		if !jsclient.WrongSequence(err) {
			return ToError(err)
		}
	}
}

// ReserveSeries reserves size bytes of storage quota for a large request that is stored in several batches (a domain.Series).
// The caller must call settle when the write has ended. resumed means that an earlier attempt stored some of the batches.
// The rest may then use an eighth of the headroom above the quota, because the request must complete while deduplication
// still recognizes the stored batches.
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

// keepClaim renews the storage quota reservation id until ended is closed. It then keeps the reservation for usageLag
// longer, until JetStream's reported usage includes the stored bytes. If renewals fail, the reservation expires.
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

// CheckPart fails if storing the next size bytes of a multi-batch request would endanger the space reserved
// for consumer-group state and metadata. That can happen despite the request's reservation if the quota was lowered, or if a
// node missed the reservation.
func (q *quota) CheckPart(ctx context.Context, size int64) error {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.admit(ctx, size, deadLetterEighths, func() bool { return q.used+size <= q.ceiling(deadLetterEighths) })
}
