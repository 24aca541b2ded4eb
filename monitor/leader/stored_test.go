package leader

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"dms/monitor/alarm"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/stored"
	"dms/tenancy/base/stored/storedtest"
	"dms/tenancy/base/testkit"
)

func TestRecordsThatCannotBeReadStopTheirAlarmsAlone(t *testing.T) {
	w := newWorld(t)
	first := w.node("n1", nil)
	rule, state, whole := w.alarm(first, nil), w.alarm(first, nil), w.alarm(first, nil)
	stop(t, first)
	for _, key := range []string{ruleKey(project, rule.ID), stateKey(project, state.ID)} {
		r, err := w.m.Get(t.Context(), key)
		if err == nil {
			_, err = w.m.Put(t.Context(), key, []byte(`{"name":{},"targets":7}`), r.Revision)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	named := stored.NewUnreadable(slog.New(slog.DiscardHandler))
	n := w.node("n2", func(o *Options) { o.Unreadable = named })
	w.backlog.Store(11)
	w.await("firing")
	want := []string{"alarm " + journalKey(project, rule.ID), "state of alarm " + journalKey(project, state.ID)}
	if got := named.Records(); !slices.Equal(got, want) {
		t.Errorf("named are %v, want %v", got, want)
	}
	rules := n.Rules()
	if all, _, err := rules.Alarms(t.Context(), project); err != nil || len(all) != 1 || all[0].ID != whole.ID {
		t.Errorf("listed are %+v, %v", all, err)
	}
	if _, err := rules.ReplaceAlarm(t.Context(), project, rule.ID, rule); !errors.Is(err, &errcode.Error{Code: errcode.Unavailable}) {
		t.Errorf("a rule that cannot be read is replaced: %v", err)
	}
	if err := DeleteAlarms(t.Context(), w.m, project); err != nil {
		t.Errorf("they cannot be given up: %v", err)
	}
	testkit.Eventually(t, func() (string, bool) {
		got := named.Records()
		return fmt.Sprintf("named although they are gone: %v", got), len(got) == 0
	})
}

// Whoever watches next reads them, and names them if it must.
func TestANodeThatWatchesNoMoreNamesNoAlarms(t *testing.T) {
	w := newWorld(t)
	for key, text := range map[string]string{
		ruleKey(project, alarm.NewID()): `{"name":{}}`, ruleKey(project, "0123456789abcdef0123456789abcdef"): `{}`,
		stateKey(project, "0123456789abcdef0123456789abcdef"): `{"targets":7}`,
	} {
		if _, err := w.m.Put(t.Context(), key, []byte(text), 0); err != nil {
			t.Fatal(err)
		}
	}
	named := stored.NewUnreadable(slog.New(slog.DiscardHandler))
	n := w.node("n1", func(o *Options) { o.Unreadable = named })
	testkit.Eventually(t, func() (string, bool) {
		got := named.Records()
		return fmt.Sprintf("named are %v", got), len(got) == 2
	})
	stop(t, n)
	if got := named.Records(); len(got) > 0 {
		t.Errorf("still named: %v", got)
	}
}

func TestWhatALaterVersionAddedToAlarmsIsKept(t *testing.T) {
	for _, r := range []any{new(storedRule), new(alarm.State)} {
		storedtest.Keeps(t, r)
	}
	w := newWorld(t)
	n := w.node("n1", nil)
	r := w.alarm(n, nil)
	key := ruleKey(project, r.ID)
	record, err := w.m.Get(t.Context(), key)
	if err != nil {
		t.Fatal(err)
	}
	text := strings.Replace(string(record.Value), `{"url"`, `{"later":[1],"url"`, 1)
	if _, err := w.m.Put(t.Context(), key, []byte(`{"topic":"t",`+text[1:]), record.Revision); err != nil {
		t.Fatal(err)
	}
	if _, err := n.Rules().MuteAlarm(t.Context(), project, r.ID, time.Now().Add(time.Hour)); err != nil {
		t.Fatal(err)
	}
	r.Threshold = 5
	if _, err := n.Rules().ReplaceAlarm(t.Context(), project, r.ID, r); err != nil {
		t.Fatal(err)
	}
	record, err = w.m.Get(t.Context(), key)
	if err != nil || !strings.Contains(string(record.Value), `"topic":"t"`) || !strings.Contains(string(record.Value), `"later":[1]`) {
		t.Errorf("the rule is %s, %v", record.Value, err)
	}
}
