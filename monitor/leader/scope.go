package leader

import (
	"context"
	"errors"

	"dms/mapping/domain"
	"dms/monitor/alarm"
	"dms/monitor/sample"
	"dms/tenancy"
	"dms/tenancy/base/errcode"
)

// An alarm on one queue or group stores their names, so that it can follow them when they are recreated or restored.

// Groups reads a queue and its consumer groups.
type Groups interface {
	Groups(context.Context, domain.QueueRef, domain.GroupView) (domain.Queue, []domain.Group, error)
}

// nameScope sets the names in a rule that replaces old. If they cannot be read now, the watcher adds them from a later sample.
func (r *Rules) nameScope(ctx context.Context, project tenancy.ProjectID, rule *alarm.Rule, old alarm.Rule) {
	rule.QueueName, rule.GroupName = "", ""
	if rule.Queue == old.Queue {
		rule.QueueName = old.QueueName
	}
	if rule.Group == old.Group {
		rule.GroupName = old.GroupName
	}
	if rule.Queue == "" || r.groups == nil {
		return
	}
	queue, groups, err := r.groups.Groups(ctx, domain.QueueRef{Project: project, Queue: rule.Queue}, domain.GroupView{})
	if err != nil {
		return
	}
	rule.QueueName = queue.Name
	for _, g := range groups {
		if g.Ref.Group == rule.Group {
			rule.GroupName = g.Name
		}
	}
}

var errRuleChanged = errors.New("the rule was changed meanwhile")

// follow binds an alarm to the queue and group that it means in a sample, and returns which of them is missing.
func (r *watcher) follow(ctx context.Context, a *watchedAlarm, f sample.Frame) (alarm.Missing, error) {
	was := a.rule
	next, missing, known := was.Follow(f)
	if !known {
		return a.state.Missing, nil
	}
	if next.Queue == was.Queue && next.Group == was.Group && next.QueueName == was.QueueName && next.GroupName == was.GroupName {
		return missing, nil
	}
	_, err := r.w.rules.edit(ctx, a.project, was.ID, func(stored *alarm.Rule) error {
		if !stored.Changed.Equal(was.Changed) {
			return errRuleChanged
		}
		stored.Queue, stored.Group, stored.QueueName, stored.GroupName = next.Queue, next.Group, next.QueueName, next.GroupName
		return nil
	})
	switch {
	case err == nil:
		a.rule = next
		return missing, nil
	case errors.Is(err, errRuleChanged), errors.Is(err, &errcode.Error{Code: errcode.AlarmNotFound}):
		err = nil // the next sample uses the current rule
	}
	return a.state.Missing, err
}
