//go:build durability

package upgrade

import "dms/e2e"

const (
	firstRelease   = "format 1"
	sqsRelease     = "format 3" // the first with SQS and hibernation
	routingRelease = "format 5" // the first with topics, filters and targets
	lastRelease    = "format 6"
)

// release is a commit that people run.
type release struct{ name, commit string }

// releases has the commit of each release. Every later version must open their data.
func releases() []release {
	return []release{
		{firstRelease, e2e.FirstRelease},
		{"format 2", "46ae0ee6621f4b092a738b24eb6f12294c9d415e"},
		{sqsRelease, "4438fe3d96fa63222f608074bbc96f3290c85c80"},
		{routingRelease, "07dd1fe8109f0bd6918763186feb8abaa929a6e7"},
		{lastRelease, "0cd36d45ce2471510200694a3c29addd46c679ca"},
	}
}
