package leader

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"dms/mapping/domain"
	"dms/monitor/alarm"
	"dms/monitor/webhook"
	"dms/tenancy"
	"dms/tenancy/audit"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/stored"
	"dms/tenancy/storage/jsclient"
	"dms/tenancy/storage/kv"
)

func ruleKey(project tenancy.ProjectID, id alarm.ID) string {
	return "rule." + string(project) + "." + string(id)
}

func stateKey(project tenancy.ProjectID, id alarm.ID) string {
	return "state." + string(project) + "." + string(id)
}

func journalKey(project tenancy.ProjectID, id alarm.ID) string {
	return string(project) + "." + string(id)
}

func splitKey(key string) (project tenancy.ProjectID, id alarm.ID, ok bool) {
	parts := strings.Split(key, ".")
	if len(parts) != 3 {
		return "", "", false
	}
	id, ok = alarm.ParseID(parts[2])
	return tenancy.ProjectID(parts[1]), id, ok
}

// storedRule is the stored record of a rule. The record of a deleted rule stays until the watcher has seen it.
type storedRule struct {
	alarm.Rule
	Deleted bool `json:"deleted,omitempty"`

	stored.UnknownFields
}

type plainRule storedRule

func (r *storedRule) UnmarshalJSON(b []byte) error { return stored.Read(b, (*plainRule)(r)) }
func (r storedRule) MarshalJSON() ([]byte, error)  { return stored.Write(plainRule(r)) }

func decodeRule(r kv.Record) (storedRule, error)   { return decodeRecord(r, storedRule{Deleted: true}) }
func decodeState(r kv.Record) (alarm.State, error) { return decodeRecord(r, alarm.State{}) }

// decodeRecord returns deleted for a record without a value.
func decodeRecord[T any](r kv.Record, deleted T) (s T, err error) {
	if len(r.Value) == 0 {
		return deleted, nil
	}
	if err := json.Unmarshal(r.Value, &s); err != nil {
		return s, fmt.Errorf("%s: %w: %w", r.Key, stored.ErrUnreadable, err)
	}
	return s, nil
}

// Rules reads and changes the alarms of projects, on any node. It is safe for concurrent use.
type Rules struct {
	records Records
	journal Journal
	sealer  sealer
	sender  *webhook.Sender
	groups  Groups // may be nil
	limit   int    // of a project without a quota
	quota   func(tenancy.ProjectID) int
	now     func() time.Time
}

// Alarms returns the project's rules without their secrets, oldest first, and their states. It leaves out alarms that cannot be read.
func (r *Rules) Alarms(ctx context.Context, project tenancy.ProjectID) ([]alarm.Rule, []alarm.State, error) {
	records, err := r.records.List(ctx, ruleKey(project, "*"), 0)
	if err != nil {
		return nil, nil, unavailable(err)
	}
	var rules []alarm.Rule
	for _, record := range records {
		if stored, err := decodeRule(record); err == nil && !stored.Deleted {
			rules = append(rules, withoutSecrets(stored.Rule))
		}
	}
	slices.SortFunc(rules, func(a, b alarm.Rule) int {
		return cmp.Or(a.Created.Compare(b.Created), cmp.Compare(a.ID, b.ID))
	})
	records, err = r.records.List(ctx, stateKey(project, "*"), 0)
	if err != nil {
		return nil, nil, unavailable(err)
	}
	byID := make(map[alarm.ID]alarm.State)
	for _, record := range records {
		if _, id, ok := splitKey(record.Key); ok {
			if byID[id], err = decodeState(record); err != nil {
				rules = slices.DeleteFunc(rules, func(r alarm.Rule) bool { return r.ID == id })
			}
		}
	}
	states := make([]alarm.State, len(rules))
	for i, rule := range rules {
		states[i] = byID[rule.ID]
	}
	return rules, states, nil
}

func (r *Rules) Alarm(ctx context.Context, project tenancy.ProjectID, id alarm.ID) (alarm.Rule, alarm.State, error) {
	rule, _, err := r.get(ctx, project, id)
	if err != nil {
		return alarm.Rule{}, alarm.State{}, err
	}
	record, err := r.records.Get(ctx, stateKey(project, id))
	if err != nil {
		return alarm.Rule{}, alarm.State{}, unavailable(err)
	}
	state, err := decodeState(record)
	return withoutSecrets(rule), state, unavailable(err)
}

