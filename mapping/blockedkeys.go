package mapping

import (
	"context"
	"slices"

	"dms/mapping/browse"
	"dms/mapping/coordinator"
	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/mapping/store"
	"dms/tenancy/base/panics"
	"dms/tenancy/storage/jsclient"
)

// maxBlockedKeyReads limits the concurrent message reads of a listing, which needs them because the coordinator knows only key hashes.
const maxBlockedKeyReads = 4

// BlockedKeys returns a group's blocked FIFO keys and last failure. It resumes a hibernating queue only for redriven messages.
func (b *Broker) BlockedKeys(ctx context.Context, ref domain.GroupRef) (out domain.Blocked, err error) {
	err = b.withGroup(ctx, ref, func(s *session, q *store.Queue) error {
		g, err := s.store.Group(ctx, q, ref.Group)
		if err != nil {
			return err
		}
		info, err := s.store.Streams.PresentInfo(ctx, ref.Queue)
		if err != nil {
			return err
		}
		state, err := s.coordinators.VisibleState(ctx, q, info.State)
		var redriven int64
		if err == nil && state.Msgs == 0 && g.Redriven {
			redriven, _, err = s.coordinators.Left(ctx, q, ref, domain.Redriven)
		}
		if err != nil || state.Msgs == 0 && redriven == 0 {
			return err
		}
		found, err := coordinator.Call(ctx, s.coordinators, q, coordinator.MethodListBlocked, coordinator.BlockedRequest{Group: ref.Group, First: state.FirstSeq})
		if err == nil {
			out, err = s.describeBlocked(ctx, q, found)
		}
		return err
	})
	return out, store.ToError(err)
}

func (s *session) describeBlocked(ctx context.Context, q *store.Queue, found coordinator.Blocked) (domain.Blocked, error) {
	keys := make([]domain.BlockedKey, len(found.Keys))
	readers, ctx := panics.WithContext(ctx)
	readers.SetLimit(maxBlockedKeyReads)
	for i, k := range found.Keys {
		readers.Go(func() (err error) {
			keys[i], err = s.describeKey(ctx, q, k)
			return err
		})
	}
	err := readers.Wait()
	keys = slices.DeleteFunc(keys, func(k domain.BlockedKey) bool { return k == domain.BlockedKey{} })
	return domain.Blocked{
		Total: found.Total - len(found.Keys) + len(keys), Keys: keys,
		LastFailure: timeOrZero(found.LastFailure.At), LastError: found.LastFailure.Reason,
	}, err
}

// describeKey reads the first message of a blocked key. It returns the zero value if that message no longer exists.
func (s *session) describeKey(ctx context.Context, q *store.Queue, k coordinator.BlockedKey) (_ domain.BlockedKey, err error) {
	var m jsclient.Message
	found, seq := true, k.Seq
	if k.Kind == domain.Live {
		m, found, err = s.visibleMessage(ctx, q, k.Seq)
	} else if m, err = s.store.Account.Get(ctx, schema.DeadStream, k.Seq); jsclient.Absent(err) {
		return domain.BlockedKey{}, nil
	} else {
		seq = browse.SourceOfRedriven(m)
	}
	if err != nil || !found {
		return domain.BlockedKey{}, err
	}
	return domain.BlockedKey{
		Key: schema.GroupKeyOf(m.Payload), Sequence: seq, ID: schema.IDOf(m), Failures: k.Failures, LastError: k.Reason,
		Behind: k.Behind, Since: timeOrZero(k.Since), InFlight: k.InFlight, Next: timeOrZero(k.Next),
	}, nil
}
