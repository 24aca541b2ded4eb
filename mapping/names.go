package mapping

import "dms/mapping/dms"

// CachedNames returns the names of a queue and its group if this node has them in memory, as it does after a request that
// used them. A name that is not known is empty. The call does no I/O.
func (b *Broker) CachedNames(ref dms.GroupRef) (queue, group string) {
	b.mu.Lock()
	s := b.sessions[ref.Project]
	b.mu.Unlock()
	if s == nil {
		return "", ""
	}
	q, ok := s.KnownQueue(ref.Queue)
	if !ok {
		return "", ""
	}
	return q.Name, q.CachedGroupName(ref.Group)
}
