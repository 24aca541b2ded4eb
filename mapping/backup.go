package mapping

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"dms/mapping/dms"
	"dms/mapping/layout"
	"dms/mapping/project"
	"dms/tenancy"
	"dms/tenancy/streams"

	"github.com/nats-io/nats.go/jetstream"
)

// How a project is read whole while it is used. DESIGN.md says why in this order.

const (
	// copyAtOnce and copyBytes are how much is read at once.
	copyAtOnce = 1000
	copyBytes  = 4 << 20
	// copyRounds is how often everything but the messages of queues is read anew, because a redrive was started meanwhile.
	copyRounds = 10
)

// BackedUp is a stream as a backup has it.
type BackedUp struct {
	Config      jetstream.StreamConfig
	First, Last uint64    // sequences; First is Last+1 if there are no messages
	Messages    uint64    // about how many there are
	Bytes       uint64    // and how large they are
	Begun       time.Time // when this node began to read what the stream had at last
}

// TakeMessages takes messages of a stream for a backup, in their order. With anew, what it took of the stream before does not
// count.
type TakeMessages func(stream string, anew bool, all []streams.Message) error

// Backup passes on everything that a project stores. Have says for streams of queues up to which sequence the caller has their
// messages already. A message whose sending was answered before the call, and that nobody has consumed, is always in it.
func (b *Broker) Backup(ctx context.Context, id tenancy.ProjectID, have map[string]uint64, take TakeMessages) ([]BackedUp, error) {
	s, release, err := b.session(ctx, id)
	if err != nil {
		return nil, err
	}
	defer release()
	wait, cancel := context.WithTimeout(ctx, streams.HoldFor)
	defer cancel()
	if err := s.AwaitMigrated(wait); err != nil {
		return nil, err
	}
	c := &copying{session: s, take: take, last: have}
	if c.last == nil {
		c.last = make(map[string]uint64)
	}
	all, err := c.run(ctx)
	return all, project.ToError(err)
}

// copying is one backup of a project.
type copying struct {
	*session
	take TakeMessages
	last map[string]uint64 // up to which sequence messages of a stream were taken
}

func (c *copying) run(ctx context.Context) ([]BackedUp, error) {
	// This takes longest, and the rest is a short look at what has changed since.
	queues, err := c.Names(ctx, layout.QueuePrefixSubject)
	if err != nil {
		return nil, err
	}
	for _, name := range queues {
		if _, err := c.more(ctx, name); err != nil {
			return nil, err
		}
	}
	for range copyRounds {
		before, err := c.jobIDs(ctx)
		if err != nil {
			return nil, err
		}
		all, err := c.round(ctx)
		if errors.Is(err, errSleepChanged) {
			continue
		}
		if err != nil {
			return nil, err
		}
		after, err := c.jobIDs(ctx)
		if err != nil {
			return nil, err
		}
		if !slices.ContainsFunc(after, func(id dms.JobID) bool { return !slices.Contains(before, id) }) {
			return all, nil
		}
	}
	return nil, dms.Wrap(dms.Unavailable, errors.New("redrives are started all the time, or queues fall asleep"))
}

// round reads all streams, each before those into which its messages may move.
func (c *copying) round(ctx context.Context) (all []BackedUp, err error) {
	names, err := c.Names(ctx, ">")
	if err != nil {
		return nil, err
	}
	var queues, others []string
	for _, name := range names {
		switch _, isQueue := layout.ParseStreamName(name); {
		case isQueue:
			queues = append(queues, name)
		case name != layout.GroupsStream && name != layout.CtlStream:
			others = append(others, name)
		}
	}
	ordered := append([]string{layout.GroupsStream, layout.CtlStream}, others...)
	for _, name := range ordered {
		if !slices.Contains(names, name) {
			continue
		}
		if err := c.take(name, true, nil); err != nil {
			return nil, err
		}
		delete(c.last, name)
	}
	ordered = append(ordered, c.sourcesFirst(ctx, queues)...)
	ordered = append(ordered, layout.DeadStream) // again, for what has died meanwhile
	found := make(map[string]int)
	for _, name := range ordered {
		if !slices.Contains(names, name) {
			continue
		}
		one, err := c.more(ctx, name)
		if err != nil {
			return nil, err
		}
		if one.Config.Name == "" {
			continue // it was deleted
		}
		if at, again := found[name]; again {
			if before := all[at]; before.Messages > 0 { // what a redrive has removed since may have reached its queue too late
				one.First = min(one.First, before.First)
			}
			all[at] = one
			continue
		}
		found[name] = len(all)
		all = append(all, one)
	}
	return all, c.checkSleep(ctx, names)
}

