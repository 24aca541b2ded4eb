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

// journalSpace tracks the size of a project's journals, which share the second half of the reserve with its records. Journals are
// tight when they fill an eighth of the reserve. They then store only delivery state, and are compacted sooner.
type journalSpace struct {
	s *Project

	mu       sync.Mutex
	quota    int64 // of the project; 0 until it is known
	stored   int64 // by all nodes, as last read
	written  int64 // by this node since that read began
	measured time.Time
	asking   bool
}

// room returns how many bytes this node may add before the journals are tight. The other nodes may be adding as many.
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

// ReserveJournal grants up to wanted bytes for content that a journal can do without.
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
	if !j.asking && (j.written >= journalRefreshBytes || time.Since(j.measured) > journalRefreshAge) {
		j.asking = true
		counted := j.written
		j.s.Spawn(func() { j.measure(counted) })
	}
}

// measure reads the size of the journals, which includes the counted bytes. After an error they go on counting.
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
	if j.asking = false; err == nil {
		j.quota, j.stored, j.written, j.measured = p.Limits.StoredBytes, int64(info.State.Bytes), j.written-counted, time.Now()
	}
}
