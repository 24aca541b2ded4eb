package store

import (
	"cmp"
	"context"
	"errors"
	"math"
	"time"

	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/tick"
	"dms/tenancy/storage/jsclient"

	"github.com/nats-io/nats.go/jetstream"
)

// CheckNameFree returns an error if a queue with the name exists or is being created.
func (c *Catalog) CheckNameFree(ctx context.Context, name string) error {
	if err := c.CheckNoStreamHas(ctx, name); err != nil {
		return err
	}
	return c.checkUnclaimed(ctx, name)
}

// checkUnclaimed fails if a record assigns the name to an existing queue; see OwnerOfName.
func (c *Catalog) checkUnclaimed(ctx context.Context, name string) error {
	owner, err := c.OwnerOfName(ctx, name)
	if err != nil || owner == "" {
		return ToError(err)
	}
	return cmp.Or(ToError(c.ensureListed(ctx, owner)), NameTaken(name))
}

// CheckNoStreamHas returns QueueExists if a stream reserves the name by its schema.NameSubject, as only a queue's initial stream does.
func (c *Catalog) CheckNoStreamHas(ctx context.Context, name string) error {
	for end := time.Now().Add(listingTimeout); ; {
		taken, err := c.project.Account.Names(ctx, schema.NameSubject(name))
		if err != nil || len(taken) == 0 {
			return ToError(err)
		}
		// After a project is deleted and recreated, a lagging JetStream meta leader may list a stream that no longer exists.
		asked, cancel := context.WithTimeout(ctx, jsclient.AttemptFor)
		_, err = c.project.Account.Info(asked, taken[0], nil)
		cancel()
		if err == nil || time.Now().After(end) {
			return NameTaken(name)
		}
		if !tick.Sleep(ctx, jsclient.FirstPause) {
			return ToError(context.Cause(ctx))
		}
	}
}

// CountQueues returns an upper bound on the number of queues in the project.
func (c *Catalog) CountQueues(ctx context.Context) (int, error) {
	all, err := c.readCatalog(ctx)
	if err != nil {
		c.unclaimed.Store(nil)
		return 0, ToError(err)
	}
	var unclaimed []domain.QueueID
	for id, entry := range all.queues {
		if !entry.hibernated {
			unclaimed = append(unclaimed, id)
		}
	}
	c.unclaimed.Store(&unclaimed)
	return len(all.queues), nil
}

// maxNameReads limits how many uncached queues one call of streamMayHave loads to learn their names.
const maxNameReads = 16

// streamMayHave reports whether a stream subject may reserve the name. It considers the queues of the last CountQueues, and returns true if
// any of their names is not cached. Each call loads some of those in the background.
func (c *Catalog) streamMayHave(name string) bool {
	unclaimed := c.unclaimed.Load()
	if unclaimed == nil {
		return true
	}
	var unknown []domain.QueueID
	for _, id := range *unclaimed {
		switch q, known := c.project.KnownQueue(id); {
		case known && q.Name == name:
			return true
		case !known && len(unknown) < maxNameReads:
			unknown = append(unknown, id)
		}
	}
	if len(unknown) > 0 && c.readsNames.CompareAndSwap(false, true) {
		c.project.Spawn(func() {
			defer c.readsNames.Store(false)
			for _, id := range unknown {
				if _, err := c.project.Queue(c.project.Base, id); err != nil { // the load is not retried until the next CountQueues
					c.unclaimed.CompareAndSwap(unclaimed, nil)
					return
				}
			}
		})
	}
	return len(unknown) > 0
}

// maxCachedIDs limits the names whose queues a node caches for a project.
const maxCachedIDs = 32 << 10

// CachedID returns the queue that FindByName has last found under the name. It may have been deleted since.
func (c *Catalog) CachedID(name string) (domain.QueueID, bool) { return c.ids.Peek(name) }

