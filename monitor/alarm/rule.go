package alarm

import (
	"encoding/hex"
	"fmt"
	"math"
	"net/url"
	"slices"
	"strings"
	"time"
	"unicode/utf8"
	"uuid"

	"dms/mapping/domain"
	"dms/monitor/sample"
	"dms/tenancy/base/stored"
)

const (
	MaxName        = 64  // characters
	MaxDescription = 256 // characters
	MaxWebhooks    = 3
	MaxFor         = 24 * time.Hour
	MaxMute        = 30 * 24 * time.Hour
	minSecret      = 16
	maxSecret      = 256
)

type ID string

func NewID() ID {
	id := uuid.New()
	return ID(hex.EncodeToString(id[:]))
}

func ParseID(s string) (ID, bool) {
	if len(s) != 32 || strings.Trim(s, "0123456789abcdef") != "" {
		return "", false
	}
	return ID(s), true
}

// Comparison specifies which side of the threshold is a breach.
type Comparison string

const (
	Above   Comparison = ">"
	AtLeast Comparison = ">="
	Below   Comparison = "<"
	AtMost  Comparison = "<="
)

func (c Comparison) holds(v, threshold float64) bool {
	switch c {
	case Above:
		return v > threshold
	case AtLeast:
		return v >= threshold
	case Below:
		return v < threshold
	case AtMost:
		return v <= threshold
	}
	return false
}

// reaches reports whether the value is at the threshold or on its healthy side.
func (c Comparison) reaches(v, threshold float64) bool {
	if c == Above || c == AtLeast {
		return v <= threshold
	}
	return v >= threshold
}

// Severity has the words of the original service.
type Severity string

const (
	Critical Severity = "critical"
	Major    Severity = "major"
	Minor    Severity = "minor"
	Info     Severity = "info"
)

// Webhook is an address that gets the notifications of an alarm.
type Webhook struct {
	URL string `json:"url"`
	// Secret signs the notifications. In a stored rule it is sealed.
	Secret Secret `json:"secret"`

	stored.UnknownFields
}

// Secret is a text that logs must not show.
type Secret string

func (s Secret) String() string   { return "[secret]" }
func (s Secret) GoString() string { return "[secret]" }

// Rule is an alarm of a project. It evaluates each queue or group that it selects on its own.
type Rule struct {
	ID          ID         `json:"id"`
	Name        string     `json:"name"`
	Description string     `json:"description,omitempty"`
	Metric      string     `json:"metric"`
	Comparison  Comparison `json:"comparison"`
	Threshold   float64    `json:"threshold"`
	// For is how long the metric must breach the threshold before the alarm fires.
	For time.Duration `json:"for"`
	// The alarm resolves when the metric has been on the healthy side of Resolve for ResolveFor. Nil means Threshold.
	Resolve    *float64       `json:"resolve,omitempty"`
	ResolveFor time.Duration  `json:"resolve_for,omitempty"`
	Queue      domain.QueueID `json:"queue,omitempty"` // "" selects all queues
	Group      domain.GroupID `json:"group,omitempty"` // "" selects all groups
	Severity   Severity       `json:"severity"`
	Disabled   bool           `json:"disabled,omitempty"`
	Webhooks   []Webhook      `json:"webhooks,omitempty"`
	MutedUntil time.Time      `json:"muted_until,omitzero"`
	Created    time.Time      `json:"created"`
	Changed    time.Time      `json:"changed"`
	Owner      string         `json:"owner,omitempty"` // of the definitions file that has created or adopted it

	// The names of Queue and Group, as far as they are known; see Follow.
	QueueName string `json:"queue_name,omitempty"`
	GroupName string `json:"group_name,omitempty"`
}

// Muted reports whether notifications are suppressed at the time.
func (r Rule) Muted(now time.Time) bool { return now.Before(r.MutedUntil) }

