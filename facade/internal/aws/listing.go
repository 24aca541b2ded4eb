package aws

import (
	"math"
	"slices"
	"strings"

	"dms/facade/internal/gate"
	"dms/facade/internal/ports"
	"dms/mapping/dms"
)

const unlimited = math.MaxInt

// selectQueues returns the first queues of the caller's project by name that wanted accepts, at most limit of them.
func (a *Adapter) selectQueues(c *gate.Call, limit int, wanted func(id dms.QueueID, name string) bool) ([]dms.Queue, error) {
	if selector, ok := a.o.Queues.(ports.QueueSelector); ok {
		return selector.SelectQueues(c.Context(), c.Project.ID, limit, wanted)
	}
	queues, err := a.o.Queues.Queues(c.Context(), c.Project.ID)
	queues = slices.DeleteFunc(queues, func(q dms.Queue) bool { return !wanted(q.Ref.Queue, q.Name) })
	slices.SortFunc(queues, func(a, b dms.Queue) int { return strings.Compare(a.Name, b.Name) })
	return queues[:min(limit, len(queues))], err
}

func isTopicName(name string) bool { return strings.HasPrefix(name, dms.TopicPrefix) }
