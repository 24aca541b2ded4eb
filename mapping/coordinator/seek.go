package coordinator

import (
	"dms/mapping/coordinator/peer"
	"dms/mapping/domain"
	"dms/mapping/groupstate"
)

// ErrMoved means that the group's position was reset while a poll waited.
var ErrMoved = peer.ErrMoved

// MoveRequest resets a group's position to a sequence of the queue, or makes it skip purged messages.
type MoveRequest struct {
	Group domain.GroupID `json:"group"`
	Kind  domain.Kind    `json:"kind"`
	Seq   uint64         `json:"place"`
	Gen   uint32         `json:"gen,omitempty"` // the lowest generation that the group may have after a seek
	// TagRevision is the revision of the tag filter that a seek has opened.
	TagRevision groupstate.TagRevision `json:"chosen,omitempty"`
	Purged      bool                   `json:"purged,omitempty"` // the stream has nothing before Seq
	Skip        bool                   `json:"skip,omitempty"`   // the seek purges the backlog, so the counts of outcomes continue
}

func (c *Coordinator) move(request MoveRequest, respond func(struct{}, error)) {
	g := c.group(request.Group)
	buf := g.buffer(request.Kind)
	switch {
	case request.Purged:
		if buf.ExpectPurge(request.Seq - 1); request.Kind == domain.Live {
			buf.countRemoved(request.Seq-1, groupstate.Skipped)
			c.recordPurged(request.Seq - 1)
		}
		if request.Kind != domain.Live { // a backup may still have the purged messages, so the journal must settle them
			buf.begin(origin{})
		}
		if buf.Started() {
			buf.Purged(request.Seq - 1)
		}
	default:
		g.closeFeed() // nothing may be read until the next poll has chosen the tags
		buf.seek(request)
		buf.SetTagFilter(groupstate.TagFilter{Revision: request.TagRevision})
		g.failPolls(domain.Live, ErrMoved)
	}
	buf.dropCache()
	c.changed[buf.name] = buf.State
	c.whenJournaled(func(err error) { respond(struct{}{}, err) })
	g.serve()
}

// dropCache empties the group state's cache, so that the messages are read again. Their delivery state stays.
func (buf *readBuffer) dropCache() {
	buf.dropBodies()
	buf.end.forget()
}
