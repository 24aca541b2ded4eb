package backup

import (
	"context"
	"time"

	"dms/tenancy/storage/jsclient"
)

// idleIndexEvery is how often an index is stored in which only the times have changed. A versioned bucket keeps each one.
const idleIndexEvery = 15 * time.Minute

// storedIndex describes the index in the location.
type storedIndex struct {
	content string // see Index.content; empty if unknown
	at      time.Time
	newer   *Index // has the same content and later times; nil if there is none
}

// content returns a checksum of a follower's index that ignores the times of its passes.
func (x *Index) content() string {
	timeless := *x
	timeless.Ended, timeless.Projects = time.Time{}, nil
	for _, p := range x.Projects {
		p = new(*p)
		p.Started, p.Ended = time.Time{}, time.Time{}
		timeless.Projects = append(timeless.Projects, p)
	}
	return sum(jsclient.JSON(timeless))
}

// storeIfChanged makes the location as current as the index. Either way, the times of the index are then true of the location.
func (f *follower) storeIfChanged(ctx context.Context, index *Index) error {
	if index.content() == f.stored.content && time.Since(f.stored.at) < idleIndexEvery {
		f.stored.newer = index
		return nil
	}
	return f.storeIndex(ctx, index)
}

func (f *follower) storeIndex(ctx context.Context, index *Index) error {
	content := index.content()
	f.stored = storedIndex{} // a failed write may have succeeded
	if err := index.write(ctx, f.to, indexName, f.Key); err != nil {
		return err
	}
	f.stored = storedIndex{content: content, at: time.Now()}
	return nil
}

// storeTimes records the last idle pass when the cluster is lost or the follower stops, so that a restore reports the exact time.
// If it fails, the location only appears older than it is.
func (f *follower) storeTimes(ctx context.Context) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), jsclient.FailoverTimeout)
	defer cancel()
	if f.stored.newer != nil && f.checkOwner(ctx) == nil {
		_ = f.storeIndex(ctx, f.stored.newer)
	}
}
