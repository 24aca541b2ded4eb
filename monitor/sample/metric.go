package sample

import "slices"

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

// Metric is one measured quantity. If the original service had it (namespace SYS.DMS), it has the same id.
type Metric struct {
	ID    string `json:"id"`
	Level Level  `json:"level"`
	Kind  Kind   `json:"kind"`
	Unit  string `json:"unit"` // count, bytes, seconds or boolean
	Help  string `json:"description"`
	// Prometheus is its name on /metrics.
	Prometheus string `json:"-"`
}

// Missing is the value of a metric that is not known. It is never shown as 0.
const Missing = -1 << 63

// NeverDrains is the time to drain, in seconds, of a group that does not catch up. It is above every threshold.
const NeverDrains = 30 * 24 * 3600

// Indexes of the metrics in a row. Rows are stored, so new metrics are only added at the end.
const (
	QueuedMessages = iota
	MessageSize
	RequestCount
	StoredBytes
	ProducedMessages
	SentBytes
	ScheduledMessages
	MaxBytes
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
	ReadyMessages
	DelayedMessages
	BlockedKeys
	BlockedFor
	GrowingFor
	StateCode
	StateSince
	OutcomeAcknowledged
	OutcomeDeadLettered
	OutcomeFiltered
	OutcomeDiscarded
	OutcomeSkipped
	OutcomeExpired
	OutcomeUnknown
	FilterErrors
	RecentlyDiscarded
	RecentlyExpired
	InPerMinute
	OutPerMinute
	Paused
	Throttled
	needsAttention
	Suspended
	FailingMessages
	LongestJob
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
			{"scheduled_messages", Queue, Gauge, "count", "Messages sent with a delay that are not due yet.", "dms_queue_messages_scheduled"},
			{"max_bytes", Queue, Gauge, "bytes", "Size at which the queue rejects sends; absent without a limit.", "dms_queue_max_bytes"},
		}
	}
	return []Metric{
		{"available_messages", Group, Gauge, "count", "Backlog: unsettled messages of the group, including in-flight messages and excluding dead letters.", "dms_group_messages_available"},
		{"in_flight_messages", Group, Gauge, "count", "Messages delivered and not yet acknowledged.", "dms_group_messages_in_flight"},
		{"consumed_messages", Group, Total, "count", "Messages the group has settled, dead letters included.", "dms_group_consumed_messages_total"},
		{"skipped_messages", Group, Total, "count", "Messages that expired before the group settled them.", "dms_group_skipped_messages_total"},
		{"dead_avail_messages", Group, Gauge, "count", "Unacknowledged dead letters, including the backlog of a dead-letter queue.", "dms_group_dead_letters"},
		{"dead_his_messages", Group, Total, "count", "Messages dead-lettered by the group, including arrivals in a dead-letter queue.", "dms_group_dead_letters_made_total"},
		{"delivered_messages", Group, Total, "count", "Messages delivered to consumers, including redeliveries.", "dms_group_delivered_messages_total"},
		{"failed_messages", Group, Total, "count", "Deliveries that consumers reported as failed.", "dms_group_failed_messages_total"},
		{"oldest_message_age", Group, Gauge, "seconds", "Age of the oldest message the group has not settled.", "dms_group_oldest_message_age_seconds"},
		{"time_to_drain", Group, Gauge, "seconds", "Estimated time to clear the backlog at the last minute's rate; 2592000 if it is not shrinking.", "dms_group_time_to_drain_seconds"},
		{"growing_without_consumer", Group, Gauge, "boolean", "1 while messages arrive and no consumer is active.", "dms_group_growing_without_consumer"},
		{"stuck_for", Group, Gauge, "seconds", "Time for which the group has settled nothing while messages were deliverable or failing, or for which a hung consumer has held a message.", "dms_group_stuck_seconds"},
		{"ready_messages", Group, Gauge, "count", "Unsettled messages that are neither in flight nor delayed.", "dms_group_messages_ready"},
		{"delayed_messages", Group, Gauge, "count", "Messages hidden by a send, queue or retry delay.", "dms_group_messages_delayed"},
		{"blocked_keys", Group, Gauge, "count", "Group keys of a FIFO queue whose first message has failed.", "dms_group_blocked_keys"},
		{"blocked_for", Group, Gauge, "seconds", "Time since the first delivery of the oldest message that blocks a group key.", "dms_group_blocked_seconds"},
		{"growing_for", Group, Gauge, "seconds", "Time for which the backlog has grown although consumers settle messages.", "dms_group_growing_seconds"},
		{"state", Group, Gauge, "count", "0 healthy, 1 dead letters, 2 non-empty dead-letter queue, 3 falling behind, 4 blocked, 5 not acknowledging, 6 no consumer, 7 target failing.", "dms_group_state"},
		{"state_since", Group, Gauge, "seconds", "Unix time at which the state began; 0 while healthy.", "dms_group_state_since_seconds"},
		{"outcome_acknowledged", Group, Total, "count", "Messages acknowledged by consumers or delivered to the target.", "dms_group_outcome_acknowledged_total"},
		{"outcome_dead_lettered", Group, Total, "count", "Messages moved to the group's dead letters or a dead-letter queue.", "dms_group_outcome_dead_lettered_total"},
		{"outcome_filtered", Group, Total, "count", "Messages that did not match the group's filter or tags.", "dms_group_outcome_filtered_total"},
		{"outcome_discarded", Group, Total, "count", "Messages that waited for another project, and were discarded from a nearly full project or topic.", "dms_group_outcome_discarded_total"},
		{"outcome_skipped", Group, Total, "count", "Messages skipped, purged or passed by a seek.", "dms_group_outcome_skipped_total"},
		{"outcome_expired", Group, Total, "count", "Messages that expired in the group's backlog.", "dms_group_outcome_expired_total"},
		{"outcome_unknown", Group, Total, "count", "Messages whose outcome was not recorded.", "dms_group_outcome_unknown_total"},
		{"filter_errors", Group, Total, "count", "Filter evaluations that failed, and so selected their message.", "dms_group_filter_errors_total"},
		{"recently_discarded", Group, Gauge, "count", "Messages discarded in the last 15 minutes.", "dms_group_recently_discarded"},
		{"recently_expired", Group, Gauge, "count", "Messages that expired in the group's backlog in the last 15 minutes.", "dms_group_recently_expired"},
		{"in_per_minute", Group, Gauge, "count", "Messages that entered the group's backlog in the last minute.", "dms_group_in_per_minute"},
		{"out_per_minute", Group, Gauge, "count", "Messages that left the group's backlog in the last minute, with any outcome.", "dms_group_out_per_minute"},
		{"paused", Group, Gauge, "boolean", "1 while the group's delivery policy pauses it.", "dms_group_paused"},
		{"throttled", Group, Gauge, "boolean", "1 while the group's rate or max_in_flight holds ready messages back.", "dms_group_throttled"},
		{"needs_attention", Group, Gauge, "boolean", "1 while the group's health needs attention, for any reason.", "dms_group_needs_attention"},
		{"suspended", Group, Gauge, "boolean", "1 while the messages of a subscription across projects wait for a missing grant.", "dms_group_suspended"},
		{"failing_messages", Group, Gauge, "count", "Unsettled messages of a standard queue that have failed or timed out at least five times.", "dms_group_messages_failing"},
		{"longest_job", Group, Gauge, "seconds", "Longest time for which a consumer has recently held a message and then acknowledged it; 0 if all jobs are short.", "dms_group_longest_job_seconds"},
	}
}

func All() []Metric { return slices.Concat(Metrics(Queue), Metrics(Group)) }

// Find returns the metric with the id, and its index in a row.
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
