package browse

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"dms/mapping/domain"
	"dms/mapping/store"
)

// trackedCauses limits how many distinct failure causes one CountCauses call counts, which bounds the call's memory to about 10 MiB.
const trackedCauses = 5000

// CountCauses counts at most limit unacknowledged dead letters by failure cause: those of a group, or of all groups if it is empty, and
// then those of the holders. It counts each from the oldest.
func (s *Reader) CountCauses(ctx context.Context, q *store.Queue, group domain.GroupID, limit int64, holders ...domain.Holder) (domain.Causes, error) {
	own, err := s.view(ctx, q, domain.InDead, group)
	if err != nil {
		return domain.Causes{}, err
	}
	held, err := s.holderViews(ctx, holders)
	if err != nil {
		return domain.Causes{}, err
	}
	out, counts := domain.Causes{Complete: true}, make(map[string]domain.Cause)
	size, end := 0, time.Now().Add(domain.MaxCauseTime)
scan:
	for _, v := range append([]*view{own}, held...) {
		for f, err := range v.all(ctx) {
			if err != nil {
				return domain.Causes{}, err
			}
			if size += len(f.Payload); out.Counted == limit || size > domain.MaxCauseBytes || time.Now().After(end) {
				out.Complete = false
				break scan
			}
			m, ok := v.describe(f)
			if !ok {
				continue
			}
			if settled, err := v.settled(ctx, m); err != nil {
				return domain.Causes{}, err
			} else if settled {
				continue
			}
			name := domain.CauseOf(m.Dead.Reason)
			cause, tracked := counts[name]
			if !tracked && len(counts) == trackedCauses {
				out.Complete = false
				break scan
			}
			if !m.Dead.Died.Before(cause.Last) {
				cause.Cause, cause.Example, cause.Last = name, strings.Clone(m.Dead.Reason), m.Dead.Died
			}
			cause.Count++
			out.Counted++
			counts[name] = cause
		}
	}
	out.Causes = slices.SortedFunc(maps.Values(counts), func(a, b domain.Cause) int {
		return cmp.Or(cmp.Compare(b.Count, a.Count), cmp.Compare(a.Cause, b.Cause))
	})[:min(len(counts), domain.MaxCauses)]
	return out, nil
}
