package mapping

import (
	"context"
	"hash/crc32"
	"sync"
	"time"

	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/tenancy/storage/jsclient"
)

// The statistics collector follows change notifications, which can be lost. So if a stream's last sequence or message count has changed, it
// also rereads all its cached data of that stream, spread over several sampling passes.

const (
	// activeRefreshPasses is how many passes it takes to refresh all active queues.
	activeRefreshPasses = 6
	// hibernatedRefreshPasses can be high: most such queues change only by resuming, which shows in the list of streams.
	hibernatedRefreshPasses = 60
	// After maxCachedPasses an unchanged stream is reread anyway, in case a stale leader served the last read.
	maxCachedPasses = 360
	// After a longer pause between passes, a coordinator may have started and stopped unseen. Nodes other than the monitoring leader
	// make a pass only on request.
	maxPassPause = time.Minute
)

// refreshSchedule decides which cached data the statistics collector rereads in each of its periodic sampling passes.
type refreshSchedule struct {
	pass                    int
	records, journals, dead streamChange
	began                   time.Time // of the current pass
	afterPause              bool      // see maxPassPause

	gaps gapDetector
	// trustedFrom is the first pass that relied on notifications for the records of hibernating queues, or 0.
	trustedFrom int
}

// streamChange records the sampling pass in which a stream last changed, and its state then.
type streamChange struct {
	pass           int
	last, messages uint64
}

// rereads selects which of a queue's cached data is read again.
type rereads struct{ record, journal, dead bool }

// begin starts the next sampling pass, and checks which shared streams have changed.
func (r *refreshSchedule) begin(ctx context.Context, s *session, logs map[string]*StreamStats) {
	r.pass++
	r.afterPause, r.began = time.Since(r.began) > maxPassPause, time.Now()
	r.checkRecords(logs[schema.CtlStream])
	r.dead.update(r.pass, logs[schema.DeadStream])
	// The nodes' statistics omit the stream of journals. Request its state only if that can save more than one read.
	var journals *StreamStats
	if len(logs) > 2*activeRefreshPasses {
		asking, cancel := context.WithTimeout(ctx, jsclient.AttemptFor)
		defer cancel()
		info, err := s.store.Account.Info(asking, schema.GroupsStream, nil)
		journals = &StreamStats{Led: err == nil, Last: info.State.LastSeq, Messages: info.State.Msgs}
	}
	r.journals.update(r.pass, journals)
}

// checkRecords schedules a reread of the hibernating queues' records if a notification may be lost, or after maxCachedPasses.
func (r *refreshSchedule) checkRecords(log *StreamStats) {
	r.records.update(r.pass, log)
	switch {
	case log == nil && r.trustedFrom == 0: // the project has no records yet
	case log == nil || !log.Led || r.gaps.missed(log.Last) || r.pass-r.trustedFrom >= maxCachedPasses && r.trustedFrom > 0:
		r.invalidateRecords()
	case r.trustedFrom == 0:
		r.trustedFrom = r.pass
	}
}

func (r *refreshSchedule) invalidateRecords() {
	r.records.pass, r.trustedFrom = r.pass, r.pass+hibernatedRefreshPasses+activeRefreshPasses
}

// update marks a stream as changed unless its leader reports the same state as before.
func (c *streamChange) update(pass int, log *StreamStats) {
	switch {
	case log == nil || !log.Led:
		*c = streamChange{pass: pass}
	case log.Last != c.last || log.Messages != c.messages || pass-c.pass >= maxCachedPasses:
		*c = streamChange{pass, log.Last, log.Messages}
	}
}

// invalidateAll schedules a reread of all cached data, after a failed sampling pass.
func (r *refreshSchedule) invalidateAll() {
	r.records.pass, r.journals.pass, r.dead.pass = r.pass, r.pass, r.pass
	if r.trustedFrom > 0 {
		r.invalidateRecords()
	}
}

// due reports whether this pass must refresh a queue after the change c. Queues take turns in a cycle of round passes, in which part
// selects this queue's turn. Active queues are refreshed twice, because a replica may lag.
func (r *refreshSchedule) due(c streamChange, part, round int) bool {
	return part%round == r.pass%round && r.pass-c.pass < round+activeRefreshPasses
}

// listsHibernated reports whether the current statistics sampling pass must reload the list of queues that have hibernated.
func (r *refreshSchedule) listsHibernated() bool { return r.due(r.records, 1, activeRefreshPasses) }

func (r *refreshSchedule) of(id domain.QueueID, hibernated bool) rereads {
	part, round := int(crc32.ChecksumIEEE([]byte(id))>>1), activeRefreshPasses
	if hibernated {
		round = hibernatedRefreshPasses
	}
	again := rereads{r.due(r.records, part, round), r.due(r.journals, part, round), r.due(r.dead, part, round)}
	if r.afterPause {
		again.journal, again.dead = again.journal || r.journals.pass == r.pass, again.dead || r.dead.pass == r.pass
	}
	if hibernated { // the journal changes only after a resume, which also changes the record
		again.record = again.record && (r.trustedFrom == 0 || r.pass < r.trustedFrom)
		again.journal = false
	}
	return again
}

// gapDetector detects lost record-change notifications from gaps in their sequence numbers.
type gapDetector struct {
	mu     sync.Mutex
	last   uint64 // sequence of the latest notification that was received or declared lost
	stored uint64 // the metadata stream's last sequence at the previous check
	gap    bool
}

func (h *gapDetector) observe(sequence uint64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.gap = h.gap || h.last > 0 && sequence > h.last+1
	h.last = max(h.last, sequence)
}

// missed reports whether a notification was lost since the previous call, given the last sequence of the stream of records. One in transit
// has until the next call to arrive. Changes before the first call are ignored, because all records are read then.
func (h *gapDetector) missed(stored uint64) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	missed := h.gap || h.last < h.stored
	switch {
	case stored < h.stored: // the sequence went backwards, so the stream may have been recreated
		missed, h.last = true, stored
	case missed || h.last == 0:
		h.last = max(h.last, stored)
	}
	h.stored, h.gap = stored, false
	return missed
}
