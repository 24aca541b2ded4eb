package store

import (
	"context"
	"errors"
	"maps"
	"strings"
	"time"

	"dms/mapping/schema"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/tick"
	"dms/tenancy/storage/jsclient"
)

// A delayed message cannot be rejected when it comes due, so its tag set counts towards the queue's limit from the send on. The queue's
// stream does not contain that set yet, so a record lists it until its last message is due.

const (
	// A tag set stays registered after its due time for delayedTagsSlack and an eighth of the delay, so that few sends extend it.
	delayedTagsSlack = time.Minute
	// delayedTagsTTL is how long a node caches the stored list of the tag combinations that a queue's delayed messages use.
	delayedTagsTTL = 10 * time.Second
	// delayedScanBatches limits the reads that check which registered combinations are still in use.
	delayedScanBatches = 20
)

// delayedTagSets has the Unix second at which each tag set expires. The key is the message subject without the queue prefix.
type delayedTagSets map[string]int64

// ErrTagSetsUncertain rejects a new tag combination while the count at the limit may include messages that have left the queue.
var ErrTagSetsUncertain = errcode.Errorf(errcode.TooManyRequests,
	"the queue's current and recent messages have reached its limit of %d distinct tag sets; retry later", schema.MaxTagSets)

func errTooManyTagSets() error {
	return errcode.Errorf(errcode.BadMessageTag, "the queue would exceed its limit of %d distinct tag sets", schema.MaxTagSets)
}

func subjectPrefix(q *Queue) string {
	return strings.TrimSuffix(schema.QueueSubjects(q.Ref.Queue), ">")
}

func (t *Tags) readDelayedTagSets(ctx context.Context, q *Queue) (delayedTagSets, uint64, error) {
	value, revision, err := t.project.Records.Get(ctx, schema.DelayedTagsKey(q.Ref.Queue))
	all := make(delayedTagSets)
	if err != nil || revision == 0 {
		return all, 0, err
	}
	if err := t.project.Read("delayed tag sets of queue "+string(q.Ref.Queue), value, &all); err != nil {
		return nil, 0, err
	}
	now := time.Now().Unix()
	maps.DeleteFunc(all, func(_ string, until int64) bool { return until < now })
	return all, revision, nil
}

// addDelayedSubjects adds the subjects that q's tagged, delayed messages will have when they are due.
func (t *Tags) addDelayedSubjects(ctx context.Context, q *Queue, subjects map[string]struct{}) error {
	all, _, err := t.readDelayedTagSets(ctx, q)
	for set := range all {
		subjects[subjectPrefix(q)+set] = struct{}{}
	}
	return ToError(err)
}

// scanDelayedSubjects is addDelayedSubjects by reading messages, up to limit subjects. Too many messages give a retryable error.
func (t *Tags) scanDelayedSubjects(ctx context.Context, q *Queue, subjects map[string]struct{}, limit int) error {
	untagged, from := schema.MessageSubject(q.Ref.Queue, nil), uint64(1)
	for range delayedScanBatches {
		got, err := t.project.Account.ScanToEnd(ctx, schema.DelayStream, schema.DelayFilter(q.Ref.Queue), from, 500, 1<<20)
		if jsclient.NoStream(err) {
			return nil
		}
		for _, m := range got {
			if subject := m.Header.Get(schema.HeaderSubject); subject != untagged {
				subjects[subject] = struct{}{}
			}
			from = m.Seq + 1
		}
		if err != nil || len(got) == 0 || len(subjects) >= limit {
			return ToError(err)
		}
	}
	return ErrTagSetsUncertain
}

// extend keeps each tag set for at least its delay from now.
func (d delayedTagSets) extend(delays map[string]time.Duration) (changed bool) {
	now := time.Now()
	for set, delay := range delays {
		if d[set] <= now.Add(delay).Unix() {
			d[set], changed = now.Add(delay+delay/8+delayedTagsSlack).Unix(), true
		}
	}
	return changed
}

func (d delayedTagSets) lifetime() time.Duration {
	var last int64
	for _, until := range d {
		last = max(last, until)
	}
	return time.Until(time.Unix(last, 0))
}

// RecordDelayed registers the tag sets of the batch's delayed messages for all nodes. It must succeed before they are stored.
func (b *BatchCheck) RecordDelayed(ctx context.Context) error {
	if len(b.delays) == 0 {
		return nil
	}
	sets := &b.q.tagSets
	if err := sets.lock.Take(ctx); err != nil {
		return err
	}
	defer sets.lock.End()
	if time.Since(sets.delayedRead) < delayedTagsTTL && !sets.delayed.extend(b.delays) {
		return nil
	}
	sets.delayed, sets.delayedRead = nil, time.Time{}
	for {
		all, revision, err := b.s.Tags.readDelayedTagSets(ctx, b.q)
		if err == nil && all.extend(b.delays) {
			if len(all) > schema.MaxTagSets {
				if err := b.dropUnused(ctx, all); err != nil {
					return err
				}
			}
			_, err = b.s.Records.Put(ctx, schema.DelayedTagsKey(b.q.Ref.Queue), jsclient.JSON(all), revision, all.lifetime())
		}
		if err == nil {
			sets.delayed, sets.delayedRead = all, time.Now()
		}
		if !errors.Is(err, ErrConflict) || !tick.Sleep(ctx, jsclient.FirstPause) {
			return ToError(err)
		}
	}
}

// dropUnused removes the tag sets that neither the batch nor a stored delayed message has. It fails if too many remain.
func (b *BatchCheck) dropUnused(ctx context.Context, all delayedTagSets) error {
	prefix, used := subjectPrefix(b.q), make(map[string]struct{})
	for set := range b.delays {
		used[prefix+set] = struct{}{}
	}
	if err := b.s.Tags.scanDelayedSubjects(ctx, b.q, used, schema.MaxTagSets+1); err != nil {
		return err
	}
	if len(used) > schema.MaxTagSets {
		return errTooManyTagSets()
	}
	maps.DeleteFunc(all, func(set string, _ int64) bool { _, ok := used[prefix+set]; return !ok })
	return nil
}

// ForgetDelayedTags deletes the registered tag sets. Call it after purging the queue's delayed messages.
func (t *Tags) ForgetDelayedTags(ctx context.Context, q *Queue) error {
	if err := q.tagSets.lock.Take(ctx); err != nil {
		return err
	}
	defer q.tagSets.lock.End()
	q.tagSets.delayed, q.tagSets.delayedRead = nil, time.Time{}
	return ToError(t.project.Records.Purge(ctx, schema.DelayedTagsKey(q.Ref.Queue)))
}