// errSleepChanged says that a queue has fallen asleep or woken since the records were read, which say which stream it has.
var errSleepChanged = errors.New("a queue has another stream")

func (c *copying) checkSleep(ctx context.Context, names []string) error {
	now, err := c.Names(ctx, layout.QueuePrefixSubject)
	if err != nil {
		return err
	}
	for _, name := range now {
		if _, number, _ := layout.ParseNumberedStream(name); number > 0 && !slices.Contains(names, name) {
			return errSleepChanged
		}
	}
	for _, name := range names {
		id, isQueue := layout.ParseStreamName(name)
		if !isQueue || slices.Contains(now, name) {
			continue
		}
		if _, _, err := c.ReadQueue(ctx, dms.QueueRef{Project: c.ID, Queue: id}); !project.Has(err, dms.QueueNotFound) {
			return cmp.Or(err, errSleepChanged)
		}
	}
	return nil
}

// sourcesFirst puts each queue before the one that takes its dead letters.
func (c *copying) sourcesFirst(ctx context.Context, names []string) []string {
	seen := make(map[string]bool)
	var ordered []string
	var visit func(name string)
	visit = func(name string) {
		if seen[name] || !slices.Contains(names, name) {
			return
		}
		seen[name] = true
		id, _ := layout.ParseStreamName(name)
		if q, err := c.Queue(ctx, id); err == nil {
			if target := q.DeadQueue(); target != "" {
				visit(c.PresentStream(target))
			}
		}
		ordered = append(ordered, name)
	}
	for _, name := range names {
		visit(name)
	}
	slices.Reverse(ordered)
	return ordered
}

// more takes what a stream has beyond what was taken of it. If the stream is gone, the result is empty.
func (c *copying) more(ctx context.Context, name string) (one BackedUp, err error) {
	begun := time.Now()
	info, err := c.Info(ctx, name, nil)
	if streams.NoStream(err) {
		return BackedUp{}, nil
	}
	if err != nil {
		return BackedUp{}, err
	}
	one = BackedUp{Begun: begun, Config: info.Config, First: info.State.FirstSeq, Last: info.State.LastSeq, Messages: info.State.Msgs, Bytes: info.State.Bytes}
	switch name {
	case layout.GroupsStream:
		one.Last, err = c.CopyJournals(ctx, func(all []streams.Message) error { return c.take(name, false, all) })
	case layout.CtlStream:
		one.Last, err = c.records(ctx)
	default:
		err = c.upTo(ctx, name, info.State)
	}
	one.First = min(one.First, one.Last+1)
	return one, err
}

// records takes all records of the project. One that is changed meanwhile is found again further on.
func (c *copying) records(ctx context.Context) (last uint64, err error) {
	for {
		next, err := c.Next(ctx, layout.CtlStream, ">", last+1)
		if err != nil || next == nil {
			return last, err
		}
		if err := c.take(layout.CtlStream, false, []streams.Message{*next}); err != nil {
			return 0, err
		}
		last = next.Seq
	}
}

// upTo takes the messages of a stream up to its last one in this state.
func (c *copying) upTo(ctx context.Context, name string, state jetstream.StreamState) error {
	queue, isQueue := layout.ParseStreamName(name)
	for from := max(c.last[name]+1, state.FirstSeq); from <= state.LastSeq; from = c.last[name] + 1 {
		got, err := c.ScanToEnd(ctx, name, ">", from, copyAtOnce, copyBytes)
		if err == nil && isQueue {
			got, err = c.FillGap(ctx, dms.QueueRef{Project: c.ID, Queue: queue}, from, got)
		}
		if streams.NoStream(err) {
			return nil // it was deleted
		}
		if err != nil {
			return err
		}
		got = slices.DeleteFunc(got, func(m streams.Message) bool { return m.Seq > state.LastSeq })
		if len(got) == 0 {
			break
		}
		if err := c.take(name, false, got); err != nil {
			return err
		}
		c.last[name] = got[len(got)-1].Seq
	}
	c.last[name] = max(c.last[name], state.LastSeq)
	return nil
}
