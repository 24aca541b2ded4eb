package domain

import (
	"cmp"
	"strings"
)

// Detail says which fields of its queues a listing must fill in. Each level includes the previous ones, and can cost more.
type Detail uint8

const (
	NamesOnly    Detail = iota // the fields that never change: Ref, Name, Mode and Created
	WithSettings               // the current settings and the number of groups
	WithCounts                 // the number of messages, which takes a request for each active queue
)

// NewestFirst orders queues by their creation, and then by name.
func NewestFirst(a, b Queue) int {
	return cmp.Or(b.Created.Compare(a.Created), strings.Compare(a.Name, b.Name))
}
