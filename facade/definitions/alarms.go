package definitions

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"dms/facade/api"
	"dms/mapping/domain"
	"dms/monitor/alarm"
	"dms/tenancy"
	"dms/tenancy/base/errcode"
)

// placeholder stands in during validation for stored secrets, and for IDs that do not exist yet.
const placeholder = "assigned when applied"

func compareAlarms(a, b Alarm) int {
	return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Queue, b.Queue), cmp.Compare(a.Group, b.Group),
		cmp.Compare(a.Metric, b.Metric), cmp.Compare(api.ValueOr(a.Threshold, 0), api.ValueOr(b.Threshold, 0)))
}

// followNames binds a rule to its recreated queue or group. The monitor stores that only with its next sample.
func (s state) followNames(r *alarm.Rule) {
	q := s.queues[r.QueueName]
	if q == nil || r.Queue == "" {
		return
	}
	if r.Queue = q.Ref.Queue; r.Group != "" && q.group(r.GroupName) != nil {
		r.Group = q.group(r.GroupName).Ref.Group
	}
}

func (p *plan) planAlarms(ctx context.Context, all []Alarm) error {
	quota := cmp.Or(p.Limits.Alarms, p.Alarms.MaxAlarms())
	limit, total := max(len(p.alarms), quota), len(all)
	if total <= limit {
		total = len(p.alarms)
		for i, old := range p.matchAlarms(all) {
			it := p.newItem("alarm", all[i].Name, all[i].position)
			if old.ID == "" {
				it.Action = Create
				total++
			}
			if err := it.putAlarm(ctx, all[i], old); err != nil {
				return err
			}
		}
	}
	if total > limit {
		p.add(0, "the project's alarm limit is %d, but the file needs %d: ask the operator to raise it", quota, total)
	}
	return nil
}

// matchAlarms returns the stored rule for each definition, or the zero value. Names need not be unique, so the most similar
// pairs are matched first. An alarm on another existing queue or group is a different alarm.
func (p *plan) matchAlarms(all []Alarm) []alarm.Rule {
	type pair struct{ definition, rule, distance int }
	var pairs []pair
	for j, r := range p.alarms {
		foreign := 0 // the file's own rules match first, and those of another file only if it adopts them
		if p.owner != "" && r.Owner != p.owner {
			if foreign = math.MaxInt16; r.Owner != "" && r.Owner != p.adopt {
				continue
			}
		}
		queue, group := p.scopeOf(r)
		for i, d := range all {
			if d.Name != r.Name || d.Queue != "" && queue != "" && d.Queue != queue || d.Group != "" && group != "" && d.Group != group {
				continue
			}
			var trial item
			trial.mergeRule(d, r)
			changes(&trial, "queue", queue, d.Queue)
			changes(&trial, "group", group, d.Group)
			_, added, dropped := matchWebhooks(d.Webhooks, r.Webhooks)
			pairs = append(pairs, pair{i, j, foreign + len(trial.Details) + len(added) + len(dropped)})
		}
	}
	slices.SortStableFunc(pairs, func(a, b pair) int { return cmp.Compare(a.distance, b.distance) })
	matches, taken := make([]alarm.Rule, len(all)), make(map[int]bool)
	for _, m := range pairs {
		if matches[m.definition].ID == "" && !taken[m.rule] {
			matches[m.definition], taken[m.rule] = p.alarms[m.rule], true
		}
	}
	return matches
}

// set assigns a field, and notes the change.
func set[T comparable](it *item, name string, field *T, value T) {
	changes(it, name, *field, value)
	*field = value
}

