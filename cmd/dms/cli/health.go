package cli

import (
	"cmp"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	"dms/facade/api"
	"dms/monitor/overview"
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

	Failing   *api.FailingMessages `json:"failing_messages,omitempty"`
	HeldSince time.Time            `json:"held_since,omitzero"`
	Holder    *api.Consumer        `json:"holder,omitempty"`
}

// advice says which consumer or message holds a group up, and what helps.
func (h groupHealth) advice(queue, group string) (lines []string) {
	if c := h.Holder; c != nil {
		lines = append(lines, fmt.Sprintf("%s has held %s since %s; if it hangs, restart it; the visibility timeout ends at %s",
			consumerName(*c), Counted(c.InFlight, "message"), moment(c.LeasedSince), moment(c.LeasedUntil)))
	} else if !h.HeldSince.IsZero() {
		lines = append(lines, "a consumer has held a message since "+moment(h.HeldSince))
	}
	if h.HealthReason == "not_acknowledging" && api.Value(h.InFlight) > 0 {
		lines = append(lines, fmt.Sprintf("to see all consumers and what they hold: dms group consumers %s %s", queue, group))
	}
	if f := api.Value(h.Failing); f.Sequence != 0 {
		lines = append(lines, fmt.Sprintf("message %d has failed %d times; to remove it: dms message skip %s %s %[1]d", f.Sequence, f.Attempts, queue, group))
	}
	return lines
}

// consumerName has the address and the program only if the caller may see them.
func consumerName(c api.Consumer) string {
	name := "consumer " + cmp.Or(c.Actor.Subject, c.Actor.KeyID)
	if c.Address != "" {
		name += " at " + c.Address
	}
	if c.UserAgent != "" {
		name += " (" + c.UserAgent + ")"
	}
	return name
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

// rank is higher for worse health.
func (h groupHealth) rank() int { return overview.Rank(h.state()) }

func rateCell(perSecond *float64) string {
	if perSecond == nil {
		return "-"
	}
	return strconv.FormatFloat(*perSecond, 'f', -1, 64)
}

// health returns a lookup by group ID for one queue. A failure is only a warning, so that the counts are still shown while the
// statistics are unavailable.
func (s *session) health(queue string) (lookup func(group string) groupHealth) {
	report, err := s.healthReport(queue)
	s.warnOfNoHealth(err)
	return report.index()
}

type healthReport struct {
	Complete bool
	Queues   []api.QueueStats
	Groups   []reportedGroup
}

type reportedGroup struct {
	ID, Name            string
	Queue               string `json:"queue_id"`
	Available           int64  `json:"available_messages"`
	Dead                int64  `json:"dead_letters"`
	HasDeliverySettings *bool  `json:"has_delivery_settings"` // nil from an earlier server
	groupHealth
}

// healthReport returns the report on one queue or, with "", on all.
func (s *session) healthReport(queue string) (report healthReport, err error) {
	err = s.Call(s.cmd.Context(), http.MethodGet, "/health?queue_id="+queue, nil, &report)
	return report, err
}

func (s *session) warnOfNoHealth(err error) {
	if err != nil {
		s.cmd.PrintErrln("warning: group states are unavailable:", Plain(err.Error()))
	}
}

func (report healthReport) index() (lookup func(group string) groupHealth) {
	byID := make(map[string]groupHealth, len(report.Groups))
	for _, g := range report.Groups {
		byID[g.ID] = g.groupHealth
	}
	return func(group string) groupHealth {
		return cmp.Or(byID[group], groupHealth{State: "unknown", Reason: "no_recent_sample"})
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
