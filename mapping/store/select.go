package store

import (
	"context"
	"slices"
	"strings"

	"dms/mapping/domain"
	"dms/mapping/schema"
)

// Select returns the first queues by name that wanted accepts, at most limit of them. Their message counts include removed
// messages. A queue's name never changes, so Select caches the names, and reads only new queues and those that it returns.
func (c *Catalog) Select(ctx context.Context, limit int, wanted func(id domain.QueueID, name string) bool) (selected []Listed, err error) {
	all, err := c.readCatalog(ctx)
	if err != nil {
		return nil, ToError(err)
	}
	names, err := c.namesOf(ctx, all)
	if err != nil {
		return nil, err
	}
	var candidates []domain.QueueID
	for id, name := range names {
		if wanted(id, name) {
			candidates = append(candidates, id)
		}
	}
	slices.SortFunc(candidates, func(a, b domain.QueueID) int { return strings.Compare(names[a], names[b]) })
	for len(candidates) > 0 && len(selected) < limit { // a candidate may have been deleted
		n := min(len(candidates), limit-len(selected))
		some, err := c.describeSome(ctx, all, candidates[:n])
		if err != nil {
			return nil, err
		}
		selected, candidates = append(selected, some...), candidates[n:]
	}
	slices.SortFunc(selected, func(a, b Listed) int { return strings.Compare(a.Name, b.Name) })
	return selected, nil
}

// A catalog has an entry for each queue that may exist.
type catalog map[domain.QueueID]catalogEntry

type catalogEntry struct {
	streams    []string
	hibernated bool // the queue has hibernated at some time
}

// readCatalog needs two requests, whatever the number of queues.
func (c *Catalog) readCatalog(ctx context.Context) (catalog, error) {
	streams, err := c.project.Account.Names(ctx, schema.QueuePrefixSubject)
	if err != nil {
		return nil, err
	}
	hibernated, err := c.Hibernated(ctx) // read after the stream names, to include queues that hibernate meanwhile
	all := make(catalog, len(streams)+len(hibernated))
	for _, id := range hibernated {
		all[id] = catalogEntry{hibernated: true}
	}
	for _, stream := range streams {
		if id, _, ok := schema.ParseNumberedStream(stream); ok {
			all[id] = catalogEntry{append(all[id].streams, stream), all[id].hibernated}
		}
	}
	return all, err
}

// namesOf returns the names of the catalog's queues, and caches them in place of the previous ones.
func (c *Catalog) namesOf(ctx context.Context, all catalog) (map[domain.QueueID]string, error) {
	names := make(map[domain.QueueID]string, len(all))
	var cached map[domain.QueueID]string
	if last := c.listedNames.Load(); last != nil {
		cached = *last
	}
	var unknown []domain.QueueID
	for id := range all {
		if name, ok := cached[id]; ok && name != string(id) { // an unreadable queue is listed under its ID until it is repaired
			names[id] = name
		} else {
			unknown = append(unknown, id)
		}
	}
	found, err := c.describeSome(ctx, all, unknown)
	if err != nil {
		return nil, err
	}
	for _, q := range found {
		names[q.Ref.Queue] = q.Name
	}
	c.listedNames.Store(&names)
	return names, nil
}

// describeSome reads the queues with the given IDs, and omits those that do not exist.
func (c *Catalog) describeSome(ctx context.Context, all catalog, ids []domain.QueueID) ([]Listed, error) {
	var streams []string
	var hibernated []domain.QueueID
	for _, id := range ids {
		if streams = append(streams, all[id].streams...); all[id].hibernated {
			hibernated = append(hibernated, id)
		}
	}
	infos, err := c.project.Account.Infos(ctx, streams)
	if err != nil {
		return nil, ToError(err)
	}
	for i, info := range infos {
		// A stream that has vanished since the catalog was read may belong to a queue that has just hibernated. Its record decides.
		if id, _, _ := schema.ParseNumberedStream(streams[i]); info.Config.Name == "" && !all[id].hibernated {
			hibernated = append(hibernated, id)
		}
	}
	return c.describe(ctx, streams, infos, hibernated)
}
