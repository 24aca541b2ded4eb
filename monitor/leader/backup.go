package leader

import (
	"context"
	"crypto/subtle"
	"errors"
	"fmt"

	"dms/monitor/alarm"
	"dms/tenancy"
	"dms/tenancy/storage/kv"
)

// RuleRecords returns the records of a project's alarms as they are stored: with sealed secrets.
func (r *Rules) RuleRecords(ctx context.Context, project tenancy.ProjectID) ([][]byte, error) {
	all, err := r.records.List(ctx, ruleKey(project, "*"), 0)
	if err != nil {
		return nil, unavailable(err)
	}
	var values [][]byte
	for _, record := range all {
		if rule, err := decodeRule(record); err != nil || !rule.Deleted {
			values = append(values, record.Value)
		}
	}
	return values, nil
}

// CheckRecord returns the reason why RestoreRule would skip a record, or why this cluster would not call one of its webhooks.
func (r *Rules) CheckRecord(project tenancy.ProjectID, value []byte) error {
	rule, err := r.openRecord(project, value)
	if err != nil {
		return err
	}
	for i, w := range rule.Webhooks {
		if err := r.sender.Check(w.URL); err != nil {
			return fmt.Errorf("the URL of webhook %d is not allowed in this cluster: %w", i+1, err)
		}
	}
	return nil
}

// openRecord decodes an alarm, and fails unless all its secrets can be decrypted.
func (r *Rules) openRecord(project tenancy.ProjectID, value []byte) (storedRule, error) {
	rule, err := decodeRule(kv.Record{Value: value})
	if err == nil && rule.Deleted {
		err = errors.New("the alarm was deleted")
	}
	for _, w := range rule.Webhooks {
		if err == nil {
			_, err = r.sealer.open(project, rule.ID, w.Secret)
		}
	}
	return rule, err
}

// RestoreRule stores an alarm's record. It returns false if that is unreadable, or has secrets sealed with another cluster's keys.
func (r *Rules) RestoreRule(ctx context.Context, project tenancy.ProjectID, value []byte) (bool, error) {
	rule, err := r.openRecord(project, value)
	if err != nil {
		return false, nil
	}
	for {
		now, err := r.records.Get(ctx, ruleKey(project, rule.ID))
		if err == nil {
			_, err = r.records.Put(ctx, ruleKey(project, rule.ID), value, now.Revision)
		}
		if !errors.Is(err, kv.ErrConflict) || ctx.Err() != nil {
			return err == nil, unavailable(err)
		}
	}
}

// MaxAlarms returns how many alarms a project without its own quota may have.
func (r *Rules) MaxAlarms() int { return r.limit }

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
