package upgrade

import (
	"slices"

	"dms/deploy/engine"
	"dms/deploy/internal/noderpc"
	"dms/mapping"
	"dms/tenancy"
)

// A Format is a version of the cluster's data that earlier releases cannot read.
type Format struct {
	number int
	// topic is served only by releases that read the format.
	topic string
	// request is set if the topic has another purpose, and is served by another package. It must have no effect.
	request any
	// features, if set, names the unavailable features in the 503 response that clients get until all nodes are upgraded.
	features string
	// mark, if set, records that a project uses the format. It reports whether the project must be provisioned again.
	mark func(*tenancy.Project) bool
}

// The data formats. A new format needs only an entry here. Formats 1 and 2 are the subject of Migration.
var (
	// Earlier releases cannot find hibernated queues.
	Hibernation = define(Format{number: engine.FormatSleep, topic: "rest", request: mapping.RestQuestion{}})

	// Earlier releases treat a message that was copied out of its stream as expired. They also gave accounts no room for the
	// stream of copies.
	Copies = define(Format{number: engine.FormatAside, topic: "copies", mark: func(*tenancy.Project) bool { return true }})

	// Earlier releases ignore filters and targets. The mark gives the account room for topics, and enables the delivery scan.
	Targets = define(Format{
		number: engine.FormatTargets, topic: "targets", features: "topics, filters and targets",
		mark: func(p *tenancy.Project) bool { return set(&p.PubSub) },
	})

	// Earlier releases ignore delivery policies, and treat an HTTP target as a missing queue. The mark gives the project's
	// backups a format that those releases reject.
	Delivery = define(Format{
		number: engine.FormatDelivery, topic: "delivery", features: "delivery policies and HTTP targets",
		mark: func(p *tenancy.Project) bool { return set(&p.PubSub, &p.Delivery) },
	})

	// Earlier releases send the requests of an HTTP target without its Authorization value. The mark also protects backups.
	Authorization = define(Format{
		number: 7, topic: "authorization", features: "Authorization values of HTTP targets",
		mark: func(p *tenancy.Project) bool { return set(&p.PubSub, &p.Delivery, &p.TargetAuthorization) },
	})
)

// Further features of format 7.
var (
	// Earlier releases would serve a frozen project, and call the endpoints of a held one.
	Freeze = Format{number: Authorization.number, topic: Authorization.topic, features: "freezes, holds and moves of projects"}

	// Earlier releases ignore layout.HeaderFirstStored, and give a restored message another Webhook-Id.
	Identity = Format{number: Authorization.number, topic: Authorization.topic}
)

// formats lists all formats. It is constant after initialization.
var formats []Format

func define(f Format) Format {
	formats = append(formats, f)
	return f
}

// set sets all flags, and reports whether any of them changed.
func set(flags ...*bool) (changed bool) {
	for _, flag := range flags {
		changed, *flag = changed || !*flag, true
	}
	return changed
}

// Latest returns the newest format that this release reads. A new cluster starts with it.
func Latest() int {
	return slices.MaxFunc(formats, func(a, b Format) int { return a.number - b.number }).number
}

func (f Format) probe() noderpc.Topic[any, struct{}] {
	return noderpc.Topic[any, struct{}]{Name: f.topic}
}
