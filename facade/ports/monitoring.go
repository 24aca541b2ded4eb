package ports

import (
	"context"
	"time"

	"dms/mapping/domain"
	"dms/monitor/alarm"
	"dms/monitor/history"
	"dms/monitor/overview"
	"dms/monitor/sample"
	"dms/tenancy"
	"dms/tenancy/base/ratelimit"
)

// Meter measures, traces and counts sends and receives. The broker reports settlements to it directly.
type Meter interface {
	// StartSend starts the span of a send, if the node exports traces, and stores its context in the messages.
	StartSend(context.Context, []domain.Message) context.Context
	// RecordSend takes the context that StartSend has returned.
	RecordSend(ctx context.Context, ref domain.QueueRef, req domain.Send, begin time.Time, sent []domain.Sent, err error)
	RecordReceive(ctx context.Context, ref domain.GroupRef, kind domain.Kind, begin time.Time, got []domain.Delivery, err error)
}

// History has the samples of queue and group metrics that the monitoring leader has stored.
type History interface {
	Query(ctx context.Context, project tenancy.ProjectID, q history.Query, now time.Time) ([]history.Series, error)
	// Last returns the newest sample.
	Last(context.Context, tenancy.ProjectID) (sample.Frame, bool, error)
}

// Stats returns the current statistics of a project's queues and groups, from memory. Unavailable values are marked as such.
type Stats interface {
	Stats(context.Context, tenancy.ProjectID) ([]domain.QueueStats, error)
	// Overview returns the summary of the monitoring leader's latest sample.
	Overview(context.Context) (overview.Report, error)
	// ProjectTraffic returns the traffic of one project or, with "", of all projects, on the nodes that respond.
	ProjectTraffic(ctx context.Context, only tenancy.ProjectID) (map[tenancy.ProjectID]ratelimit.Traffic, error)
}

// Alarms manages the alarms of projects. It never returns webhook secrets.
type Alarms interface {
	// Alarms lists rules, oldest first, each with its state.
	Alarms(context.Context, tenancy.ProjectID) ([]alarm.Rule, []alarm.State, error)
	Alarm(context.Context, tenancy.ProjectID, alarm.ID) (alarm.Rule, alarm.State, error)
	CreateAlarm(context.Context, tenancy.ProjectID, alarm.Rule) (alarm.Rule, error)
	// ReplaceAlarm keeps the secret of a webhook if the new rule gives none.
	ReplaceAlarm(context.Context, tenancy.ProjectID, alarm.ID, alarm.Rule) (alarm.Rule, error)
	DeleteAlarm(context.Context, tenancy.ProjectID, alarm.ID) error
	// MuteAlarm suppresses notifications until the given time.
	MuteAlarm(ctx context.Context, project tenancy.ProjectID, id alarm.ID, until time.Time) (alarm.Rule, error)
	TestAlarm(context.Context, tenancy.ProjectID, alarm.ID) ([]alarm.Delivery, error)
	History(context.Context, tenancy.ProjectID, alarm.ID) ([]alarm.Event, error)
	// CheckAlarm validates a rule without storing it.
	CheckAlarm(alarm.Rule) error
	MaxAlarms() int
	// HasWebhook reports whether a rule has the webhook, including its secret.
	HasWebhook(context.Context, tenancy.ProjectID, alarm.ID, alarm.Webhook) (bool, error)
}
