package mapping

import (
	"context"
	"errors"
	"fmt"

	"dms/mapping/domain"
	"dms/mapping/quota"
	"dms/mapping/store"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/panics"
)

// The storage overhead of a domain.Series, in bytes. store.RecordOverhead allows for message tags and more headers, and would be three
// times too high for short lines.
const (
	seriesOverhead = 152 // bytes per message for JetStream's framing, the subject and the batch headers
	traceOverhead  = 72
	partOverhead   = 4 * store.RecordOverhead // generous allowance in bytes for the deduplication headers of each batch into which a large request is split
)

func seriesSize(req domain.Send, parts []domain.PartSize) (size int64) {
	overhead := seriesOverhead
	if req.Messages[0].Delay > 0 {
		overhead = store.RecordOverhead
	}
	if req.Messages[0].Trace != "" {
		overhead += traceOverhead
	}
	for _, p := range parts {
		size += int64(p.Bytes + p.Messages*overhead + partOverhead)
	}
	return size
}

// partKey returns the idempotency key of a part. The first uses the request's own key, so that a reused key is detected. Later parts add
// the request's digest, so their deduplication IDs identify it even after a purge.
func partKey(req domain.Send, part int) string {
	if req.Key == "" || part == 0 {
		return req.Key
	}
	return fmt.Sprintf("%s\n%s\n%d", req.Key, req.Series.Digest, part) // a client's key has no line break
}

func (s *session) sendPart(ctx context.Context, q *store.Queue, req domain.Send) ([]domain.Sent, error) {
	if req.Part == 0 {
		if err := s.admitSeries(ctx, q, req); err != nil {
			return nil, err
		}
	}
	stored, admitted := s.series.Load(req.Series)
	switch {
	case !admitted: // the context or the session has ended
		return nil, &errcode.Error{Code: errcode.Unavailable}
	case req.Part < stored.(int):
		return make([]domain.Sent, len(req.Messages)), nil
	case req.Rejection != nil:
		return nil, req.Rejection
	}
	if err := s.store.Quota.CheckPart(ctx, seriesSize(req, req.Series.Parts[req.Part:][:1])); err != nil {
		return nil, err
	}
	var fingerprint string
	if req.Key != "" {
		req.Key, fingerprint = partKey(req, req.Part), req.Series.Digest
	}
	sent, err := s.publish(ctx, q, store.NewBatch(q, req, fingerprint))
	if errors.Is(err, store.ErrKeyPurged) { // return a retryable error; after a conflict error, the client would not retry the other parts
		return nil, errcode.Errorf(errcode.Unavailable, "the messages that were stored under this Idempotency-Key have been purged and cannot be compared; retry after two minutes")
	}
	return sent, err
}

// admitSeries reserves quota for the parts that are not stored yet, and registers the request in the session until ctx ends.
func (s *session) admitSeries(ctx context.Context, q *store.Queue, req domain.Send) error {
	stored, err := s.countStoredParts(ctx, q, req)
	if err != nil {
		return err
	}
	begun := stored > 0
	provenOwn := stored > 1 // only the keys of later parts include the request's digest
	if begun && req.Messages[0].Delay > 0 {
		stored-- // delayed messages are not stored atomically, so the last part may be incomplete
	}
	settle := func() {}
	if rest := req.Series.Parts[stored:]; len(rest) > 0 {
		if req.Rejection != nil {
			return req.Rejection
		}
		size := seriesSize(req, rest)
		settle, err = s.reserve(ctx, q, size, func() (func(), error) { return s.store.Quota.ReserveSeries(ctx, size, begun) })
		if begun && (store.Has(err, errcode.QuotaExceeded) || errors.Is(err, quota.ErrQueueFull)) { // a rejection would imply that nothing is stored
			return errcode.Errorf(errcode.Unavailable, "the request is partly stored, and the project's storage quota or the queue has no room for the rest; retry it")
		}
		if err != nil {
			return err
		}
	}
	if !provenOwn {
		stored = 0 // resend the first part, to detect whether another request stored it under the same key
	}
	series := req.Series
	s.series.Store(series, stored)
	context.AfterFunc(ctx, func() {
		defer panics.Recover(s.store.Log, "quota", nil)
		s.series.Delete(series)
		settle()
	})
	return nil
}

// countStoredParts returns how many parts of a multi-part send are already stored under its idempotency key. It searches
// from the end. A stored part proves that all earlier parts were stored, even if their deduplication IDs have expired.
func (s *session) countStoredParts(ctx context.Context, q *store.Queue, req domain.Send) (int, error) {
	for n := len(req.Series.Parts); n > 0 && req.Key != ""; n-- {
		probe := store.NewOutgoing(q, domain.Message{Delay: req.Messages[0].Delay}, store.MessageID(q.Ref, partKey(req, n-1), 0))
		if seq, err := s.store.Publisher.FindDuplicate(ctx, q, probe); err != nil || seq > 0 {
			return n, err
		}
	}
	return 0, nil
}
