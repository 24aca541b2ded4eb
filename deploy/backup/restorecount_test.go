package backup

import (
	"testing"

	"dms/mapping/domain"
)

func TestARestoreCountsTopicsApartFromQueues(t *testing.T) {
	v := &Verified{queues: map[domain.QueueID]*savedQueue{"a": {name: "orders"}, "b": {name: "returns"}}}
	if got := v.countQueuesAndTopics(); got != "2 queues" {
		t.Errorf("without a topic: %s", got)
	}
	v.queues["c"] = &savedQueue{name: domain.TopicPrefix + "events"}
	if got := v.countQueuesAndTopics(); got != "2 queues and 1 topic" {
		t.Errorf("with a topic: %s", got)
	}
}
