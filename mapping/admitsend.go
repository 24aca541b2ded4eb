package mapping

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"dms/mapping/domain"
	"dms/mapping/quota"
	"dms/mapping/store"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/panics"
)

// The reasons to reject a send are checked in admitSend, and for a request in parts in admitSeries (sendseries.go). A reason that can
// change between a request and its retry must also be in mayBeRetry.

// admitSend checks a send against the limits of its queue and project, and reserves quota until the caller calls settle.
func (s *session) admitSend(ctx context.Context, q *store.Queue, req domain.Send, out []*store.Outgoing) (settle func(), err error) {
	if req.Rejection != nil {
		return nil, req.Rejection
	}
	check := s.store.CheckBatch(q)
	for i, m := range req.Messages {
		if err := check.Message(ctx, m); err != nil {
			if rejection, ok := errors.AsType[*errcode.Error](err); ok && (rejection.Code == errcode.MessageTooBig || rejection.Code == errcode.BadMessageTag) {
				rejection.At = errcode.MessageAt(i)
			}
			return nil, err
		}
	}
	size := store.StoredSize(out)
	settle, err = s.reserve(ctx, q, size, func() (func(), error) { return s.store.Quota.Reserve(ctx, size) })
	if err != nil {
		return nil, err
	}
	if err := check.RecordDelayed(ctx); err != nil {
		settle()
		return nil, err
	}
	return settle, nil
}

// reserve admits size bytes to the queue, and then calls inProject to reserve the project's quota.
func (s *session) reserve(ctx context.Context, q *store.Queue, size int64, inProject func() (func(), error)) (settle func(), _ error) {
	settleQueue, err := s.coordinators.AdmitBytes(ctx, q, size)
	if err != nil {
		return nil, err
	}
	var settleProject func()
	err = s.awaitQuota(ctx, func() (err error) {
		settleProject, err = inProject()
		return err
	})
	if err != nil {
		settleQueue()
		return nil, err
	}
	return func() { settleQueue(); settleProject() }, nil
}

// mayBeRetry reports whether a rejected send could repeat a stored one. The caller must check: a rejection means nothing is stored.
func mayBeRetry(req domain.Send, rejection error) bool {
	mayHaveChanged := req.Rejection != nil || quota.NoSpace(rejection) || store.Has(rejection, errcode.BadMessageTag)
	return req.Deduplicated() && mayHaveChanged
}

// resolveDuplicates lets the stored messages of a rejected send succeed, by their deduplication IDs. Without any, the send fails.
func (s *session) resolveDuplicates(ctx context.Context, q *store.Queue, out []*store.Outgoing, rejection error) ([]domain.Sent, error) {
	sent := make([]domain.Sent, len(out))
	lookups, ctx := panics.WithContext(ctx)
	lookups.SetLimit(store.ParallelReads)
	for i, o := range out {
		lookups.Go(func() error {
			seq, err := s.store.Publisher.FindDuplicate(ctx, q, o)
			sent[i].Err = rejection
			if seq > 0 {
				sent[i] = domain.Sent{Sequence: seq}
				sent[i].ID, err = s.store.Publisher.DeduplicatedID(ctx, q, seq)
			}
			return err
		})
	}
	if err := lookups.Wait(); err != nil || !slices.ContainsFunc(sent, func(m domain.Sent) bool { return m.Err == nil }) {
		return nil, cmp.Or(err, rejection)
	}
	return sent, nil
}

// awaitQuota retries reserve while the project's storage is being written or freed. It adds advice to a final quota error.
func (s *session) awaitQuota(ctx context.Context, reserve func() error) error {
	called := time.Now()
	err := s.b.Node.AwaitRoom(ctx, s.store.ID, reserve)
	full, ok := errors.AsType[*errcode.Error](err)
	if !ok || full.Code != errcode.QuotaExceeded || s.holder.lock.Take(ctx) != nil {
		return err
	}
	defer s.holder.lock.End()
	if found := s.holder.found; time.Since(found) > holderTTL || found.Before(called) && found.Before(s.b.Node.Freeing.Until(s.store.ID)) {
		search, cancel := context.WithTimeout(s.store.Base, holderTimeout)
		defer cancel()
		s.holder.found = time.Now()
		s.holder.spaceHolder, _ = s.findHolder(search) // the advice is empty after an error
	}
	return &errcode.Error{Code: errcode.QuotaExceeded, Message: full.Message, Private: s.quotaAdvice(ctx)}
}
