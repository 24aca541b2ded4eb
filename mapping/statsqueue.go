package mapping

import (
	"context"
	"maps"
	"slices"
	"time"

	"dms/mapping/coordinator"
	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/mapping/store"
	"dms/tenancy"
	"dms/tenancy/base/errcode"
	"dms/tenancy/storage/jsclient"
)

// scheduledCount caches how many messages a queue has in the stream of delayed messages.
type scheduledCount struct {
	messages  int64
	stream    [2]uint64 // last sequence and message count of the stream when it was counted
	confirmed bool      // true once two counts in a row agreed; a single count may come from a lagging replica
	notBefore time.Time
}

// countPauseFactor is the pause after counting delayed messages, which can be slow, as a multiple of the time that it took.
const countPauseFactor = 10

// countScheduled returns the number of a queue's delayed messages, or the last known one if they cannot be counted now.
func (f *statsCollector) countScheduled(ctx context.Context, id domain.QueueID, queue, delayed *StreamStats) int64 {
	if delayed == nil || delayed.Led && delayed.Messages == 0 || queue.Coordinated && !queue.Delays {
		delete(f.scheduled, id)
		return 0
	}
	have, begin := f.scheduled[id], time.Now()
	if !delayed.Led || !queue.Delays && have.messages == 0 || begin.Before(have.notBefore) {
		return have.messages
	}
	state := [2]uint64{delayed.Last, delayed.Messages}
	if have.confirmed && have.stream == state {
		return have.messages
	}
	ctx, cancel := context.WithTimeout(ctx, jsclient.AttemptFor)
	defer cancel()
	if n, err := f.s.store.Account.CountToEnd(ctx, schema.DelayStream, schema.DelayFilter(id), 1); err != nil {
		f.s.store.LimitedLog.Warn(ctx, "failed to count delayed messages; reporting the previous count", store.ErrAttr(err))
	} else {
		have = scheduledCount{messages: int64(n), stream: state, confirmed: have.stream == state && have.messages == int64(n)}
	}
	have.notBefore = time.Now().Add(countPauseFactor * time.Since(begin))
	f.scheduled[id] = have
	return have.messages
}

// queueSettings outlasts a sampling pass, so that a dead-letter queue is recognized while its source's stream has no leader.
type queueSettings struct {
	domain.Queue
	record *schema.Record
}

// markDeadQueues adds the dead letters in each dead-letter queue, also of a subscription, to those of its SQS or first group.
func (f *statsCollector) markDeadQueues(ctx context.Context, all []domain.QueueStats) {
	queues := make([]domain.Queue, 0, len(f.settings))
	for _, s := range f.settings {
		queues = append(queues, s.Queue)
	}
	targets := make(map[domain.QueueID]bool)
	for _, target := range domain.DeadQueues(queues) {
		targets[target.Ref.Queue] = true
	}
	names := make(map[string]bool)
	for _, s := range f.settings {
		for _, g := range s.record.Groups {
			switch {
			case g.Target == nil:
			case g.Target.DeadLetter.ByName:
				names[g.Target.DeadLetter.Name] = true
			default:
				targets[g.Target.DeadLetter.ID] = true
			}
		}
	}
	for _, q := range all {
		if (targets[q.Ref.Queue] || names[q.Name]) && len(q.Groups) > 0 {
			i := slices.IndexFunc(f.settings[q.Ref.Queue].record.Groups, func(g schema.Group) bool { return g.SQS })
			g := &q.Groups[max(i, 0)]
			g.DeadQueue, g.DeadWaiting = true, g.DeadWaiting+f.countFailed(ctx, q, *g)
		}
	}
}

// StreamStats holds one server's statistics of a stream. Only those of the leader are current.
type StreamStats struct {
	Project       tenancy.ProjectID          `json:"p"`
	Name          string                     `json:"n"`
	Led           bool                       `json:"l,omitempty"` // true if the reporting server is the stream's leader
	Messages      uint64                     `json:"m,omitempty"`
	Bytes         uint64                     `json:"b,omitempty"`
	First         uint64                     `json:"f,omitempty"` // sequence of the oldest message
	Last          uint64                     `json:"t,omitempty"`
	FirstAt       int64                      `json:"fa,omitempty"` // when the oldest message was stored, in Unix milliseconds; 0 if none
	LastAt        int64                      `json:"ta,omitempty"`
	Coordinated   bool                       `json:"h,omitempty"` // true if the reporting node coordinates the queue, and has set Groups
	Groups        []coordinator.GroupSummary `json:"g,omitempty"`
	RetainedRange coordinator.RetainedRange  `json:"e,omitzero"`  // which stored messages are still visible; set by the coordinator
	Delays        bool                       `json:"d,omitempty"` // the queue may have delayed messages; set by the coordinator
}

// OfQuota reports whether the stream counts towards the project's quota.
func (l StreamStats) OfQuota() bool { return schema.CountsTowardsQuota(l.Name) }

// QueueOfStream returns the queue that owns the named stream, or "" for a project-wide stream.
func QueueOfStream(name string) domain.QueueID {
	id, _ := schema.ParseStreamName(name)
	return id
}

