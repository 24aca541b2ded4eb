package api

import (
	"time"

	"dms/tenancy"
	"dms/tenancy/audit"
	"dms/tenancy/base/ratelimit"
)

// KeyChange is the request to create or update an access key. Roles replace queue permissions, and vice versa.
type KeyChange struct {
	Description *string          `json:"description,omitzero"`
	Roles       []string         `json:"roles,omitzero"`
	Queues      []QueueGrant     `json:"queues,omitzero"`
	Expires     Nullable[string] `json:"expires_at,omitzero"` // RFC 3339; null means never
	BasicAuth   *bool            `json:"basic_auth,omitzero"`
}

type Rotation struct {
	Overlap *int `json:"overlap_seconds,omitzero"` // how long the old secret stays valid
}

type NewProject struct {
	ID       *string `json:"id,omitzero"`
	FirstKey bool    `json:"first_key,omitzero"`
	ProjectChange
}

type ProjectChange struct {
	Name   *string      `json:"name,omitzero"`
	Limits LimitsChange `json:"limits,omitzero"`
}

type LimitsChange struct {
	Queues                *int   `json:"queues,omitzero"`
	GroupsPerQueue        *int   `json:"groups_per_queue,omitzero"`
	StoredBytes           *int64 `json:"stored_bytes,omitzero"`
	Topics                *int   `json:"topics,omitzero"`
	SubscriptionsPerTopic *int   `json:"subscriptions_per_topic,omitzero"`
	Alarms                *int   `json:"alarms,omitzero"`
	RequestsPerSecond     *int   `json:"requests_per_second,omitzero"`
	BytesPerSecond        *int64 `json:"bytes_per_second,omitzero"`
}

type AccessKeyList struct {
	AccessKeys []AccessKey `json:"access_keys"`
	Total      int64       `json:"total"`
}

type AccessKey struct {
	ID          string         `json:"id"`
	Secret      string         `json:"secret,omitempty"` // only after creation or rotation
	Description string         `json:"description"`
	Roles       []tenancy.Role `json:"roles"`
	Queues      []QueueGrant   `json:"queues"`
	Created     *time.Time     `json:"created_at"`
	CreatedBy   string         `json:"created_by"`
	Expires     *time.Time     `json:"expires_at"`
	LastUsed    *time.Time     `json:"last_used_at"`
	Rotated     *time.Time     `json:"rotated_at"`
	OverlapEnds *time.Time     `json:"overlap_ends_at"`
	Deletable   bool           `json:"deletable"`
	BasicAuth   bool           `json:"basic_auth,omitempty"`
}

type QueueGrant struct {
	Queue       *string  `json:"queue_id"`
	Permissions []string `json:"permissions"`
}

type ProjectList struct {
	Projects []Project `json:"projects"`
	Next     string    `json:"next,omitempty"`
}

// Project is a project as operators see it.
type Project struct {
	ID        tenancy.ProjectID  `json:"id"`
	Name      string             `json:"name"`
	Account   string             `json:"account"`
	Limits    ProjectLimits      `json:"limits"`
	Frozen    bool               `json:"frozen,omitempty"`
	Held      bool               `json:"held,omitempty"`
	Move      tenancy.MoveState  `json:"move,omitempty"`
	Usage     *ProjectUsage      `json:"usage,omitempty"`
	Health    *ProjectHealth     `json:"health,omitempty"`
	Traffic   *ratelimit.Traffic `json:"traffic,omitempty"`
	AccessKey *AccessKey         `json:"access_key,omitempty"` // only when the project is created
}

type ProjectLimits struct {
	Queues                int   `json:"queues"`
	GroupsPerQueue        int   `json:"groups_per_queue"`
	StoredBytes           int64 `json:"stored_bytes"`
	Topics                int   `json:"topics"`
	SubscriptionsPerTopic int   `json:"subscriptions_per_topic"`
	Alarms                int   `json:"alarms,omitempty"` // absent for the default
	RequestsPerSecond     int   `json:"requests_per_second,omitempty"`
	BytesPerSecond        int64 `json:"bytes_per_second,omitempty"`
}

type ProjectUsage struct {
	Queues      int   `json:"queues"`
	Topics      int   `json:"topics"`
	StoredBytes int64 `json:"stored_bytes"`
}

// ProjectState is the state of a project as its members see it.
type ProjectState struct {
	Account string `json:"account,omitempty"` // servers up to 0.8.0 report none
	Frozen  bool   `json:"frozen"`
	Held    bool   `json:"held"`
}

// Quotas are a project's quotas and usage as its members see them.
type Quotas struct {
	Quotas struct {
		Resources []ResourceQuota `json:"resources"`
		Storage   *Quota          `json:"storage,omitempty"`
		Topics    *TopicQuota     `json:"topics,omitempty"`
		Alarms    *Quota          `json:"alarms,omitempty"`
		Limits    *FixedLimits    `json:"limits,omitempty"`
		Rates     *RateQuotas     `json:"rates,omitempty"`
	} `json:"quotas"`
}

// FixedLimits are limits that apply to each send or queue, and so have no usage.
type FixedLimits struct {
	SendBytes       int64 `json:"send_bytes"`
	MessagesPerSend int   `json:"messages_per_send"`
	DelaySeconds    int64 `json:"delay_seconds"`
	GroupsPerQueue  int   `json:"groups_per_queue"`
}

// RateQuotas are a project's rate quotas, where 0 means none, and its traffic.
type RateQuotas struct {
	RequestsPerSecond int               `json:"requests_per_second"`
	BytesPerSecond    int64             `json:"bytes_per_second"`
	Traffic           ratelimit.Traffic `json:"traffic"`
}

// ResourceQuota is a quota in the form of the original API.
type ResourceQuota struct {
	Type  string `json:"type"`
	Quota int64  `json:"quota"`
	Used  int64  `json:"used"`
	Min   int64  `json:"min"`
	Max   int64  `json:"max"`
}

// Quota is a limit and its usage. It is not a ResourceQuota, whose sizes the original SDKs decode as 32-bit integers.
type Quota struct {
	Quota int64 `json:"quota"`
	Used  int64 `json:"used"`
}

type TopicQuota struct {
	Quota                 int `json:"quota"`
	Used                  int `json:"used"`
	SubscriptionsPerTopic int `json:"subscriptions_per_topic"`
}

type AuditList struct {
	Records []AuditRecord `json:"records"`
	Next    string        `json:"next,omitempty"`
}

// AuditRecord is a record with its sequence number. It has exactly the stored fields, because the hash covers them.
type AuditRecord struct {
	Sequence uint64 `json:"sequence"`
	audit.Record
	Hash []byte `json:"hash"`
}

type AuditReport struct {
	Intact  bool        `json:"intact"`
	Records int64       `json:"records"`
	First   uint64      `json:"first"`
	Last    uint64      `json:"last"`
	From    *time.Time  `json:"from,omitempty"`
	To      *time.Time  `json:"to,omitempty"`
	Head    []byte      `json:"head,omitempty"`
	Broken  *AuditBreak `json:"broken,omitempty"`
}

// AuditBreak is the first record that fails verification.
type AuditBreak struct {
	Sequence uint64 `json:"sequence"`
	Reason   string `json:"reason"`
}