// CreateAlarm stores a rule, under a random ID if it has none. If a rule with its ID exists, that is returned unchanged.
func (r *Rules) CreateAlarm(ctx context.Context, project tenancy.ProjectID, rule alarm.Rule) (alarm.Rule, error) {
	var former kv.Record
	if rule.ID != "" {
		existing, record, err := r.get(ctx, project, rule.ID)
		if !errors.Is(err, &errcode.Error{Code: errcode.AlarmNotFound}) {
			return withoutSecrets(existing), err
		}
		former = record
	}
	rule.ID = cmp.Or(rule.ID, alarm.NewID())
	rule.Created = r.now().UTC().Truncate(time.Millisecond)
	rule.Changed = rule.Created
	if err := cmp.Or(r.CheckAlarm(rule), r.checkNewSecrets(project, rule, alarm.Rule{})); err != nil {
		return alarm.Rule{}, err
	}
	if err := r.admit(ctx, project); err != nil {
		return alarm.Rule{}, err
	}
	r.nameScope(ctx, project, &rule, alarm.Rule{})
	r.sealSecrets(project, &rule)
	if err := r.write(ctx, project, rule, former); err != nil {
		return withoutSecrets(rule), unavailable(err)
	}
	return withoutSecrets(rule), r.undoIfOverLimit(ctx, project, rule.ID)
}

// ReplaceAlarm changes a rule. A webhook without a secret keeps the secret that its URL had.
func (r *Rules) ReplaceAlarm(ctx context.Context, project tenancy.ProjectID, id alarm.ID, rule alarm.Rule) (alarm.Rule, error) {
	return r.edit(ctx, project, id, func(old *alarm.Rule) error {
		next := rule
		next.ID, next.Created, next.MutedUntil = id, old.Created, old.MutedUntil
		next.Owner = cmp.Or(rule.Owner, old.Owner)
		next.Webhooks = slices.Clone(rule.Webhooks)
		for i, w := range next.Webhooks {
			at := slices.IndexFunc(old.Webhooks, func(o alarm.Webhook) bool { return o.URL == w.URL })
			if at < 0 {
				continue
			}
			next.Webhooks[i].UnknownFields = old.Webhooks[at].UnknownFields
			if w.Secret == "" {
				secret, err := r.sealer.open(project, id, old.Webhooks[at].Secret)
				if err != nil {
					return err
				}
				next.Webhooks[i].Secret = alarm.Secret(secret)
			}
		}
		if err := cmp.Or(r.CheckAlarm(next), r.checkNewSecrets(project, next, *old)); err != nil {
			return err
		}
		next.Changed = r.now().UTC().Truncate(time.Millisecond)
		r.nameScope(ctx, project, &next, *old)
		r.sealSecrets(project, &next)
		*old = next
		return nil
	})
}

// MuteAlarm stops the notifications of the alarm until the time. A time in the past starts them again.
func (r *Rules) MuteAlarm(ctx context.Context, project tenancy.ProjectID, id alarm.ID, until time.Time) (alarm.Rule, error) {
	return r.edit(ctx, project, id, func(rule *alarm.Rule) error {
		rule.MutedUntil = until.UTC()
		return nil
	})
}

// DeleteAlarm deletes a rule. It sends no notification if the alarm fires.
func (r *Rules) DeleteAlarm(ctx context.Context, project tenancy.ProjectID, id alarm.ID) error {
	for {
		_, record, err := r.get(ctx, project, id)
		if err != nil && !errors.Is(err, stored.ErrUnreadable) { // such a rule can be deleted
			return err
		}
		_, err = r.records.Put(ctx, record.Key, jsclient.JSON(storedRule{Deleted: true}), record.Revision)
		if errors.Is(err, kv.ErrConflict) && ctx.Err() == nil {
			continue
		}
		return unavailable(err)
	}
}

