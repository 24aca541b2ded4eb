package watch

import (
	"context"
	"crypto/subtle"

	"dms/monitor/alarm"
	"dms/tenancy"
)

// CheckAlarm validates a rule as CreateAlarm does, without storing it.
func (r *Rules) CheckAlarm(rule alarm.Rule) error { return r.check(rule) }

// MaxAlarms returns how many alarms a project may have.
func (r *Rules) MaxAlarms() int { return r.most }

// HasWebhook reports whether an alarm has a webhook with this URL and secret. An unreadable secret equals no other.
func (r *Rules) HasWebhook(ctx context.Context, project tenancy.ProjectID, id alarm.ID, want alarm.Webhook) (bool, error) {
	rule, _, err := r.get(ctx, project, id)
	if err != nil {
		return false, err
	}
	return r.hasWebhook(project, rule, want), nil
}

func (r *Rules) hasWebhook(project tenancy.ProjectID, rule alarm.Rule, want alarm.Webhook) bool {
	for _, w := range rule.Webhooks {
		secret, err := r.sealer.open(project, rule.ID, w.Secret)
		if err == nil && w.URL == want.URL && subtle.ConstantTimeCompare(secret, []byte(want.Secret)) == 1 {
			return true
		}
	}
	return false
}
