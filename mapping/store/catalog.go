package store

import (
	"context"

	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/tenancy/storage/jsclient"
)

// A catalog has an entry for each queue that may exist.
type catalog struct {
	queues   map[domain.QueueID]catalogEntry
	sequence uint64 // the last one of the stream of records
	uncached bool   // no cached record may stand for a read
}

type catalogEntry struct {
	streams    []string
	hibernated bool // the queue has hibernated at some time
}

// hasStream reports whether a stream proves that the queue exists. Only a queue that has hibernated can own a numbered
// stream; otherwise that belongs to an unfinished restore.
func (e catalogEntry) hasStream() bool {
	for _, stream := range e.streams {
		if _, number, _ := schema.ParseNumberedStream(stream); number == 0 || e.hibernated {
			return true
		}
	}
	return false
}

// readCatalog needs one request for the records, and one for every 1,024 streams.
func (c *Catalog) readCatalog(ctx context.Context) (catalog, error) {
	streams, err := c.project.Account.Names(ctx, schema.QueuePrefixSubject)
	if err != nil {
		return catalog{}, err
	}
	hibernated, sequence, err := c.readMarkers(ctx) // read after the stream names, to include queues that hibernate meanwhile
	all := make(map[domain.QueueID]catalogEntry, max(len(streams), len(hibernated)))
	for _, id := range hibernated {
		all[id] = catalogEntry{hibernated: true}
	}
	for _, stream := range streams {
		if id, _, ok := schema.ParseNumberedStream(stream); ok {
			all[id] = catalogEntry{append(all[id].streams, stream), all[id].hibernated}
		}
	}
	return catalog{queues: all, sequence: sequence}, err
}

// Hibernated returns the queues that have ever hibernated. Some may since have resumed or been deleted.
func (c *Catalog) Hibernated(ctx context.Context) ([]domain.QueueID, error) {
	ids, _, err := c.readMarkers(ctx)
	return ids, err
}

// readMarkers is Hibernated, and also returns the last sequence of the stream of records.
func (c *Catalog) readMarkers(ctx context.Context) (ids []domain.QueueID, sequence uint64, err error) {
	info, err := c.project.Account.Info(ctx, schema.CtlStream, jsclient.JSON(map[string]any{"subjects_filter": schema.CtlPrefix + schema.HibernatedPrefix + "*"}))
	if jsclient.NoStream(err) {
		return nil, 0, nil
	}
	for subject := range info.State.Subjects {
		if id, ok := schema.ParseHibernatedSubject(subject); ok {
			ids = append(ids, id)
		}
	}
	return ids, info.State.LastSeq, err
}
