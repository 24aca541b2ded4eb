package definitions

import (
	"dms/facade/service/sqsqueue"
	"dms/mapping/domain"
	"dms/monitor/alarm"
)

const (
	// MaxFileSize is the largest file in bytes.
	MaxFileSize = 1 << 20
	// format is the version that Export writes. The console wrote version 1, which is a subset.
	format = 2
	// keepRetained is the API's name for domain.KeepRetained.
	keepRetained = "retention"
)

// File describes objects of a project. An omitted field keeps its current value, or gets its default in a new object.
type File struct {
	Format int `json:"format"`
	// Owner marks the objects that the file creates. Only these are pruned.
	Owner     string     `json:"owner,omitempty"`
	Variables []Variable `json:"variables,omitempty"`
	Secrets   []Variable `json:"secrets,omitempty"`
	Queues    []Queue    `json:"queues"`
	Topics    []Topic    `json:"topics,omitempty"`
	Alarms    []Alarm    `json:"alarms"`
	// Omitted lists the settings that Export has left out. Apply ignores it.
	Omitted []string `json:"omitted,omitempty"`

	warnings     []string // about its syntax
	lacksSecrets bool     // a secret has the value unknownSecret
}

type position struct{ line int }

func (p *position) setLine(line int) { p.line = line }

type Queue struct {
	position
	Name           string      `json:"name"`
	External       bool        `json:"external,omitempty"` // the file only adds groups to it
	Kind           string      `json:"kind,omitempty"`     // rest or sqs; by default, the other fields decide
	Mode           domain.Mode `json:"queue_mode,omitempty"`
	Description    *string     `json:"description,omitempty"`
	RetentionHours *int        `json:"retention_hours,omitempty"`
	Keep           string      `json:"keep,omitempty"`
	domain.OptionsChange
	RedrivePolicy   string              `json:"redrive_policy,omitempty"`
	MaxConsumeCount *int                `json:"max_consume_count,omitempty"`
	DeadLetterQueue string              `json:"dead_letter_queue,omitempty"`
	SQSAttributes   sqsqueue.Attributes `json:"sqs_attributes,omitempty"`
	// SQSGroup asks for the consumer group of SQS clients. It defaults to true for SQS queues.
	SQSGroup *bool `json:"sqs_group,omitempty"`
	// SQSGroupName is the name of that group if it is created. It defaults to the first free one of the two possible names.
	SQSGroupName string        `json:"sqs_group_name,omitempty"`
	Groups       []Group       `json:"groups,omitempty"`
	Tags         sqsqueue.Tags `json:"tags,omitempty"`
	SubscribesTo []SharedTopic `json:"subscribes_to,omitempty"`
}

type Group struct {
	position
	Name     string    `json:"name"`
	Filter   *string   `json:"filter,omitempty"`
	Target   *Target   `json:"target,omitempty"`
	Delivery *Delivery `json:"delivery,omitempty"`
}

type Alarm struct {
	position
	Name              string           `json:"name"`
	Description       *string          `json:"description,omitempty"`
	Queue             string           `json:"queue,omitempty"`
	Group             string           `json:"group,omitempty"`
	Metric            string           `json:"metric"`
	Comparison        alarm.Comparison `json:"comparison"`
	Threshold         *float64         `json:"threshold"`
	ForSeconds        *float64         `json:"for_seconds"`
	ResolveThreshold  *float64         `json:"resolve_threshold,omitempty"`
	ResolveForSeconds *float64         `json:"resolve_for_seconds"`
	Severity          alarm.Severity   `json:"severity"`
	Enabled           *bool            `json:"enabled"`
	Webhooks          []Webhook        `json:"webhooks,omitempty"`
}

type Webhook struct {
	URL    string       `json:"url"`
	Secret alarm.Secret `json:"secret,omitempty"`
}