// mergeRule returns a rule with the settings of a definition, apart from its scope and webhooks.
func (it *item) mergeRule(d Alarm, r alarm.Rule) alarm.Rule {
	duration := func(seconds *float64, old time.Duration) time.Duration {
		bounded := min(max(api.ValueOr(seconds, old.Seconds()), -1), alarm.MaxFor.Seconds()+1) // still invalid, but cannot overflow
		return time.Duration(math.Round(bounded*1000)) * time.Millisecond
	}
	r.Name = d.Name
	set(it, "description", &r.Description, api.ValueOr(d.Description, r.Description))
	set(it, "metric", &r.Metric, cmp.Or(d.Metric, r.Metric))
	set(it, "comparison", &r.Comparison, cmp.Or(d.Comparison, r.Comparison))
	set(it, "threshold", &r.Threshold, api.ValueOr(d.Threshold, r.Threshold))
	set(it, "for_seconds", &r.For, duration(d.ForSeconds, r.For))
	set(it, "resolve_for_seconds", &r.ResolveFor, duration(d.ResolveForSeconds, r.ResolveFor))
	set(it, "severity", &r.Severity, cmp.Or(d.Severity, r.Severity, alarm.Major))
	if changes(it, "enabled", !r.Disabled, api.ValueOr(d.Enabled, !r.Disabled)) {
		r.Disabled = !r.Disabled
	}
	if d.ResolveThreshold != nil {
		changes(it, "resolve_threshold", api.ValueOr(r.Resolve, r.Threshold), *d.ResolveThreshold)
		r.Resolve = d.ResolveThreshold
	}
	return r
}

func (it *item) putAlarm(ctx context.Context, d Alarm, old alarm.Rule) (err error) {
	p, base := it.plan, old
	if it.Action == Create {
		base.Owner = p.owner
		p.watch(d.Name, d.Queue, d.Group)
	} else {
		it.claim("the alarm", &base.Owner)
		p.namedAlarms[old.ID], base = true, it.resetRule(d, base)
	}
	rule := it.mergeRule(d, base)
	if it.Action == Create && d.Threshold == nil {
		it.reject("threshold is missing")
	}
	if rule.Webhooks, err = it.mergeWebhooks(ctx, d.Webhooks, base); err != nil {
		return err
	}
	scope := it.alarmScope(d, base)
	trial := rule
	trial.Queue, trial.Group = scope()
	trial.Webhooks = slices.Clone(rule.Webhooks)
	for i, w := range trial.Webhooks {
		trial.Webhooks[i].Secret = cmp.Or(w.Secret, placeholder)
	}
	if trial.Queue != old.Queue || trial.Group != old.Group {
		queue, group := p.scopeOf(old)
		was, next := strings.TrimSuffix(queue+"/"+group, "/"), strings.TrimSuffix(d.Queue+"/"+d.Group, "/")
		if it.Action == Create || !changes(it, "watch", was, next) {
			it.note("watch %s", next)
		}
	}
	if it.Action != Create && len(it.Details) == 0 {
		return nil
	}
	if err := p.Alarms.CheckAlarm(trial); err != nil {
		it.reject("%s", strings.ReplaceAll(reason(err), "group_id", "group"))
	}
	identity := d.Queue + "/" + d.Group + "/" + settingsOf(rule)
	if old.ID == "" {
		p.newAlarms[identity]++
	}
	it.do(putAlarms, func(ctx context.Context) error {
		if rule.Queue, rule.Group = scope(); old.ID == "" {
			return p.createAlarm(ctx, rule, p.newAlarms[identity])
		}
		_, err := p.Alarms.ReplaceAlarm(ctx, p.ID, old.ID, rule)
		return err
	})
	return nil
}

// alarmScope resolves the names in a definition. The returned function gives their current IDs.
func (it *item) alarmScope(d Alarm, old alarm.Rule) func() (domain.QueueID, domain.GroupID) {
	q := it.plan.queues[d.Queue]
	const missing = "%s is neither in the file nor in the project"
	switch {
	case d.Queue == "" && d.Group != "":
		it.reject("queue is required with group")
	case d.Queue == "":
	case q == nil:
		it.reject(missing, fmt.Sprintf("queue %q", d.Queue))
	case d.Group != "" && q.group(d.Group) == nil:
		it.reject(missing, fmt.Sprintf("group %q of queue %q", d.Group, d.Queue))
	case d.Group != "":
		return func() (domain.QueueID, domain.GroupID) {
			return cmp.Or(q.Ref.Queue, placeholder), cmp.Or(q.group(d.Group).Ref.Group, placeholder)
		}
	case old.Queue == "" || old.Queue != q.Ref.Queue:
		return func() (domain.QueueID, domain.GroupID) { return cmp.Or(q.Ref.Queue, placeholder), "" }
	}
	return func() (domain.QueueID, domain.GroupID) { return old.Queue, old.Group }
}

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
		return r.Name != rule.Name || r.Owner != rule.Owner || r.Queue != rule.Queue || r.Group != rule.Group || settingsOf(r) != settingsOf(rule) ||
			slices.ContainsFunc(p.alarms, func(old alarm.Rule) bool { return old.ID == r.ID })
	}), err
}