// mergeStreamStats takes stream values from the leader, and group values from the coordinator. Led is false without a leader.
func mergeStreamStats(logs []StreamStats) map[string]*StreamStats {
	merged := make(map[string]*StreamStats, len(logs))
	for _, l := range logs {
		before := merged[l.Name]
		if before == nil || l.Led {
			merged[l.Name] = &l
		}
		if before != nil && before.Coordinated {
			merged[l.Name].Coordinated, merged[l.Name].Groups = true, before.Groups
			merged[l.Name].RetainedRange, merged[l.Name].Delays = before.RetainedRange, before.Delays
		} else if l.Coordinated {
			merged[l.Name].Coordinated, merged[l.Name].Groups = true, l.Groups
			merged[l.Name].RetainedRange, merged[l.Name].Delays = l.RetainedRange, l.Delays
		}
	}
	return merged
}

// NotifyGroups adds the group progress of this node's coordinators, and the consumers of hibernated queues, to its stream statistics.
func (b *Broker) NotifyGroups(logs []StreamStats) []StreamStats {
	here := make(map[tenancy.ProjectID]map[string]*coordinator.Coordinator)
	for _, h := range b.Node.AllCoordinators() {
		of := h.Queue.Ref.Project
		if here[of] == nil {
			here[of] = make(map[string]*coordinator.Coordinator)
		}
		here[of][h.StreamName()] = h
	}
	deadFirst := make(map[tenancy.ProjectID]uint64)
	for _, l := range logs {
		if l.Name == schema.DeadStream {
			deadFirst[l.Project] = l.First
		}
	}
	for i := range logs {
		l := &logs[i]
		if h := here[l.Project][l.Name]; h != nil {
			b.addProgress(l, h, deadFirst[l.Project])
			delete(here[l.Project], l.Name)
		}
	}
	b.mu.Lock()
	sessions := slices.Collect(maps.Values(b.sessions))
	b.mu.Unlock()
	for _, s := range sessions {
		logs = append(logs, s.idleConsumers()...)
	}
	return logs
}

// addProgress leaves l unchanged after a panic, so the sample uses the queue's journal.
func (b *Broker) addProgress(l *StreamStats, h *coordinator.Coordinator, deadFirst uint64) {
	_ = b.failedSamples.Do(b.log, "sampling", string(h.Queue.Ref.Queue), func() error {
		groups, retained := h.SummariesOf(coordinator.Retained{First: l.First, DeadFirst: deadFirst}), h.RetainedRange()
		l.Coordinated, l.Groups, l.RetainedRange, l.Delays = true, groups, retained, h.HasDelayed()
		return nil
	}, "project", string(l.Project))
}

// sampledStream is a queue's stream in a sampling pass. A hibernating queue has an empty placeholder.
type sampledStream struct {
	*StreamStats
	hibernating bool
}

// selectStreams returns each queue's current stream. A pass calls it only once, because a queue that resumes gets a new stream.
func (f *statsCollector) selectStreams(ctx context.Context, logs map[string]*StreamStats, listAgain bool) (selected map[domain.QueueID]sampledStream, err error) {
	if listAgain || f.schedule.listsHibernated() {
		if f.hibernated, err = f.s.store.Catalog.Hibernated(ctx); err != nil {
			return nil, err
		}
	}
	if err := f.learnStreams(ctx, logs); err != nil {
		return nil, err
	}
	selected = make(map[domain.QueueID]sampledStream, len(logs))
	for name, log := range logs {
		if id, ok := schema.ParseStreamName(name); ok && name == f.s.store.Streams.PresentStream(id) { // skip obsolete streams that are being deleted
			selected[id] = sampledStream{StreamStats: log}
		}
	}
	for _, id := range f.hibernated {
		if _, listed := selected[id]; listed {
			continue
		}
		q, r, err := f.s.store.QueueAndRecord(ctx, id)
		if store.Has(err, errcode.QueueNotFound) || store.Unreadable(err) {
			continue // still report the other queues
		}
		if err != nil {
			return nil, err
		}
		switch name, first := f.s.store.Streams.PresentStream(id), q.NextSequence(); {
		case r.Stream.Hibernated() && first > 0:
			selected[id] = sampledStream{&StreamStats{Name: name, Led: true, First: first, Last: first - 1}, true}
		case r.Stream.Hibernated() || r.Stream.Number > 0:
			// The queue resumed after the nodes listed their streams. Report it as unknown, so that it does not appear deleted.
			selected[id] = sampledStream{StreamStats: &StreamStats{Name: name}}
		}
	}
	return selected, nil
}

// learnStreams caches each queue's current stream number. An unfinished restore also has a numbered stream, which must stay invisible, so
// the number comes from the record unless the queue is known to have hibernated.
func (f *statsCollector) learnStreams(ctx context.Context, logs map[string]*StreamStats) error {
	hibernated := make(map[domain.QueueID]bool, len(f.hibernated))
	for _, id := range f.hibernated {
		hibernated[id] = true
	}
	for name := range logs {
		id, number, ok := schema.ParseNumberedStream(name)
		if !ok {
			continue
		}
		if number > 0 && !hibernated[id] && name != f.s.store.Streams.PresentStream(id) {
			switch r, _, err := f.s.store.Records.Of(ctx, id); {
			case err == nil:
				number = r.Stream.Number
			case !store.Unreadable(err):
				return err
			}
		}
		f.s.store.Streams.LearnStream(id, number)
	}
	return nil
}
