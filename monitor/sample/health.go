package sample

import (
	"cmp"
	"time"

	"dms/mapping/domain"
)

// expiryWarning is the share of the retention after which a backlog is about to expire.
const expiryWarning = 0.8

// Health is the one verdict on a consumer group, which the API, alarms and every client report.
type Health struct {
	Value, Reason string
	Since         time.Time // zero if unknown
}

// NeedsAttention reports whether the group is known to have a problem.
func (h Health) NeedsAttention() bool { return h.Value != "healthy" && h.Value != "unknown" }

// Assess returns a group's health at a time, from its current metrics and its latest row, which is empty if there is no recent
// sample. Recent losses take precedence, and keep the reason of the problem that may explain them.
func Assess(at time.Time, q domain.QueueStats, g domain.GroupStats, latest Row) Health {
	h := deliveryHealth(g)
	if h.Value == "" {
		h = backlogHealth(at, g.Source(q), g, latest)
	}
	switch loss, known := recentLoss(latest, g); {
	case loss != "" && h.NeedsAttention():
		h.Value = loss
	case loss != "":
		h = Health{Value: loss, Reason: "none"}
	case !known && !h.NeedsAttention():
		h = Health{Value: "unknown", Reason: "no_recent_sample"}
	}
	return h
}

// deliveryHealth returns the problem that blocks delivery, or zero. Such problems are certain, and need no sample or threshold.
func deliveryHealth(g domain.GroupStats) Health {
	switch {
	case g.Unconfirmed:
		return Health{Value: "unconfirmed", Reason: "not_confirmed"}
	case g.Held:
		return Health{Value: "held", Reason: "project_held"}
	case g.Suspended:
		return Health{Value: "suspended", Reason: "grant_missing"}
	case g.Paused:
		if g.Available > 0 {
			return Health{Value: "paused", Reason: "paused", Since: g.PausedAt}
		}
	case g.NeedsSecret:
		return Health{Value: "failing", Reason: "needs_secret"}
	case !g.FailingSince.IsZero():
		return Health{Value: "failing", Reason: "target_failing", Since: g.FailingSince}
	}
	return Health{}
}

// backlogHealth follows the group's state.
func backlogHealth(at time.Time, q domain.QueueStats, g domain.GroupStats, latest Row) Health {
	s, paused := StatusOf(latest, g), g.Paused
	if stalled := s.State == "stuck" || s.State == "blocked" || s.State == "falling_behind"; stalled && g.Available == 0 {
		if s = conditions[healthy]; g.DeadWaiting > 0 { // the sample is older than the last settlement
			s = conditions[hasDeadLetters]
		}
	}
	h := Health{s.State, s.Reason, s.Since}
	expiresSoon := g.Oldest.Add(time.Duration(expiryWarning * float64(q.Retention)))
	switch {
	case s.Reason == "target_failing":
		h.Value = "failing"
	case s.State == "stuck", s.State == "blocked":
	case !g.DeadQueue && !g.Oldest.IsZero() && q.Retention > 0 && at.After(expiresSoon):
		h = Health{Value: "expires_soon", Reason: "near_retention"}
	case s.State == "healthy" && paused:
		h.Reason, h.Since = "paused", g.PausedAt
	case s.State == "healthy" && g.Throttled != "":
		h.Reason = "throttled"
	}
	return h
}

// recentLoss returns "discarding" or "expiring" after a loss within LossWindow. Otherwise known reports whether one would be noticed.
func recentLoss(latest Row, g domain.GroupStats) (health string, known bool) {
	known = g.Outcomes.Known
	for _, l := range []struct {
		health        string
		recent, total int
		now           int64
	}{
		{"discarding", RecentlyDiscarded, OutcomeDiscarded, g.Outcomes.Discarded},
		{"expiring", RecentlyExpired, OutcomeExpired, g.Outcomes.Expired},
	} {
		recent, _ := latest.Value(l.recent)
		total, ok := latest.Value(l.total)
		if recent > 0 || ok && l.now > total {
			health = cmp.Or(health, l.health)
		}
		known = known && (ok || l.now == 0)
	}
	return health, known
}
