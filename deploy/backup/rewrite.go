package backup

import (
	"encoding/json"
	"strings"
	"time"

	"dms/facade/service/sqsqueue"
	"dms/mapping/domain"
	"dms/mapping/policy"
	"dms/mapping/schema"
	"dms/tenancy"
	"dms/tenancy/storage/jsclient"
)

// rewriter adapts the messages of a backup to the time of the restore, and reconciles streams that were read at different times.
type rewriter struct {
	*Verified
	now time.Time
	// age is added to the time of everything that expires, so that the time since the backup does not count towards retention.
	age  time.Duration
	last map[domain.GroupID]uint64 // the last sequence of each group's queue
	// isCopy means that the project is restored under another ID. A copy must not call the original's endpoints unasked.
	isCopy bool
	target tenancy.ProjectID
	// keepsIDs means that a target may have seen the IDs of the messages. A single queue gets new IDs anyway.
	keepsIDs bool
}

func newRewriter(v *Verified) *rewriter {
	r := &rewriter{Verified: v, now: time.Now(), age: time.Since(v.project.Ended), last: make(map[domain.GroupID]uint64)}
	r.keepsIDs = v.only == nil && v.hasTargets()
	for _, q := range v.queues {
		for _, g := range q.record.Groups {
			r.last[g.ID] = q.stream.Last
		}
	}
	return r
}

// rewrite changes a message of a stream, and reports whether to restore it.
func (r *rewriter) rewrite(s *Stream, m *jsclient.Message) bool {
	switch s.Config.Name {
	case schema.AuditStream, schema.GroupsStream:
	case schema.CtlStream:
		r.rewriteRecord(m)
	case schema.DelayStream:
		return !r.delayed.hasMoved(*m)
	case schema.SpillStream:
		return r.rewriteCopy(m)
	default:
		if s.whole != nil {
			prepareAppend(s, m)
		}
		if r.couldMatchNew(s, *m) {
			schema.Detach(m)
		}
		if s.Config.MaxAge > 0 {
			r.moveTime(m)
		}
	}
	return true
}

// couldMatchNew reports whether a different message could be discarded as a duplicate of m after the restore.
func (r *rewriter) couldMatchNew(s *Stream, m jsclient.Message) bool {
	if group, seq, isLetter := schema.DeadLetterSource(m); isLetter {
		return seq > r.last[group]
	}
	if r.delayed.awaitsSameID(m) {
		return true
	}
	expired := r.now.Sub(m.Stored) - s.Config.Duplicates // for this long; adding the age would revive the ID
	return expired > 0 && expired < r.age+clocksApart && schema.HasClientID(m)
}

// rewriteRecord marks a queue's record as restored. It also removes the processes that used the queue, which would prevent hibernation.
func (r *rewriter) rewriteRecord(m *jsclient.Message) {
	var record schema.Record
	id, _ := schema.QueueOfRecord(m.Subject)
	if q := r.queues[id]; q != nil && json.Unmarshal(m.Payload, &record) == nil {
		record.Stream.Users = nil
		record.Restored = &schema.Restored{At: r.now.UnixMilli(), Last: q.stream.Last}
		if r.isCopy {
			pauseHTTPTargets(&record)
			r.movePolicy(q, &record)
		}
		m.Payload = jsclient.JSON(record)
	}
}

// movePolicy replaces the original's account number in a queue's policy by that of the target. Otherwise a Deny that names a role or
// a user would match no caller of a copy.
func (r *rewriter) movePolicy(q *savedQueue, record *schema.Record) {
	stored := q.attributes()
	text := policy.SourceOf(r.project.ID, "", q.name, stored).Text
	if moved := strings.ReplaceAll(text, sqsqueue.Account(string(r.project.ID)), sqsqueue.Account(string(r.target))); moved != text {
		record.Attributes.SQS = policy.WithText(stored, q.name, moved)
	}
}

func pauseHTTPTargets(record *schema.Record) {
	for i := range record.Groups {
		if routing := record.Groups[i].Routing(); routing.Target.IsHTTP() {
			routing.Delivery.Paused = true
			record.Groups[i].SetRouting(routing)
		}
	}
}

func (r *rewriter) httpTargets() (n int) {
	for _, q := range r.queues {
		for _, g := range q.record.Groups {
			if g.Routing().Target.IsHTTP() {
				n++
			}
		}
	}
	return n
}

// rewriteCopy drops the copy of a message that was sent after its queue was read, because its sequence will be used again.
func (r *rewriter) rewriteCopy(m *jsclient.Message) bool {
	original, err := schema.OriginalOf(*m)
	q := r.queues[schema.QueueInSubject(m.Subject)]
	if err != nil || q == nil || original.Seq > q.stream.Last {
		return false
	}
	r.moveTime(&original)
	m.Header = schema.CopyOf(q.id, original).Header
	return true
}
