package api

import (
	"encoding/json"
	"time"

	"dms/mapping/domain"
	"dms/monitor/alarm"
	"dms/monitor/sample"
)

type NewAlarm struct {
	Name             string           `json:"name"`
	Description      string           `json:"description,omitzero"`
	Metric           string           `json:"metric"`
	Comparison       alarm.Comparison `json:"comparison"`
	Threshold        *float64         `json:"threshold"`
	For              float64          `json:"for_seconds,omitzero"`
	ResolveThreshold *float64         `json:"resolve_threshold,omitzero"`
	ResolveFor       float64          `json:"resolve_for_seconds,omitzero"`
	QueueID          string           `json:"queue_id,omitzero"`
	GroupID          string           `json:"group_id,omitzero"`
	Severity         alarm.Severity   `json:"severity,omitzero"`
	Enabled          *bool            `json:"enabled,omitzero"`
	Webhooks         []Webhook        `json:"webhooks,omitzero"`
}

// Mute is the request to stop the notifications of an alarm. 0 seconds turns them on again.
type Mute struct {
	Seconds *int `json:"seconds"`
}

type AlarmList struct {
	Total  int64   `json:"total"`
	Alarms []Alarm `json:"alarms"`
}

// Alarm is an alarm with its status. Its times are Unix milliseconds.
type Alarm struct {
	ID               alarm.ID         `json:"id"`
	Name             string           `json:"name"`
	Description      string           `json:"description"`
	Metric           string           `json:"metric"`
	Comparison       alarm.Comparison `json:"comparison"`
	Threshold        float64          `json:"threshold"`
	For              float64          `json:"for_seconds"`
	ResolveThreshold *float64         `json:"resolve_threshold"`
	ResolveFor       float64          `json:"resolve_for_seconds"`
	QueueID          *domain.QueueID  `json:"queue_id"`
	GroupID          *domain.GroupID  `json:"group_id"`
	Severity         alarm.Severity   `json:"severity"`
	Enabled          bool             `json:"enabled"`
	Webhooks         []Webhook        `json:"webhooks"`
	MutedUntil       *int64           `json:"muted_until"`
	Created          int64            `json:"created"`
	Changed          int64            `json:"changed"`
	// Status is the worst status of all targets. It is "muted" if one fires while notifications are suppressed.
	Status  string        `json:"status"`
	Targets []AlarmTarget `json:"targets"` // only targets whose status is not ok
	Waiting int           `json:"notifications_waiting"`
	Errors  []string      `json:"notification_errors,omitempty"`

	QueueName string        `json:"queue_name,omitempty"`
	GroupName string        `json:"group_name,omitempty"`
	Missing   alarm.Missing `json:"missing,omitempty"`
}

// Webhook receives notifications. A response never has the secret.
type Webhook struct {
	URL    string `json:"url"`
	Secret string `json:"secret,omitzero"`
}

// AlarmTarget is a queue or group that an alarm watches.
type AlarmTarget struct {
	QueueID   domain.QueueID `json:"queue_id"`
	QueueName string         `json:"queue_name"`
	GroupID   domain.GroupID `json:"group_id,omitempty"`
	GroupName string         `json:"group_name,omitempty"`
	Status    alarm.Status   `json:"status"`
	Since     int64          `json:"since"`
	NoData    *int64         `json:"no_data_since"`
	Value     *float64       `json:"value"`
}

type Notifications struct {
	Deliveries []Notification `json:"deliveries"`
}

// Notification is an attempt to notify a webhook.
type Notification struct {
	ID      string `json:"notification_id"`
	URL     string `json:"url"`
	Attempt int    `json:"attempt"`
	Success bool   `json:"success"`
	Error   string `json:"error"`
	GivenUp bool   `json:"given_up"`
}

type AlarmHistory struct {
	History []AlarmEvent `json:"history"`
}

// AlarmEvent is a status change of a target, or a notification attempt.
type AlarmEvent struct {
	At       int64         `json:"at"`
	Change   *StatusChange `json:"change"`
	Delivery *Notification `json:"delivery"`
}

type StatusChange struct {
	QueueID   domain.QueueID `json:"queue_id"`
	QueueName string         `json:"queue_name"`
	GroupID   domain.GroupID `json:"group_id,omitempty"`
	GroupName string         `json:"group_name,omitempty"`
	From      alarm.Status   `json:"from"`
	To        alarm.Status   `json:"to"`
	Value     *float64       `json:"value"`
	Reason    string         `json:"reason"`
}

