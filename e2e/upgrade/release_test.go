//go:build durability

package upgrade

import "dms/e2e"

// lastRelease has data of format 2, as this version until a queue has slept.
const lastRelease = "the release before"

// release is a commit that people run.
type release struct{ name, commit string }

// releases has the last commit of each format of stored data, which every later one has
// to open, and the release before this one. Whoever changes the format adds the one before.
func releases() []release {
	return []release{
		{"format 1", e2e.FirstRelease},
		{lastRelease, "46ae0ee6621f4b092a738b24eb6f12294c9d415e"},
	}
}
