//go:build soak

package incidents

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"testing"
	"time"

	"dms/deploy/keyring"
	"dms/deploy/node/nodetest"
	"dms/facade/api"
	"dms/monitor/alarm"
	"dms/tenancy/accounts"
	"dms/tenancy/storage/control"
	"dms/tenancy/storage/kv"
)

// controlRecords opens the records in which the cluster stores alarms.
func (s *site) controlRecords(t *testing.T) *kv.Bucket {
	keys, err := keyring.Load(s.Config(0).KeysDir)
	check(t, err)
	server := s.Server(t, 0)
	system, err := server.SystemConn()
	check(t, err)
	t.Cleanup(system.Close)
	all, err := accounts.New(accounts.Options{
		System: system, Dial: server.Conn, Signing: keys.OperatorSigning(), Master: keys.Master(), Nodes: nodetest.Size, Node: "test",
	})
	check(t, err)
	t.Cleanup(all.Close)
	conn, err := all.Connect(t.Context(), accounts.Control)
	check(t, err)
	t.Cleanup(conn.Close)
	records, err := control.Open(t.Context(), conn)
	check(t, err)
	return records
}

// createFiringAlarm creates an alarm of the tenant that fires at once.
func (s *site) createFiringAlarm(t *testing.T, name string, webhooks ...api.Webhook) alarm.ID {
	var made api.Alarm
	always := api.NewAlarm{Name: name, Metric: "needs_attention", Comparison: "<", Threshold: new(2.0), Webhooks: webhooks}
	check(t, s.tenant(t).Call(t.Context(), "POST", "/alarms", always, &made))
	return made.ID
}

// corruptAlarm is an alarm whose record becomes unreadable while a client reads it.
type corruptAlarm struct{ id alarm.ID }

func (a *corruptAlarm) create(t *testing.T, s *site) {
	a.id = s.createFiringAlarm(t, "corrupt")
	reader := &queue{project: s.tenant(t), t: t, name: "reader of the alarm"}
	reader.repeat(500*time.Millisecond, func(ctx context.Context) error { return reader.Call(ctx, "GET", "/alarms/"+string(a.id), nil, nil) })
}

func (a *corruptAlarm) overwrite(t *testing.T, s *site) {
	key := fmt.Sprintf("rule.%s.%s", s.AccessKey(0).Project, a.id)
	_, err := s.controlRecords(t).Overwrite(t.Context(), key, []byte(`{"name":`), 0)
	check(t, err)
}

func (a *corruptAlarm) delete(t *testing.T, s *site) {
	check(t, s.tenant(t).Call(t.Context(), "DELETE", "/alarms/"+string(a.id), nil, nil))
}

// notify waits until a new alarm has called a webhook that responds with a status.
func (s *site) notify(t *testing.T, status int) alarm.ID {
	url := (&queue{t: t}).serve(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status) })
	id := s.createFiringAlarm(t, fmt.Sprint("webhook ", status), api.Webhook{URL: url, Secret: webhookSecret})
	await(t, "a notification", func() (string, bool) {
		var events api.AlarmHistory
		err := s.tenant(t).Call(t.Context(), "GET", "/alarms/"+string(id)+"/history", nil, &events)
		return fmt.Sprint(jsonOf(events), err), slices.ContainsFunc(events.History, func(e api.AlarmEvent) bool { return e.Delivery != nil })
	})
	return id
}

func notifyAWorkingWebhook(t *testing.T, s *site) { s.notify(t, http.StatusOK) }

// exhaustANotification makes the next attempt the last of twelve, which would otherwise take half an hour.
func exhaustANotification(t *testing.T, s *site) {
	key := fmt.Sprintf("state.%s.%s", s.AccessKey(0).Project, s.notify(t, http.StatusInternalServerError))
	records := s.controlRecords(t)
	await(t, "the changed state", func() (string, bool) {
		record, err := records.Get(t.Context(), key)
		check(t, err)
		var state alarm.State
		check(t, json.Unmarshal(record.Value, &state))
		state.Outbox[0].Attempts = 11
		_, err = records.Put(t.Context(), key, []byte(jsonOf(state)), record.Revision)
		return fmt.Sprint(err), err == nil
	})
}
