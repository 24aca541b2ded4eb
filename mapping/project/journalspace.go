package project

import (
	"sync"
	"time"

	"dms/mapping/layout"
	"dms/tenancy"
	"dms/tenancy/streams"
)

// The size of a project's journals is read again once this node has written journalRefreshBytes, or writes after journalRefreshAge.
const (
	journalRefreshBytes = 128 << 10
	journalRefreshAge   = 10 * time.Second
)

// journalSpace tracks the size of a project's journals, which share half of the storage reserve above the quota with
// its records. Journals are "tight" once they fill an eighth of the reserve. They then store only delivery state, and
// are compacted sooner.
type journalSpace struct {
	s *Project

	mu        sync.Mutex
	quota     int64 // the project's storage quota; 0 until it is known
	stored    int64 // journal bytes of all nodes at the last measurement
	written   int64 // bytes that this node has written since the last measurement began
	measured  time.Time
	measuring bool
}

// room returns how many bytes this node may write before the journals reach their soft size limit, assuming that every
// other node writes as many.
func (j *journalSpace) room() int64 {
	reserve := tenancy.Limits{StoredBytes: j.quota}.Footprint() - tenancy.AuditBytes - j.quota
	return (reserve/8-j.stored)/int64(j.s.Host.NodeCount()) - j.written
}

// JournalsTight reports whether the project's journals must be kept small.
func (q *quota) JournalsTight() bool {
	j := &q.journals
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.room() <= 0
}

// ReserveJournal grants up to wanted bytes of journal space for optional content.
func (q *quota) ReserveJournal(wanted int) (granted int) {
	j := &q.journals
	j.mu.Lock()
	defer j.mu.Unlock()
	granted = int(max(min(int64(wanted), j.room()), 0))
	j.written += int64(granted)
	return granted
}

// CountJournal counts bytes that were written to a journal, apart from those that ReserveJournal has granted.
func (q *quota) CountJournal(bytes int) {
	j := &q.journals
	j.mu.Lock()
	defer j.mu.Unlock()
	j.written += int64(bytes)
	if !j.measuring && (j.written >= journalRefreshBytes || time.Since(j.measured) > journalRefreshAge) {
		j.measuring = true
		counted := j.written
		j.s.Spawn(func() { j.measure(counted) })
	}
}

// measure reads the current size of the journals, and subtracts counted, which that size includes, from j.written.
// After an error the counters are unchanged.
func (j *journalSpace) measure(counted int64) {
	info, err := j.s.Info(j.s.Base, layout.GroupsStream, nil)
	var p tenancy.Project
	if err == nil {
		p, err = j.s.Host.Tenants.Project(j.s.Base, j.s.ID)
	}
	if err != nil {
		streams.Sleep(j.s.Base, streams.LongestPause)
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.measuring = false; err == nil {
		j.quota, j.stored, j.written, j.measured = p.Limits.StoredBytes, int64(info.State.Bytes), j.written-counted, time.Now()
	}
}
