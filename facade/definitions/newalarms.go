package definitions

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"dms/monitor/alarm"
	"dms/tenancy"
	"dms/tenancy/base/errcode"
)

// alarmTurn is the key of the turn in which a node creates a project's alarms.
type alarmTurn tenancy.ProjectID

// createAlarm creates a rule of which the file adds a number of copies, usually one. Alarm names need not be unique, so the store
// cannot reject the rule if a simultaneous run has created it. Runs on one node take turns. Runs on different nodes delete surplus
// copies afterwards: the last writer sees all of them, and every node keeps the oldest.
func (p *plan) createAlarm(ctx context.Context, rule alarm.Rule, copies int) error {
	end, err := p.Turns.take(ctx, alarmTurn(p.ID))
	if err != nil {
		return err
	}
	defer end()
	found, err := p.newCopies(ctx, rule)
	if err != nil || len(found) >= copies {
		return err
	}
	_, failure := p.Alarms.CreateAlarm(ctx, p.ID, rule)
	if found, err = p.newCopies(ctx, rule); err != nil || len(found) < copies {
		return errors.Join(failure, err)
	}
	for _, surplus := range found[copies:] {
		if err := p.Alarms.DeleteAlarm(ctx, p.ID, surplus.ID); err != nil && !errors.Is(err, &errcode.Error{Code: errcode.AlarmNotFound}) {
			return err
		}
	}
	return nil
}

// newCopies returns the copies of a rule that were created after the plan's snapshot, oldest first.
func (p *plan) newCopies(ctx context.Context, rule alarm.Rule) ([]alarm.Rule, error) {
	all, _, err := p.Alarms.Alarms(ctx, p.ID)
	return slices.DeleteFunc(all, func(r alarm.Rule) bool {
		return r.Name != rule.Name || r.Queue != rule.Queue || r.Group != rule.Group || settingsOf(r) != settingsOf(rule) ||
			slices.ContainsFunc(p.alarms, func(old alarm.Rule) bool { return old.ID == r.ID })
	}), err
}

// settingsOf returns a text that is equal for rules with equal settings, apart from their scopes and secrets.
func settingsOf(r alarm.Rule) string {
	text := fmt.Sprintf("%q %q %q %q %v %v %v %v %q %v", r.Name, r.Description, r.Metric, r.Comparison, r.Threshold, r.For,
		valueOr(r.Resolve, r.Threshold), r.ResolveFor, r.Severity, r.Disabled)
	for _, w := range r.Webhooks {
		text += fmt.Sprintf(" %q", w.URL)
	}
	return text
}