// DeleteAlarms deletes all alarms of a project that is being deleted. It may be called again.
func DeleteAlarms(ctx context.Context, records Records, project tenancy.ProjectID) error {
	all, err := records.List(ctx, ruleKey(project, "*"), 0)
	if err != nil {
		return unavailable(err)
	}
	r := Rules{records: records}
	for _, record := range all {
		_, id, ok := splitKey(record.Key)
		if !ok {
			continue
		}
		err := r.DeleteAlarm(ctx, project, id)
		if err != nil && !errors.Is(err, &errcode.Error{Code: errcode.AlarmNotFound}) {
			return fmt.Errorf("delete the alarms of %s: %w", project, err)
		}
	}
	return nil
}

// edit calls f with a rule, whose secrets are sealed, and stores the result. If the rule was changed meanwhile, it does that again.
func (r *Rules) edit(ctx context.Context, project tenancy.ProjectID, id alarm.ID, f func(*alarm.Rule) error) (alarm.Rule, error) {
	for {
		rule, record, err := r.get(ctx, project, id)
		if err == nil {
			err = f(&rule)
		}
		if err != nil {
			return alarm.Rule{}, err
		}
		err = r.write(ctx, project, rule, record)
		if err == nil {
			return withoutSecrets(rule), nil
		}
		if !errors.Is(err, kv.ErrConflict) || ctx.Err() != nil {
			return alarm.Rule{}, unavailable(err)
		}
	}
}

func (r *Rules) get(ctx context.Context, project tenancy.ProjectID, id alarm.ID) (alarm.Rule, kv.Record, error) {
	record, err := r.records.Get(ctx, ruleKey(project, id))
	if err != nil {
		return alarm.Rule{}, record, unavailable(err)
	}
	stored, err := decodeRule(record)
	if err == nil && stored.Deleted {
		err = &errcode.Error{Code: errcode.AlarmNotFound}
	}
	audit.NotesOf(ctx).Name(string(id), stored.Name)
	return stored.Rule, record, unavailable(err)
}

// checkNewSecrets validates the secrets that differ from those of the stored rule old.
func (r *Rules) checkNewSecrets(project tenancy.ProjectID, rule, old alarm.Rule) error {
	for i, w := range rule.Webhooks {
		err := domain.CheckNewSecret(fmt.Sprintf("element %d of webhooks: secret", i+1), string(w.Secret))
		if err != nil && !r.hasWebhook(project, old, w) {
			return err
		}
	}
	return nil
}

func (r *Rules) sealSecrets(project tenancy.ProjectID, rule *alarm.Rule) {
	rule.Webhooks = slices.Clone(rule.Webhooks)
	for i, w := range rule.Webhooks {
		rule.Webhooks[i].Secret = r.sealer.seal(project, rule.ID, w.Secret)
	}
}

func (r *Rules) write(ctx context.Context, project tenancy.ProjectID, rule alarm.Rule, old kv.Record) error {
	next, err := decodeRule(old)
	if err != nil {
		return err
	}
	before := next
	next.Rule, next.Deleted = rule, false
	_, err = r.records.Put(ctx, ruleKey(project, rule.ID), jsclient.JSON(next), old.Revision)
	if notes := audit.NotesOf(ctx); notes != nil && !errors.Is(err, kv.ErrConflict) {
		notes.Name(string(rule.ID), rule.Name)
		notes.Compare(audit.Subject{Alarm: string(rule.ID)}, r.auditFields(project, before), r.auditFields(project, next))
	}
	return err
}

func withoutSecrets(rule alarm.Rule) alarm.Rule {
	rule.Webhooks = slices.Clone(rule.Webhooks)
	for i := range rule.Webhooks {
		rule.Webhooks[i].Secret = ""
	}
	return rule
}

// CheckAlarm validates a rule without storing it.
func (r *Rules) CheckAlarm(rule alarm.Rule) error {
	if err := rule.Validate(); err != nil {
		return errcode.Errorf(errcode.BadManageBody, "%s", err)
	}
	for i, w := range rule.Webhooks {
		if err := r.sender.Check(w.URL); err != nil {
			return errcode.Errorf(errcode.BadManageBody, "element %d of webhooks: url cannot be used: %s", i+1, err)
		}
	}
	return nil
}

func unavailable(err error) error {
	if err == nil {
		return nil
	}
	if own, ok := errors.AsType[*errcode.Error](err); ok {
		return own
	}
	return errcode.Wrap(errcode.Unavailable, err)
}
