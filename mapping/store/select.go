package store

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"dms/mapping/domain"
)

// Select returns the first queues by name that wanted accepts, at most limit of them. A queue's name never changes, so Select
// describes only the queues whose names are not cached, and those that it returns.
func (c *Catalog) Select(ctx context.Context, detail domain.Detail, limit int, wanted func(id domain.QueueID, name string) bool) (selected []Listed, err error) {
	all, err := c.readCatalog(ctx)
	if err != nil {
		return nil, ToError(err)
	}
	names, err := c.namesOf(ctx, all)
	if err != nil {
		return nil, err
	}
	maps.DeleteFunc(names, func(id domain.QueueID, name string) bool { return !wanted(id, name) })
	candidates := slices.SortedFunc(maps.Keys(names), func(a, b domain.QueueID) int { return strings.Compare(names[a], names[b]) })
	for len(candidates) > 0 && len(selected) < limit { // a candidate may have been deleted
		n := min(len(candidates), limit-len(selected))
		some, err := c.describe(ctx, all, candidates[:n], detail)
		if err != nil {
			return nil, err
		}
		selected, candidates = append(selected, some...), candidates[n:]
	}
	return selected, nil
}

// namesOf returns the names of the catalog's queues. Some of these may have been deleted.
func (c *Catalog) namesOf(ctx context.Context, all catalog) (map[domain.QueueID]string, error) {
	ids := slices.Collect(maps.Keys(all.queues))
	names := make(map[domain.QueueID]string, len(ids))
	var unknown []domain.QueueID
	for i, cached := range c.cache.lookup(all, ids, time.Now()) {
		if cached.created != nil {
			names[ids[i]] = cached.created.Name
		} else {
			unknown = append(unknown, ids[i])
		}
	}
	found, err := c.describe(ctx, all, unknown, domain.NamesOnly)
	for _, q := range found {
		names[q.Ref.Queue] = q.Name
	}
	return names, err
}