// FindByName returns the ID of the named queue, or QueueNotFound. It does not resume a hibernating queue.
// A queue keeps its name until it is deleted, so a cached ID needs only the proof that its queue exists.
func (c *Catalog) FindByName(ctx context.Context, name string) (domain.QueueID, error) {
	if id, ok := c.ids.Get(name); ok {
		if err := c.confirmExists(ctx, id); err == nil {
			return id, nil
		} else if isOutage(err) {
			return "", err
		}
		c.ids.Remove(name)
	}
	id, err := c.searchByName(ctx, name)
	if err == nil {
		c.ids.Add(name, id)
	}
	return id, err
}

// confirmExists returns QueueNotFound for a deleted queue. It asks the stream's leader for a message that cannot exist, because the
// server visits all streams of the project for a stream's info.
// Source: nats-server v2.15.4, server/jetstream_cluster.go, streamAlternates.
func (c *Catalog) confirmExists(ctx context.Context, id domain.QueueID) error {
	_, err := c.project.Account.Get(ctx, schema.StreamName(id), math.MaxInt64)
	if jsclient.Code(err) == jsclient.CodeNoMessage {
		return nil
	}
	if !jsclient.NoStream(err) {
		return ToError(err)
	}
	if r, _, err := c.project.Records.Of(ctx, id); err == nil && r.Stream.Hibernated() {
		return nil
	}
	_, err = c.project.Streams.PresentInfo(ctx, id)
	return ToError(err)
}

// searchByName makes the JetStream meta leader compare the subjects of all streams of the project.
func (c *Catalog) searchByName(ctx context.Context, name string) (domain.QueueID, error) {
	found, err := c.project.Account.Names(ctx, schema.NameSubject(name))
	if err != nil {
		return "", ToError(err)
	}
	for _, stream := range found {
		if id, ok := schema.ParseStreamName(stream); ok {
			if _, err := c.project.Streams.PresentInfo(ctx, id); !Has(ToError(err), errcode.QueueNotFound) {
				return id, ToError(err)
			}
		}
	}
	owner, err := c.OwnerOfName(ctx, name)
	if err == nil && owner == "" {
		return "", &errcode.Error{Code: errcode.QueueNotFound}
	}
	return owner, ToError(err)
}

// OwnerOfName returns the existing queue to which a record assigns the name, or "". Only queues that have hibernated have such a record, so
// "" does not prove that the name is free.
func (c *Catalog) OwnerOfName(ctx context.Context, name string) (domain.QueueID, error) {
	owner, _, err := c.claimOf(ctx, name)
	if err != nil || owner == "" {
		return "", err
	}
	if _, _, err = c.ReadQueue(ctx, domain.QueueRef{Project: c.project.ID, Queue: owner}); Has(err, errcode.QueueNotFound) {
		return "", nil // the queue was deleted
	}
	return owner, err
}

// claimOf reads a name's record. owner is "" if the name is unassigned, and may be a deleted queue. revision is 0 without a record.
func (c *Catalog) claimOf(ctx context.Context, name string) (owner domain.QueueID, revision uint64, err error) {
	value, revision, err := c.project.Records.Get(ctx, schema.NameKey(name))
	if err == nil && revision > 0 {
		err = c.project.Read("owner of the name "+name, value, &owner)
	}
	return owner, revision, err
}

// ReleaseName frees the name of the deleted queue id, if a metadata record still assigns the name to that queue.
func (c *Catalog) ReleaseName(ctx context.Context, name string, id domain.QueueID) error {
	claimed, revision, err := c.claimOf(ctx, name)
	if err != nil || claimed != id {
		return err
	}
	// Use compare-and-set instead of a purge, because another queue may have taken the name meanwhile.
	_, err = c.project.Records.Put(ctx, schema.NameKey(name), jsclient.JSON(""), revision, namePlaceholderTTL)
	if errors.Is(err, ErrConflict) {
		return nil
	}
	return err
}

// namePlaceholderTTL is how long a record marks a name as recently used. It far exceeds a stream's creation and a cached count's life.
const namePlaceholderTTL = 5 * time.Minute

