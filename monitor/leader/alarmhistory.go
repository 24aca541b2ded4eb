package leader

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"dms/mapping/domain"
	"dms/monitor/alarm"
	"dms/monitor/webhook"
	"dms/tenancy"
	"dms/tenancy/base/errcode"
	"dms/tenancy/storage/jsclient"
)

const maxHistory = 500 // entries that History returns

// History returns the history of the alarm, newest first.
func (r *Rules) History(ctx context.Context, project tenancy.ProjectID, id alarm.ID) ([]alarm.Event, error) {
	if _, _, err := r.get(ctx, project, id); err != nil {
		return nil, err
	}
	var all []alarm.Event
	err := r.journal.Read(ctx, journalKey(project, id), time.Time{}, func(_ time.Time, value []byte) error {
		var h alarm.Event
		if json.Unmarshal(value, &h) == nil { // a corrupt entry is left out
			all = append(all, h)
		}
		return nil
	})
	if err != nil {
		return nil, unavailable(err)
	}
	slices.Reverse(all)
	return all[:min(len(all), maxHistory)], nil
}

// TestAlarm sends one test notification to each webhook of the alarm, and returns the results.
func (r *Rules) TestAlarm(ctx context.Context, project tenancy.ProjectID, id alarm.ID) ([]alarm.Delivery, error) {
	rule, _, err := r.get(ctx, project, id)
	if err != nil {
		return nil, err
	}
	notice := "test." + rand.Text()
	all := make([]alarm.Delivery, len(rule.Webhooks))
	for i, w := range rule.Webhooks {
		all[i] = alarm.Delivery{Notice: notice, Webhook: w.URL, Attempt: 1}
		secret, err := r.sealer.open(project, id, w.Secret)
		if err != nil {
			return nil, errcode.Wrap(errcode.Internal, err)
		}
		err = r.sender.Send(ctx, webhook.Message{
			ID: notice, URL: w.URL, Secret: secret, Body: cloudEvent(project, rule, notice, "test", alarm.Target{}, r.now()),
		})
		if err != nil {
			all[i].Error = err.Error()
		}
		h := alarm.Event{At: r.now().UTC(), Delivery: &all[i]}
		if err := r.journal.Append(ctx, journalKey(project, id), fmt.Sprintf("%s.%d", notice, i), jsclient.JSON(h)); err != nil {
			return nil, unavailable(err)
		}
	}
	return all, nil
}

// cloudEvent returns a notification in the JSON format of CloudEvents 1.0.
func cloudEvent(project tenancy.ProjectID, r alarm.Rule, id, kind string, t alarm.Target, at time.Time) []byte {
	type data struct {
		AlarmID    alarm.ID         `json:"alarm_id"`
		Name       string           `json:"name"`
		Severity   alarm.Severity   `json:"severity"`
		Status     string           `json:"status"`
		Metric     string           `json:"metric"`
		Comparison alarm.Comparison `json:"comparison"`
		Threshold  float64          `json:"threshold"`
		Value      *float64         `json:"value"`
		QueueID    domain.QueueID   `json:"queue_id,omitempty"`
		QueueName  string           `json:"queue_name,omitempty"`
		GroupID    domain.GroupID   `json:"group_id,omitempty"`
		GroupName  string           `json:"group_name,omitempty"`
	}
	subject := ""
	if t.Queue != "" {
		subject = "queues/" + string(t.Queue)
	}
	if t.Group != "" {
		subject += "/groups/" + string(t.Group)
	}
	return jsclient.JSON(struct {
		SpecVersion string    `json:"specversion"`
		ID          string    `json:"id"`
		Source      string    `json:"source"`
		Type        string    `json:"type"`
		Subject     string    `json:"subject,omitempty"`
		Time        time.Time `json:"time"`
		ContentType string    `json:"datacontenttype"`
		Data        data      `json:"data"`
	}{
		"1.0", id, "/v2/" + string(project) + "/alarms/" + string(r.ID), "dms.alarm." + kind, subject, at.UTC(), "application/json",
		data{r.ID, r.Name, r.Severity, kind, r.Metric, r.Comparison, r.Threshold, t.Value, t.Queue, t.QueueName, t.Group, t.GroupName},
	})
}
