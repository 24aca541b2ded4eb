package quota

import (
	"sync"
	"time"

	"dms/mapping/schema"
	"dms/tenancy"
	"dms/tenancy/base/panics"
	"dms/tenancy/base/tick"
	"dms/tenancy/storage/jsclient"
)

// A write makes a node remeasure a project's journals once it has written journalRefreshBytes, or after journalRefreshAge.
const (
	journalRefreshBytes = 128 << 10
	journalRefreshAge   = 10 * time.Second
)

// journalSpace tracks the size of a project's journals. Once they fill an eighth of the reserve (see reserve.go) they are "tight": they
// store only delivery state, and are compacted sooner.
type journalSpace struct {
	project *Project

	mu        sync.Mutex
	quota     int64 // the project's storage quota in bytes; 0 until it is known
	stored    int64 // size in bytes of the project's consumer-group state logs at the last measurement
	written   int64 // bytes that this node has added to the consumer-group state logs since the last measurement began
	measured  time.Time
	measuring bool
}

// room returns the bytes that this node may write before the journals are tight, if every node writes as many. It can be negative.
func (j *journalSpace) room() int64 {
	return (reserveOf(j.quota)/8-j.stored)/int64(j.project.config.Node.NodeCount()) - j.written
}

// JournalsTight reports whether writers must keep the project's journals small.
func (q *Project) JournalsTight() bool {
	j := &q.journals
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.room() <= 0
}

// ReserveJournal grants up to wanted bytes for nonessential content in a journal.
func (q *Project) ReserveJournal(wanted int) (granted int) {
	j := &q.journals
	j.mu.Lock()
	defer j.mu.Unlock()
	granted = int(max(min(int64(wanted), j.room()), 0))
	j.written += int64(granted)
	return granted
}

// CountJournal counts bytes that this node has written to a journal. The caller must leave out those that ReserveJournal granted.
func (q *Project) CountJournal(bytes int) {
	j := &q.journals
	j.mu.Lock()
	defer j.mu.Unlock()
	j.written += int64(bytes)
	if !j.measuring && (j.written >= journalRefreshBytes || time.Since(j.measured) > journalRefreshAge) {
		j.measuring = true
		counted := j.written
		j.project.config.Spawn(panics.Retrying(j.project.base, j.project.config.Log, "quota", func() { j.measure(counted) }))
	}
}

// measure reads the size of the journals. That includes counted, the value of j.written before the read. An error changes no counter.
func (j *journalSpace) measure(counted int64) {
	info, err := j.project.config.Account.Info(j.project.base, schema.GroupsStream, nil)
	var p tenancy.Project
	if err == nil {
		p, err = j.project.config.Node.Project(j.project.base, j.project.config.ID)
	}
	if err != nil {
		tick.Sleep(j.project.base, jsclient.LongestPause)
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.measuring = false; err == nil {
		j.quota, j.stored, j.written, j.measured = p.Limits.StoredBytes, int64(info.State.Bytes), j.written-counted, time.Now()
	}
}
