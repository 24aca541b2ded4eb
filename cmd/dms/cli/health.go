package cli

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"dms/facade/api"
)

// groupHealth is the part of a group's health that the group listing lacks.
type groupHealth struct {
	State         string     `json:"state"`
	Reason        string     `json:"reason"`
	Since         *time.Time `json:"since"`
	Ready         *int64     `json:"ready_messages"`
	InFlight      *int64     `json:"in_flight_messages"`
	Delayed       *int64     `json:"delayed_messages"`
	ConsumedTotal *int64     `json:"consumed_total"`
	DeadQueue     bool       `json:"dead_letter_queue"`

	Health    string   `json:"health,omitempty"`
	Discarded *int64   `json:"recently_discarded"`
	Expired   *int64   `json:"recently_expired"`
	In        *float64 `json:"in_per_second"`
	Out       *float64 `json:"out_per_second"`

	HealthReason   string     `json:"health_reason,omitempty"`
	HealthSince    *time.Time `json:"health_since"`
	NeedsAttention bool       `json:"needs_attention"`
	SharedTopic    bool       `json:"shared_topic,omitempty"`
	MissingQueue   string     `json:"missing_queue,omitempty"`

	Failing *api.FailingMessages `json:"failing_messages,omitempty"`
}

// advice says which message or consumer holds a group up, or returns "".
func (h groupHealth) advice(queue, group string) string {
	switch f := api.Value(h.Failing); {
	case f.Sequence != 0:
		return fmt.Sprintf("message %d has failed %d times; to remove it: dms message skip %s %s %[1]d", f.Sequence, f.Attempts, queue, group)
	case h.HealthReason == "not_acknowledging" && api.Value(h.InFlight) > 0:
		return fmt.Sprintf("to see who holds its messages: dms group consumers %s %s", queue, group)
	}
	return ""
}

var (
	healthHeader  = []string{"HEALTH", "REASON", "SINCE"}
	backlogHeader = []string{"BACKLOG", "READY", "IN FLIGHT", "DELAYED", "DEAD LETTERS", "IN/S", "OUT/S"}
)

func (h groupHealth) healthCells() []string {
	var reasons []string
	if h.Discarded != nil && *h.Discarded > 0 {
		reasons = append(reasons, number(*h.Discarded)+" discarded")
	}
	if h.Expired != nil && *h.Expired > 0 {
		reasons = append(reasons, number(*h.Expired)+" expired")
	}
	if h.HealthReason != "" && h.HealthReason != "none" {
		reasons = append(reasons, h.HealthReason)
	}
	return []string{h.state(), cmp.Or(strings.Join(reasons, ", "), "-"), cmp.Or(moment(api.Value(h.HealthSince)), "-")}
}

func (h groupHealth) backlogCells(backlog, deadLetters int64) []string {
	cells := []string{number(backlog)}
	for _, n := range []*int64{h.Ready, h.InFlight, h.Delayed} {
		if cells = append(cells, "-"); n != nil {
			cells[len(cells)-1] = number(*n)
		}
	}
	return append(cells, number(deadLetters), rateCell(h.In), rateCell(h.Out))
}

func (h groupHealth) state() string { return cmp.Or(h.Health, "unknown") }

var worstFirst = []string{
	"discarding", "expiring", "unconfirmed", "held", "suspended", "paused", "failing", "stuck", "blocked", "expires_soon", "falling_behind", "dead_letters",
	"unknown", "-", "healthy",
}

// rank is lower for worse health. A value that only a later server knows comes first.
func (h groupHealth) rank() int { return slices.Index(worstFirst, h.state()) }

func rateCell(perSecond *float64) string {
	if perSecond == nil {
		return "-"
	}
	return strconv.FormatFloat(*perSecond, 'f', -1, 64)
}

// health returns a lookup by group ID, for one queue or, with "", all. A failure is only a warning, so that the counts are still shown
// while the statistics are unavailable. idle reports whether a listed queue is known to have no backlog and to need no attention.
func (s *session) health(queue string) (lookup func(group string) groupHealth, idle func(api.Queue) bool) {
	return s.healthReport(queue).index()
}

type healthReport struct {
	Queues []api.QueueStats
	Groups []struct {
		ID, Name  string
		Queue     string `json:"queue_id"`
		Available int64  `json:"available_messages"`
		Dead      int64  `json:"dead_letters"`
		groupHealth
	}
}

func (s *session) healthReport(queue string) (report healthReport) {
	if err := s.Call(s.cmd.Context(), http.MethodGet, "/health?queue_id="+queue, nil, &report); err != nil {
		s.cmd.PrintErrln("warning: group states are unavailable:", Plain(err.Error()))
	}
	return report
}

func (report healthReport) index() (lookup func(group string) groupHealth, idle func(api.Queue) bool) {
	byID := make(map[string]groupHealth, len(report.Groups))
	idleGroups, messages := make(map[string]int64), make(map[string]int64)
	for _, g := range report.Groups {
		if byID[g.ID] = g.groupHealth; !g.SharedTopic && !g.NeedsAttention && g.Available+g.Dead+api.Value(g.Delayed) == 0 {
			idleGroups[g.Queue]++
		}
	}
	for _, q := range report.Queues {
		messages[string(q.ID)] = q.Messages
	}
	lookup = func(group string) groupHealth {
		return cmp.Or(byID[group], groupHealth{State: "unknown", Reason: "no_recent_sample"})
	}
	return lookup, func(q api.Queue) bool { // the report can be older than the listing
		return idleGroups[q.ID] == int64(q.Groups) && messages[q.ID] == int64(q.Messages) && (q.Groups > 0 || q.Messages == 0)
	}
}

// deadLetters includes the backlog of a dead-letter queue.
func (h groupHealth) deadLetters(g api.Group) int64 {
	if h.DeadQueue {
		return api.Value(g.DeadAvailable) + g.Available
	}
	return api.Value(g.DeadAvailable)
}

// consumed returns the largest of three lower bounds. The listing omits messages that the queue has deleted, the outcomes
// restart at a seek, and the total is as old as the latest sample.
func (h groupHealth) consumed(g api.Group) int64 {
	a := accountOf(g)
	settled := api.Value(a.Acknowledged) + api.Value(a.DeadLettered) + api.Value(a.Discarded)
	if len(g.Tags) == 0 { // the other two counts omit messages with other tags
		settled += api.Value(a.Filtered)
	}
	return max(g.Consumed, settled, api.Value(h.ConsumedTotal))
}
