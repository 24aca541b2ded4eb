//go:build durability

package upgrade

import "dms/e2e"

const (
	firstRelease    = "format 1"
	sqsRelease      = "format 3" // the first with SQS and hibernation
	routingRelease  = "format 5" // the first with topics, filters and targets
	deliveryRelease = "format 6" // 0.5.0
	movingRelease   = "format 7" // 0.6.0
	// plainRelease is the last one with unencrypted backups and unenforced policies, and the newest that cannot run beside this version.
	plainRelease = "format 7 of 0.7.0"
	lastRelease  = "format 7 of 0.8.0"
)

// release is a commit that people run.
type release struct{ name, commit string }

// releases has the commit of each release. Every later version must open their data.
func releases() []release {
	return []release{
		{firstRelease, e2e.FirstRelease},
		{"format 2", "46ae0ee6621f4b092a738b24eb6f12294c9d415e"},
		{sqsRelease, "4438fe3d96fa63222f608074bbc96f3290c85c80"},
		{"format 4", "bf1c7560ecaa868d9ec4b84c5b012f194a93f7a4"},
		{routingRelease, "07dd1fe8109f0bd6918763186feb8abaa929a6e7"},
		{deliveryRelease, "0cd36d45ce2471510200694a3c29addd46c679ca"},
		{movingRelease, "6394bc482a18db1a4a796633e2c0f6b6ab18c4b5"},
		{plainRelease, "9efd869845346db752267d7246033bd17ed447ea"},
		{lastRelease, "a3413859f1855e3837b15a9e2642ce3071b97dab"},
	}
}
