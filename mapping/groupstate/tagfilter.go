package groupstate

// TagFilter is a consumer group's tag filter: the group receives only messages with any, or all, of the listed tags.
type TagFilter struct {
	Revision TagRevision `json:"chosen,omitempty"`
	Tags     []string    `json:"labels,omitempty"`
	All      bool        `json:"all,omitempty"` // if true, a message must have all of the filter's tags; otherwise one suffices
}

// TagRevision orders the tag filters of one group: a filter with a higher revision replaces one with a lower revision.
//
// The filter is open when the group is created. The first poll locks it, each seek opens it again, and the next poll locks it again.
// The revision counts these steps. It is journaled and sent to other nodes, so its values must not change.
type TagRevision uint32

// TagRevisionOf returns the revision of a group's filter after a seek. seeks is the group's number for that seek, which grows with
// each one. locked says whether a poll has locked the filter since then.
func TagRevisionOf(seeks uint32, locked bool) TagRevision {
	opened := TagRevision(2 * seeks) // each seek is preceded by a step that locks the filter, even if no poll took it
	if locked {
		return opened + 1
	}
	return opened
}

// TagFilter returns the group's current tag filter.
func (s *State) TagFilter() TagFilter { return s.tagFilter }

// SetTagFilter replaces the group's tag filter. The caller compares the revisions, and applies the filter to the messages.
func (s *State) SetTagFilter(f TagFilter) { s.do(Op{Do: opSetTags, TagFilter: &f}) }