type MetricList struct {
	Metrics []sample.Metric `json:"metrics"`
}

type MetricData struct {
	From   int64          `json:"from"` // epoch milliseconds
	To     int64          `json:"to"`
	Step   int64          `json:"step"` // seconds
	Series []MetricSeries `json:"series"`
}

type MetricSeries struct {
	Metric  string         `json:"metric"`
	Unit    string         `json:"unit"`
	QueueID domain.QueueID `json:"queue_id"`
	GroupID domain.GroupID `json:"group_id,omitempty"`
	Points  []MetricPoint  `json:"points"`
}

type MetricPoint struct {
	Time  int64    `json:"timestamp"` // epoch milliseconds, the beginning of the step
	Value *float64 `json:"value"`     // null if there is no data
}

type Health struct {
	Complete  bool         `json:"complete"`
	Threshold float64      `json:"threshold_seconds"`
	Queues    []QueueStats `json:"queues"`
	Groups    []GroupStats `json:"groups"`
}

type QueueStats struct {
	ID        domain.QueueID `json:"id"`
	Name      string         `json:"name"`
	Mode      domain.Mode    `json:"queue_mode"`
	Messages  int64          `json:"messages"`
	Bytes     int64          `json:"bytes"`
	Produced  uint64         `json:"produced_messages"`
	Scheduled int64          `json:"scheduled_messages"`
	Full      bool           `json:"full,omitempty"` // it has reached its max_bytes
}

// GroupStats has a group's statistics, named like the metrics.
type GroupStats struct {
	ID        domain.GroupID `json:"id"`
	Queue     domain.QueueID `json:"queue_id"`
	Name      string         `json:"name"`
	Available int64          `json:"available_messages"`
	InFlight  int64          `json:"in_flight_messages"`
	Dead      int64          `json:"dead_letters"`
	Waiting   int64          `json:"waiting_consumers"`
	Oldest    *time.Time     `json:"oldest_message_at"`

	Ready         int64      `json:"ready_messages"`
	Delayed       int64      `json:"delayed_messages"`
	BlockedKeys   int64      `json:"blocked_keys"`
	Consumed      *int64     `json:"consumed_total"`
	DeadQueue     bool       `json:"dead_letter_queue"`
	State         string     `json:"state"`
	Reason        string     `json:"reason"`
	Since         *time.Time `json:"since"`
	DeliveryState string     `json:"delivery_state,omitempty"`
	SharedTopic   bool       `json:"shared_topic,omitempty"`  // it is the queue's subscription to the topic of another project that Name gives
	MissingQueue  string     `json:"missing_queue,omitempty"` // the name of that queue, if it does not exist

	HasDeliverySettings bool             `json:"has_delivery_settings"` // it has a target or a delivery policy
	FailingMessages     *FailingMessages `json:"failing_messages,omitempty"`
	// A group that does not acknowledge has the time of its oldest delivery in flight and, if that is known, its consumer.
	HeldSince time.Time `json:"held_since,omitzero"`
	Holder    *Consumer `json:"holder,omitempty"`
	GroupFlow
}

// FailingMessages describes the messages of a standard queue that keep failing. Sequence names the one with the most attempts.
type FailingMessages struct {
	Count    int64  `json:"count"`
	Sequence uint64 `json:"sequence,omitempty"`
	Attempts int    `json:"attempts,omitempty"`
}

// GroupFlow shows a group's health, whether it loses messages, and why its backlog grows or shrinks.
type GroupFlow struct {
	Health    string   `json:"health"`
	Discarded *int64   `json:"recently_discarded"`
	Expired   *int64   `json:"recently_expired"`
	In        *float64 `json:"in_per_second"`
	Out       *float64 `json:"out_per_second"`

	HealthReason   string     `json:"health_reason"`
	HealthSince    *time.Time `json:"health_since"`
	NeedsAttention bool       `json:"needs_attention"`
}

// StatusEvent reports whether the data of a kind of events is current.
type StatusEvent struct {
	ID    string `json:"id"`    // of the topic
	State string `json:"state"` // current or stale
}

// UpdateEvent is the data of a server-sent event.
type UpdateEvent struct {
	Full    bool              `json:"full"` // Changed is the complete list
	Changed []json.RawMessage `json:"changed"`
	Removed []string          `json:"removed"` // ids
}

// CloseEvent is the last event of a stream that the service ends.
type CloseEvent struct {
	Reason string `json:"reason"` // time, draining, signed_out or refused
	Detail string `json:"detail"`
}
