package leader

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"dms/monitor/alarm"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/seal"
	"dms/tenancy/base/testkit"
)

func TestDeletedAlarmsAreForgotten(t *testing.T) {
	w := newWorld(t)
	n := w.node("n1", nil)
	r := w.alarm(n, nil)
	w.backlog.Store(11)
	w.await("firing")
	if err := n.Rules().DeleteAlarm(t.Context(), project, r.ID); err != nil {
		t.Fatal(err)
	}
	if _, _, err := n.Rules().Alarm(t.Context(), project, r.ID); !errors.Is(err, &errcode.Error{Code: errcode.AlarmNotFound}) {
		t.Errorf("a deleted alarm answers %v", err)
	}
	testkit.Eventually(t, func() (string, bool) {
		w.m.mu.Lock()
		defer w.m.mu.Unlock()
		for key := range w.m.records {
			if key != leaseKey {
				return "left: " + key, false
			}
		}
		return "", len(w.m.entries[journalKey(project, r.ID)]) == 0
	})
}

func TestRulesKeepTheirSecrets(t *testing.T) {
	w := newWorld(t)
	n := w.node("n1", nil)
	rules := n.Rules()
	r := w.alarm(n, nil)
	if r.Webhooks[0].Secret != "" {
		t.Error("the answer shows the secret")
	}
	w.m.mu.Lock()
	stored := string(w.m.records[ruleKey(project, r.ID)].Value)
	w.m.mu.Unlock()
	if strings.Contains(stored, secret) {
		t.Errorf("the secret is stored as it is: %s", stored)
	}
	// A change that leaves the secret out keeps it.
	r.Threshold = 5
	if _, err := rules.ReplaceAlarm(t.Context(), project, r.ID, r); err != nil {
		t.Fatal(err)
	}
	w.backlog.Store(6)
	w.await("firing") // signed with the secret, or the receiver complains
	other := r
	other.Webhooks = []alarm.Webhook{{URL: w.hook.URL + "/elsewhere"}}
	if _, err := rules.ReplaceAlarm(t.Context(), project, r.ID, other); !errors.Is(err, &errcode.Error{Code: errcode.BadManageBody}) || !strings.Contains(fmt.Sprint(err), "element 1 of webhooks: secret") {
		t.Errorf("another address without a secret: %v", err)
	}
	results, err := rules.TestAlarm(t.Context(), project, r.ID)
	if err != nil || len(results) != 1 || results[0].Error != "" {
		t.Errorf("the test gives %+v, %v", results, err)
	}
	w.await("firing test")
}

func TestSecretsOfWebhooksAreSealedAnew(t *testing.T) {
	w := newWorld(t)
	with := func(keys ...byte) func(*Options) {
		return func(o *Options) {
			o.Keys = nil
			for _, id := range keys {
				o.Keys = append(o.Keys, seal.Key{ID: id, Secret: [32]byte{id}})
			}
		}
	}
	r := w.alarm(w.node("before", with(1)), nil)
	both := w.node("both", with(2, 1))
	for range 2 { // the second time there is nothing to do
		if err := both.Rules().Reseal(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	w.m.mu.Lock()
	revision := w.m.records[ruleKey(project, r.ID)].Revision
	w.m.mu.Unlock()
	without := w.node("without", with(2))
	if results, err := without.Rules().TestAlarm(t.Context(), project, r.ID); err != nil || len(results) != 1 || results[0].Error != "" {
		t.Errorf("without the old sealing key a test gives %+v, %v", results, err)
	}
	w.await("test") // signed with the secret, or the receiver complains
	if err := both.Rules().Reseal(t.Context()); err != nil {
		t.Fatal(err)
	}
	w.m.mu.Lock()
	defer w.m.mu.Unlock()
	if now := w.m.records[ruleKey(project, r.ID)].Revision; now != revision {
		t.Error("what is sealed with the newest key is written again")
	}
}

func TestProjectsHaveALimitedNumberOfAlarms(t *testing.T) {
	w := newWorld(t)
	n := w.node("n1", nil)
	for range 3 {
		w.alarm(n, nil)
	}
	_, err := n.Rules().CreateAlarm(t.Context(), project, alarm.Rule{
		Name: "one more", Metric: "available_messages", Comparison: alarm.Above, Severity: alarm.Info,
	})
	if own, ok := errors.AsType[*errcode.Error](err); !ok || own.Code != errcode.QuotaExceeded {
		t.Errorf("one more alarm than allowed: %v", err)
	}
	rules, states, err := n.Rules().Alarms(t.Context(), project)
	if err != nil || len(rules) != 3 || len(states) != 3 {
		t.Errorf("%d rules, %d states, %v", len(rules), len(states), err)
	}
	if _, _, err := n.Rules().Alarm(t.Context(), "ffffffffffffffffffffffffffffffff", rules[0].ID); err == nil {
		t.Error("another project sees the alarm")
	}
}

func TestOnlyNewSecretsMustDecode(t *testing.T) {
	const stored = "whsec_this is not base64 "
	w := newWorld(t)
	n := w.node("n1", nil)
	rules, r := n.Rules(), w.alarm(n, nil)
	if _, err := rules.edit(t.Context(), project, r.ID, func(old *alarm.Rule) error { // as an earlier version has stored it
		old.Webhooks[0].Secret = rules.sealer.seal(project, r.ID, stored)
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	for given, valid := range map[alarm.Secret]bool{"": true, stored: true, stored + "either": false} {
		r.Webhooks[0].Secret = given
		if _, err := rules.ReplaceAlarm(t.Context(), project, r.ID, r); (err == nil) != valid {
			t.Errorf("%q: got %v", string(given), err)
		}
	}
	r.Webhooks[0].Secret = stored
	if kept, err := rules.HasWebhook(t.Context(), project, r.ID, r.Webhooks[0]); !kept {
		t.Errorf("the stored secret has changed: %v", err)
	}
	r.ID = "" // with the ID of a stored alarm, the creation would count as a retry
	if _, err := rules.CreateAlarm(t.Context(), project, r); !strings.Contains(fmt.Sprint(err), "base64") {
		t.Errorf("a new alarm: got %v", err)
	}
}

func TestDeletedAlarmsThatAwaitRemovalAreLimited(t *testing.T) {
	w := newWorld(t)
	n := w.node("n1", nil)
	stop(t, n) // no leader removes them
	for range n.Rules().limit + spareDeletions {
		if err := n.Rules().DeleteAlarm(t.Context(), project, w.alarm(n, nil).ID); err != nil {
			t.Fatal(err)
		}
	}
	if err := n.Rules().admit(t.Context(), project); !errors.Is(err, &errcode.Error{Code: errcode.TooManyRequests}) {
		t.Errorf("one more: %v", err)
	}
	w.node("n2", nil)
	testkit.Eventually(t, func() (string, bool) { return "the limit still applies", n.Rules().admit(t.Context(), project) == nil })
}
