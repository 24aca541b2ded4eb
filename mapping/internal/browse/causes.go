package browse

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"dms/mapping/dms"
	"dms/mapping/layout"
	"dms/mapping/project"
)

// trackedCauses limits how many distinct failure causes one CountCauses call counts, which bounds the call's memory to
// about 10 MiB.
const trackedCauses = 5000

// CountCauses counts at most limit unacknowledged dead letters by failure cause, oldest first. An empty group means all groups.
func (s *Reader) CountCauses(ctx context.Context, q *project.Queue, group dms.GroupID, limit int64) (dms.Causes, error) {
	v, err := s.view(ctx, q, dms.InDead, group)
	if err != nil {
		return dms.Causes{}, err
	}
	out, counts := dms.Causes{Complete: true}, make(map[string]dms.Cause)
	size, end := 0, time.Now().Add(dms.MaxCauseTime)
	for f, err := range v.all(ctx) {
		if err != nil {
			return dms.Causes{}, err
		}
		if size += len(f.Payload); out.Counted == limit || size > dms.MaxCauseBytes || time.Now().After(end) {
			out.Complete = false
			break
		}
		letter, ok := layout.DeadLetterOf(f)
		if !ok {
			continue
		}
		progress, err := v.cursor(ctx, letter.Group)
		if err != nil {
			return dms.Causes{}, err
		}
		if progress.Settled(f.Seq) {
			continue
		}
		cause := dms.CauseOf(letter.Reason)
		before, tracked := counts[cause]
		if !tracked && len(counts) == trackedCauses {
			out.Complete = false
			break
		}
		out.Counted++
		counts[cause] = dms.Cause{Cause: cause, Count: before.Count + 1, Example: strings.Clone(letter.Reason), Last: letter.Died}
	}
	out.Causes = slices.SortedFunc(maps.Values(counts), func(a, b dms.Cause) int {
		return cmp.Or(cmp.Compare(b.Count, a.Count), cmp.Compare(a.Cause, b.Cause))
	})[:min(len(counts), dms.MaxCauses)]
	return out, nil
}