// settingsOf returns a text that is equal for rules with equal settings, apart from their scopes and secrets.
func settingsOf(r alarm.Rule) string {
	text := fmt.Sprintf("%q %q %q %q %v %v %v %v %q %v", r.Name, r.Description, r.Metric, r.Comparison, r.Threshold, r.For,
		api.ValueOr(r.Resolve, r.Threshold), r.ResolveFor, r.Severity, r.Disabled)
	for _, w := range r.Webhooks {
		text += fmt.Sprintf(" %q", w.URL)
	}
	return text
}

// matchWebhooks pairs webhooks by URL, and returns indexes. For each given webhook, kept has the stored one or -1. added lists the
// given webhooks without a match, and dropped the stored ones. A nil list is an omitted field, which drops nothing.
func matchWebhooks(given []Webhook, stored []alarm.Webhook) (kept, added, dropped []int) {
	if given == nil || len(given) > alarm.MaxWebhooks {
		return nil, nil, nil
	}
	for i := range stored {
		dropped = append(dropped, i)
	}
	for n, d := range given {
		if at := slices.IndexFunc(dropped, func(i int) bool { return stored[i].URL == d.URL }); at >= 0 {
			kept = append(kept, dropped[at])
			dropped = slices.Delete(dropped, at, at+1)
		} else {
			kept, added = append(kept, -1), append(added, n)
		}
	}
	return kept, added, dropped
}

// mergeWebhooks makes the file's list the alarm's list, in the stored order. A stored secret belongs to its URL, so a new URL needs
// a secret in the file. Errors number the webhooks, because their URLs may be secret.
func (it *item) mergeWebhooks(ctx context.Context, given []Webhook, old alarm.Rule) ([]alarm.Webhook, error) {
	if len(given) > alarm.MaxWebhooks {
		it.reject("webhooks must have at most %d elements", alarm.MaxWebhooks)
		return nil, nil
	}
	all := slices.Clone(old.Webhooks)
	kept, _, dropped := matchWebhooks(given, old.Webhooks)
	var skipped []int
	for n, i := range kept {
		w, field := alarm.Webhook{URL: given[n].URL, Secret: given[n].Secret}, fmt.Sprintf("webhook %d", n+1)
		switch {
		case w.Secret == "":
			if i < 0 {
				skipped = append(skipped, n+1)
			}
			continue
		case i >= 0:
			same, err := it.plan.hasWebhook(ctx, old.ID, w)
			if err != nil {
				return nil, err
			}
			if same {
				continue
			}
			all[i] = w
			it.note("replace the secret of %s", field)
		case len(dropped) > 0:
			was := all[dropped[0]].URL
			all[dropped[0]], dropped = w, dropped[1:]
			it.note("%s: url: %q -> %q", field, visibleURL(was, ""), visibleURL(w.URL, was))
		default:
			all = append(all, w)
			it.note("add %s: %s", field, visibleURL(w.URL, ""))
		}
		it.check(field, domain.CheckNewSecret("secret", string(w.Secret)))
	}
	for _, n := range skipped {
		if len(dropped) > 0 { // skipping it would either keep calling the old URL, or silence the alarm
			it.reject("webhook %d has a new URL, and a stored secret is used only for its own URL: %s", n, setSecret)
		} else {
			it.warn("webhook %d is not added: %s", n, setSecret)
		}
	}
	for removed, i := range dropped {
		it.note("remove webhook %s", visibleURL(old.Webhooks[i].URL, ""))
		all = slices.Delete(all, i-removed, i-removed+1)
	}
	return all, nil
}
