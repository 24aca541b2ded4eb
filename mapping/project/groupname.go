package project

import "dms/mapping/dms"

// CachedGroupName returns a group's name from the cached record, or "" if no cached record has the group.
func (q *Queue) CachedGroupName(id dms.GroupID) string {
	q.mu.Lock()
	r := q.record
	q.mu.Unlock()
	if r == nil {
		return ""
	}
	if g := r.Find(id); g != nil {
		return g.Name
	}
	return ""
}
