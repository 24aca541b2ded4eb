package sample

import "slices"

// Level says whether a metric is about queues or groups.
type Level string

const (
	Queue Level = "queue"
	Group Level = "group"
)

type Kind string

const (
	Gauge Kind = "gauge" // goes up and down
	Total Kind = "total" // only grows, also over restarts
)

// Metric is one figure. If the original service had it (namespace SYS.DMS), it has the same id.
type Metric struct {
	ID    string `json:"id"`
	Level Level  `json:"level"`
	Kind  Kind   `json:"kind"`
	Unit  string `json:"unit"` // count, bytes, seconds or boolean
	Help  string `json:"description"`
	// Prometheus is its name on /metrics.
	Prometheus string `json:"-"`
}

// Missing is the value of a figure that is not known. It is never shown as 0.
const Missing = -1 << 63

// NeverDrains is the time to drain, in seconds, of a group that does not catch up. It is above
// every threshold.
const NeverDrains = 30 * 24 * 3600

// Places of the metrics in a row. Rows are stored, so new places are only added at the end.
const (
	QueuedMessages = iota
	MessageSize
	RequestCount
	StoredBytes
	ProducedMessages
	SentBytes
	queueMetrics
)

const (
	AvailableMessages = iota
	InFlightMessages
	ConsumedMessages
	SkippedMessages
	DeadAvailable
	DeadEver
	DeliveredMessages
	FailedMessages
	OldestAge
	TimeToDrain
	GrowingUnattended
	StuckFor
	groupMetrics
)

// Metrics returns the metrics of the level, in the order of a row's values.
func Metrics(level Level) []Metric {
	if level == Queue {
		return []Metric{
			{"queued_messages", Queue, Gauge, "count", "Messages retained in the queue.", "dms_queue_messages"},
			{"message_size", Queue, Gauge, "bytes", "Bytes of messages sent in the last minute.", "dms_queue_message_size_bytes"},
			{"request_count", Queue, Gauge, "count", "Requests to send, consume and acknowledge in the last minute.", "dms_queue_request_count"},
			{"stored_bytes", Queue, Gauge, "bytes", "Size of the retained messages, excluding replication.", "dms_queue_stored_bytes"},
			{"produced_messages", Queue, Total, "count", "Messages ever stored in the queue.", "dms_queue_produced_messages_total"},
			{"sent_bytes", Queue, Total, "bytes", "Bytes of messages ever sent.", "dms_queue_sent_bytes_total"},
		}
	}
	return []Metric{
		{"available_messages", Group, Gauge, "count", "Unsettled messages of the group, including in-flight messages and excluding dead letters.", "dms_group_messages_available"},
		{"in_flight_messages", Group, Gauge, "count", "Messages delivered and not yet acknowledged.", "dms_group_messages_in_flight"},
		{"consumed_messages", Group, Total, "count", "Messages the group has settled, dead letters included.", "dms_group_consumed_messages_total"},
		{"skipped_messages", Group, Total, "count", "Messages that expired before the group settled them.", "dms_group_skipped_messages_total"},
		{"dead_avail_messages", Group, Gauge, "count", "Unacknowledged dead letters.", "dms_group_dead_letters"},
		{"dead_his_messages", Group, Total, "count", "Messages dead-lettered by the group.", "dms_group_dead_letters_made_total"},
		{"delivered_messages", Group, Total, "count", "Messages delivered to consumers, including redeliveries.", "dms_group_delivered_messages_total"},
		{"failed_messages", Group, Total, "count", "Deliveries that consumers reported as failed.", "dms_group_failed_messages_total"},
		{"oldest_message_age", Group, Gauge, "seconds", "Age of the oldest message the group has not settled.", "dms_group_oldest_message_age_seconds"},
		{"time_to_drain", Group, Gauge, "seconds", "Estimated time to clear the backlog at the last minute's rate; 2592000 if it is not shrinking.", "dms_group_time_to_drain_seconds"},
		{"growing_without_consumer", Group, Gauge, "boolean", "1 while messages arrive and no consumer is active.", "dms_group_growing_without_consumer"},
		{"stuck_for", Group, Gauge, "seconds", "Time for which the group has had a backlog without settling a message.", "dms_group_stuck_seconds"},
	}
}

func All() []Metric { return slices.Concat(Metrics(Queue), Metrics(Group)) }

// Find returns the metric with the id, and its place in a row.
func Find(id string) (m Metric, place int, ok bool) {
	for _, level := range []Level{Queue, Group} {
		for i, m := range Metrics(level) {
			if m.ID == id {
				return m, i, true
			}
		}
	}
	return Metric{}, 0, false
}