// Validate returns the first mistake. The error names the field.
func (r Rule) Validate() error {
	m, _, known := sample.Find(r.Metric)
	switch {
	case r.Name == "" || utf8.RuneCountInString(r.Name) > MaxName || strings.ContainsFunc(r.Name, control):
		return fmt.Errorf("name must have 1 to %d characters, none of them a control character", MaxName)
	case utf8.RuneCountInString(r.Description) > MaxDescription || strings.ContainsFunc(r.Description, control):
		return fmt.Errorf("description must have at most %d characters, none of them a control character", MaxDescription)
	case !known:
		return fmt.Errorf("metric must be one of %s", strings.Join(metricIDs(), ", "))
	case r.Comparison != Above && r.Comparison != AtLeast && r.Comparison != Below && r.Comparison != AtMost:
		return fmt.Errorf("comparison must be >, >=, < or <=")
	case math.IsNaN(r.Threshold) || math.IsInf(r.Threshold, 0) || math.Abs(r.Threshold) > 1e15:
		return fmt.Errorf("threshold must be a number of at most 15 digits")
	case r.For < 0 || r.For > MaxFor:
		return fmt.Errorf("for_seconds must be 0 to %d (1d)", int(MaxFor.Seconds()))
	case r.ResolveFor < 0 || r.ResolveFor > MaxFor:
		return fmt.Errorf("resolve_for_seconds must be 0 to %d (1d)", int(MaxFor.Seconds()))
	case r.Resolve != nil && !r.resolves():
		return fmt.Errorf("resolve_threshold must not itself breach threshold")
	case m.Level == sample.Queue && r.Group != "":
		return fmt.Errorf("group_id is not allowed: %s is a queue metric", r.Metric)
	case r.Group != "" && r.Queue == "":
		return fmt.Errorf("queue_id is required with group_id")
	case r.Severity != Critical && r.Severity != Major && r.Severity != Minor && r.Severity != Info:
		return fmt.Errorf("severity must be critical, major, minor or info")
	case len(r.Webhooks) > MaxWebhooks:
		return fmt.Errorf("webhooks must have at most %d elements", MaxWebhooks)
	}
	for i, w := range r.Webhooks {
		if err := w.validate(); err != nil {
			return fmt.Errorf("element %d of webhooks: %w", i+1, err)
		}
	}
	return nil
}

// resolves reports whether Resolve is a number that is not on the breaching side of the threshold.
func (r Rule) resolves() bool {
	return !math.IsInf(*r.Resolve, 0) && r.Comparison.reaches(*r.Resolve, r.Threshold)
}

func (w Webhook) validate() error {
	u, err := url.Parse(w.URL)
	switch {
	case err != nil || u.Host == "" || u.Opaque != "" || len(w.URL) > 2048:
		return fmt.Errorf("url must be an absolute URL of at most 2048 bytes")
	case u.Scheme != "https" && u.Scheme != "http":
		return fmt.Errorf("url must be https")
	case u.User != nil:
		return fmt.Errorf("url must not carry credentials")
	case u.Fragment != "":
		return fmt.Errorf("url must not have a fragment")
	case len(w.Secret) < minSecret || len(w.Secret) > maxSecret:
		return fmt.Errorf("secret must have %d to %d bytes", minSecret, maxSecret)
	}
	return nil
}

func control(r rune) bool { return r < 0x20 || r == 0x7f }

func metricIDs() (ids []string) {
	for _, m := range sample.All() {
		ids = append(ids, m.ID)
	}
	return ids
}

func (r Rule) bad(v float64) bool { return r.Comparison.holds(v, r.Threshold) }

// good reports whether the value can resolve a firing alarm. Values between the two thresholds cannot, which prevents flapping.
func (r Rule) good(v float64) bool {
	return !r.bad(v) && (r.Resolve == nil || r.Comparison.reaches(v, *r.Resolve))
}

// Selects reports whether the rule applies to the queue or group.
func (r Rule) Selects(k sample.Key) bool {
	m, _, ok := sample.Find(r.Metric)
	return ok && m.Level == k.Level() && (r.Queue == "" || r.Queue == k.Queue) && (r.Group == "" || r.Group == k.Group)
}

// Missing names which part of an alarm's scope does not exist. It is empty if the alarm has something to watch.
type Missing string

const (
	MissingQueue Missing = "queue"
	MissingGroup Missing = "group"
)

// Follow binds the rule to a sample's queue and group by their IDs, or else by their names, which is safe because setting an alarm needs
// "manage" on the whole project. known is false if the sample cannot tell whether anything is missing.
func (r Rule) Follow(f sample.Frame) (_ Rule, _ Missing, known bool) {
	if r.Queue == "" {
		return r, "", true
	}
	if !f.At.After(r.Changed) { // the sample may be older than the queue
		return r, "", false
	}
	queue, ok := findRow(f, sample.Key{Queue: r.Queue}, func(row sample.Row) bool {
		return row.Group == "" && r.QueueName != "" && row.QueueName == r.QueueName
	})
	if !ok {
		return r, MissingQueue, !f.Partial[r.Queue]
	}
	r.Queue, r.QueueName = queue.Queue, queue.QueueName
	if r.Group == "" {
		return r, "", true
	}
	group, ok := findRow(f, sample.Key{Queue: r.Queue, Group: r.Group}, func(row sample.Row) bool {
		return row.Queue == r.Queue && r.GroupName != "" && row.GroupName == r.GroupName
	})
	if !ok {
		return r, MissingGroup, !f.Partial[r.Queue]
	}
	r.Group, r.GroupName = group.Group, group.GroupName
	return r, "", true
}

// findRow returns the row with the key, or else the first one that is named.
func findRow(f sample.Frame, key sample.Key, named func(sample.Row) bool) (sample.Row, bool) {
	i := slices.IndexFunc(f.Rows, func(row sample.Row) bool { return row.Key == key })
	if i < 0 {
		i = slices.IndexFunc(f.Rows, named)
	}
	if i < 0 {
		return sample.Row{}, false
	}
	return f.Rows[i], true
}
