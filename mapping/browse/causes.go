package browse

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/mapping/store"
)

// trackedCauses limits how many distinct failure causes one CountCauses call counts, which bounds the call's memory to
// about 10 MiB.
const trackedCauses = 5000

// CountCauses counts at most limit unacknowledged dead letters by failure cause, oldest first. An empty group means all groups.
func (s *Reader) CountCauses(ctx context.Context, q *store.Queue, group domain.GroupID, limit int64) (domain.Causes, error) {
	v, err := s.view(ctx, q, domain.InDead, group)
	if err != nil {
		return domain.Causes{}, err
	}
	out, counts := domain.Causes{Complete: true}, make(map[string]domain.Cause)
	size, end := 0, time.Now().Add(domain.MaxCauseTime)
	for f, err := range v.all(ctx) {
		if err != nil {
			return domain.Causes{}, err
		}
		if size += len(f.Payload); out.Counted == limit || size > domain.MaxCauseBytes || time.Now().After(end) {
			out.Complete = false
			break
		}
		letter, ok := schema.DeadLetterOf(f)
		if !ok {
			continue
		}
		progress, err := v.cursor(ctx, letter.Group)
		if err != nil {
			return domain.Causes{}, err
		}
		if progress.Settled(f.Seq) {
			continue
		}
		cause := domain.CauseOf(letter.Reason)
		before, tracked := counts[cause]
		if !tracked && len(counts) == trackedCauses {
			out.Complete = false
			break
		}
		out.Counted++
		counts[cause] = domain.Cause{Cause: cause, Count: before.Count + 1, Example: strings.Clone(letter.Reason), Last: letter.Died}
	}
	out.Causes = slices.SortedFunc(maps.Values(counts), func(a, b domain.Cause) int {
		return cmp.Or(cmp.Compare(b.Count, a.Count), cmp.Compare(a.Cause, b.Cause))
	})[:min(len(counts), domain.MaxCauses)]
	return out, nil
}