// MarkName writes a placeholder, and must precede the creation of a queue with a stream. It lasts until every node has seen that stream in
// CountQueues, so CreateHibernated need not search for a new stream if the name has no record.
func (c *Catalog) MarkName(ctx context.Context, name string) error {
	for revision := uint64(0); ; {
		if _, err := c.project.Records.Put(ctx, schema.NameKey(name), jsclient.JSON(""), revision, namePlaceholderTTL); !errors.Is(err, ErrConflict) {
			return err
		}
		claimed, now, err := c.claimOf(ctx, name)
		if err != nil || claimed != "" { // an assigned name needs no mark: it has a record, and ReleaseName leaves a temporary one
			return err
		}
		if now == revision && !tick.Sleep(ctx, jsclient.FirstPause) {
			return context.Cause(ctx)
		}
		revision = now
	}
}

// CreateHibernated creates a queue that gets the stream first at its first use. Its name check relies on a recent CountQueues.
func (c *Catalog) CreateHibernated(ctx context.Context, q domain.Queue, first jetstream.StreamConfig) error {
	id, name := q.Ref.Queue, q.Name
	if c.streamMayHave(name) {
		if err := c.CheckNoStreamHas(ctx, name); err != nil {
			return err
		}
	}
	r := schema.Record{Stream: schema.Unused(id, first)}
	own, listed := write{schema.RecordKey(id), jsclient.JSON(r), 0}, write{schema.HibernatedKey(id), []byte("{}"), 0}
	var marked bool // the name had a record, so a stream created since the last CountQueues may reserve it
	err := c.claimName(ctx, name, id, func(claim write) error {
		marked = marked || claim.revision > 0
		return c.project.Records.putAtomic(ctx, own, claim, listed)
	})
	var taken []string
	if err == nil && marked {
		taken, err = c.project.Account.Names(ctx, schema.NameSubject(name))
	}
	if len(taken) > 0 { // a queue that was created with a stream has the name
		return errors.Join(NameTaken(name), c.project.Records.Purge(ctx, schema.RecordKey(id), schema.HibernatedKey(id)), c.ReleaseName(ctx, name, id))
	}
	if err == nil {
		c.project.cacheQueue(q, &r)
	}
	return err
}

// ListHibernated writes the marker by which listings find a queue without a stream; see Hibernated.
func (c *Catalog) ListHibernated(ctx context.Context, id domain.QueueID) error {
	_, err := c.project.Records.Put(ctx, schema.HibernatedKey(id), []byte("{}"), 0, 0)
	if errors.Is(err, ErrConflict) {
		return nil // the marker already exists
	}
	return err
}

// ensureListed writes the marker if an interrupted creation left it out. A retry gets "already exists", so the queue must be listed.
func (c *Catalog) ensureListed(ctx context.Context, id domain.QueueID) error {
	_, revision, err := c.project.Records.Get(ctx, schema.HibernatedKey(id))
	if err != nil || revision > 0 {
		return err
	}
	return c.ListHibernated(ctx, id)
}

// ClaimName reserves the name by a record, for a queue without a stream that does. It returns QueueExists if another queue has it.
func (c *Catalog) ClaimName(ctx context.Context, name string, id domain.QueueID) error {
	return c.claimName(ctx, name, id, func(w write) error {
		_, err := c.project.Records.Put(ctx, w.key, w.value, w.revision, 0)
		return err
	})
}

// claimName is ClaimName with put as the write, which it retries after ErrConflict.
func (c *Catalog) claimName(ctx context.Context, name string, id domain.QueueID, put func(write) error) error {
	for revision := uint64(0); ; { // assume at first that the name has no record
		if err := put(write{schema.NameKey(name), jsclient.JSON(id), revision}); !errors.Is(err, ErrConflict) {
			return err
		}
		claimed, now, err := c.claimOf(ctx, name)
		if err != nil || claimed == id {
			return err
		}
		if claimed != "" {
			if err := c.checkUnclaimed(ctx, name); err != nil {
				return err
			}
		}
		if now == revision && !tick.Sleep(ctx, jsclient.FirstPause) { // a concurrent write of the name's record is not visible yet
			return context.Cause(ctx)
		}
		revision = now
	}
}

func NameTaken(name string) error {
	return errcode.Errorf(errcode.QueueExists, "a queue named %s already exists", name)
}
