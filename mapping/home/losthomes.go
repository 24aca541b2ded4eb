package home

import (
	"context"
	"slices"
	"strings"
	"time"

	"dms/mapping/dms"
	"dms/mapping/layout"
	"dms/mapping/project"
	"dms/tenancy/streams"

	"golang.org/x/sync/errgroup"
)

// How a queue gets a new home when its home is lost, though nobody asks for messages. Deliveries have to end in time, and
// delayed messages have to come.

// ResumeHomes looks for queues without a home where messages are handed out or delayed, and makes this node their home.
// It also tells homes of delayed messages that are overdue. Before that, it takes over groups that an earlier version has served.
func (s *Homes) ResumeHomes(ctx context.Context) {
	select {
	case <-s.n.served:
	case <-ctx.Done():
		return
	}
	for {
		err := s.migrateQueues(ctx)
		if err == nil {
			break
		}
		if ctx.Err() == nil {
			s.LimitedLog.Warn(ctx, "failed to migrate consumer groups; retrying", project.ErrAttr(err))
		}
		if !streams.Sleep(ctx, time.Second) {
			return
		}
	}
	quiet, overdue := uint64(0), overdueSearch{s: s}
	for {
		var err error
		if quiet, err = s.openLostHomes(ctx, quiet); err != nil && ctx.Err() == nil {
			s.LimitedLog.Warn(ctx, "failed to scan for queues without a coordinator", project.ErrAttr(err))
		}
		if err := overdue.advance(ctx); err != nil && ctx.Err() == nil {
			s.LimitedLog.Warn(ctx, "failed to scan for overdue delayed messages", project.ErrAttr(err))
		}
		if !streams.Sleep(ctx, lostHomesEvery) {
			return
		}
	}
}

// lostHomesEvery is how often a node looks for them.
const lostHomesEvery = 20 * time.Second

// openLostHomes looks through the last pages of all journals. If nothing was handed out or delayed, it returns the last
// sequence of the journals' stream, and does not look again until that has changed.
func (s *Homes) openLostHomes(ctx context.Context, quiet uint64) (uint64, error) {
	ids, end, err := s.queuesWithJournal(ctx)
	if err != nil || end == quiet {
		return quiet, err
	}
	out, err := s.withMessagesOut(ctx, slices.DeleteFunc(ids, func(id dms.QueueID) bool { return s.HomeOf(id) != nil }))
	quiet = end
	if err != nil {
		quiet = 0
	}
	for _, id := range out {
		quiet = 0
		q, err := s.Queue(ctx, id)
		if err != nil {
			continue // deleted meanwhile
		}
		if _, _, err := s.locateHome(ctx, q); err != nil {
			return 0, err
		}
	}
	return quiet, err
}

// journalsAtOnce is of how many journals the last page is read at the same time. They share system calls and wakeups.
const journalsAtOnce = 16

// withMessagesOut returns the queues whose last page says that something is handed out or delayed: after an error, those it has found.
func (s *Homes) withMessagesOut(ctx context.Context, ids []dms.QueueID) ([]dms.QueueID, error) {
	out := make([]dms.QueueID, len(ids))
	readers, ctx := errgroup.WithContext(ctx)
	readers.SetLimit(journalsAtOnce)
	for i, id := range ids {
		readers.Go(func() error {
			last, _, err := s.latestPage(ctx, id)
			if err == nil && last.Out {
				out[i] = id
			}
			if project.Unreadable(err) {
				return nil
			}
			return err
		})
	}
	err := readers.Wait()
	return slices.DeleteFunc(out, func(id dms.QueueID) bool { return id == "" }), err
}

// queuesWithJournal returns the queues that have a journal, and the last sequence of the journals' stream.
func (s *Homes) queuesWithJournal(ctx context.Context) (ids []dms.QueueID, end uint64, err error) {
	info, err := s.Info(ctx, layout.GroupsStream, streams.JSON(map[string]any{"subjects_filter": layout.JournalPrefix + "*"}))
	if streams.NoStream(err) {
		return nil, 0, nil
	}
	for subject := range info.State.Subjects {
		if id, err := dms.ParseQueueID(layout.Hyphenate(strings.TrimPrefix(subject, layout.JournalPrefix))); err == nil {
			ids = append(ids, id)
		}
	}
	return ids, info.State.LastSeq, err
}
