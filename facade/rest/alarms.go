package rest

import (
	"cmp"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"time"

	"dms/facade/api"
	"dms/facade/middleware"
	"dms/monitor/alarm"
	"dms/tenancy/base/errcode"
)

func (a *Adapter) createAlarm(c *middleware.Call, req api.NewAlarm) error {
	rule, err := parseRule(c, req)
	if err != nil {
		return err
	}
	request, err := requestDigest(c)
	if err != nil {
		return err
	}
	rule.ID = alarm.ID(request) // so that a retry names the same alarm
	created, err := a.Alarms.CreateAlarm(c.Context(), c.Project.ID, rule)
	if err != nil {
		return err
	}
	c.Info.Object.Alarm = string(created.ID)
	return c.JSON(http.StatusCreated, a.newAlarmItem(created, alarm.State{}))
}

func (a *Adapter) listAlarms(c *middleware.Call) error {
	format := c.Query.Choice("format", "json", "prometheus")
	if c.Query.Err != nil {
		return c.Query.Err
	}
	rules, states, err := a.Alarms.Alarms(c.Context(), c.Project.ID)
	if err != nil {
		return err
	}
	if format == "prometheus" {
		_ = middleware.WriteBody(c.Writer, http.StatusOK, "application/yaml", alarm.Prometheus(c.Project.ID, rules))
		return nil
	}
	list := api.AlarmList{Total: count(len(rules)), Alarms: make([]api.Alarm, len(rules))}
	for i, r := range rules {
		list.Alarms[i] = a.newAlarmItem(visibleRule(c, r), states[i])
	}
	return c.JSON(http.StatusOK, list)
}

func (a *Adapter) showAlarm(c *middleware.Call) error {
	rule, state, err := a.Alarms.Alarm(c.Context(), c.Project.ID, c.Alarm)
	if err != nil {
		return err
	}
	return c.JSON(http.StatusOK, a.newAlarmItem(visibleRule(c, rule), state))
}

func visibleRule(c *middleware.Call, r alarm.Rule) alarm.Rule {
	if c.ManagesProject() {
		return r
	}
	return redactWebhooks(r)
}

func (a *Adapter) replaceAlarm(c *middleware.Call, req api.NewAlarm) error {
	rule, err := parseRule(c, req)
	if err != nil {
		return err
	}
	if _, err = a.Alarms.ReplaceAlarm(c.Context(), c.Project.ID, c.Alarm, rule); err != nil {
		return err
	}
	return a.showAlarm(c)
}

func (a *Adapter) deleteAlarm(c *middleware.Call) error {
	return noContent(c, a.Alarms.DeleteAlarm(c.Context(), c.Project.ID, c.Alarm))
}

// muteAlarm stops the notifications of an alarm for some seconds; 0 turns them on again.
func (a *Adapter) muteAlarm(c *middleware.Call, req api.Mute) error {
	seconds := api.ValueOr(req.Seconds, -1)
	if maximum := int(alarm.MaxMute / time.Second); seconds < 0 || seconds > maximum {
		return invalidf("seconds must be 0 to %d (%dd)", maximum, alarm.MaxMute/(24*time.Hour))
	}
	until := a.Now().Add(time.Duration(seconds) * time.Second)
	if _, err := a.Alarms.MuteAlarm(c.Context(), c.Project.ID, c.Alarm, until); err != nil {
		return err
	}
	return a.showAlarm(c)
}

func (a *Adapter) testAlarm(c *middleware.Call) error {
	if c.Project.Held {
		return errcode.Errorf(errcode.ProjectState, "the project is held, and calls no webhook until an operator activates it")
	}
	results, err := a.Alarms.TestAlarm(c.Context(), c.Project.ID, c.Alarm)
	if err != nil {
		return err
	}
	return c.JSON(http.StatusOK, api.Notifications{Deliveries: convert(results, newDeliveryItem)})
}

func (a *Adapter) alarmHistory(c *middleware.Call) error {
	all, err := a.Alarms.History(c.Context(), c.Project.ID, c.Alarm)
	if err != nil {
		return err
	}
	events := convert(all, func(h alarm.Event) api.AlarmEvent { return newHistoryItem(h, !c.ManagesProject()) })
	return c.JSON(http.StatusOK, api.AlarmHistory{History: events})
}

// parseRule parses a rule and checks the types of its fields. Package alarm validates their values.
func parseRule(c *middleware.Call, req api.NewAlarm) (r alarm.Rule, err error) {
	switch {
	case min(req.For, req.ResolveFor) < 0 || max(req.For, req.ResolveFor) > alarm.MaxFor.Seconds():
		return r, invalidf("for_seconds and resolve_for_seconds must be 0 to %d (1d)", int(alarm.MaxFor.Seconds()))
	case len(req.Webhooks) > alarm.MaxWebhooks:
		return r, invalidf("webhooks must have at most %d elements", alarm.MaxWebhooks)
	}
	seconds := func(n float64) time.Duration {
		return time.Duration(n * float64(time.Second)).Truncate(time.Millisecond)
	}
	r = alarm.Rule{
		Name: req.Name, Description: req.Description, Metric: req.Metric, Comparison: req.Comparison, Threshold: api.Value(req.Threshold),
		For: seconds(req.For), Resolve: req.ResolveThreshold, ResolveFor: seconds(req.ResolveFor), Severity: cmp.Or(req.Severity, alarm.Major),
		Disabled: !api.ValueOr(req.Enabled, true),
	}
	for _, w := range req.Webhooks {
		r.Webhooks = append(r.Webhooks, alarm.Webhook{URL: w.URL, Secret: alarm.Secret(w.Secret)})
	}
	if req.QueueID != "" {
		r.Queue, err = c.ParseQueueID(req.QueueID)
	}
	if err == nil {
		r.Group, err = optionalGroup(req.GroupID)
	}
	if err == nil && req.Threshold == nil {
		err = invalidf("threshold is missing")
	}
	return r, err
}

// redactWebhooks reduces a rule's webhook URLs to their hosts, for callers that may not change it. The rest of a URL is often a secret.
func redactWebhooks(r alarm.Rule) alarm.Rule {
	r.Webhooks = slices.Clone(r.Webhooks)
	for i := range r.Webhooks {
		r.Webhooks[i].URL = hostOf(r.Webhooks[i].URL)
	}
	return r
}

func hostOf(address string) string {
	u, err := url.Parse(address)
	if err != nil {
		return ""
	}
	return u.Scheme + "://" + u.Host + "/..."
}

func (a *Adapter) newAlarmItem(r alarm.Rule, s alarm.State) api.Alarm {
	item := api.Alarm{
		ID: r.ID, Name: r.Name, Description: r.Description, Metric: r.Metric, Comparison: r.Comparison, Threshold: r.Threshold,
		For: r.For.Seconds(), ResolveThreshold: r.Resolve, ResolveFor: r.ResolveFor.Seconds(), Severity: r.Severity, Enabled: !r.Disabled,
		Created: r.Created.UnixMilli(), Changed: r.Changed.UnixMilli(), Webhooks: make([]api.Webhook, len(r.Webhooks)),
		Targets: []api.AlarmTarget{}, Status: string(alarm.OK), Waiting: len(s.Outbox), Errors: slices.Sorted(maps.Values(s.Errors)),
	}
	if r.Queue != "" {
		item.QueueID, item.QueueName, item.Missing = &r.Queue, r.QueueName, s.Missing
	}
	if r.Group != "" {
		item.GroupID, item.GroupName = &r.Group, r.GroupName
	}
	for i, w := range r.Webhooks {
		item.Webhooks[i].URL = w.URL
	}
	muted := r.Muted(a.Now())
	if muted {
		item.MutedUntil = unixMillisOrNil(r.MutedUntil)
	}
	for _, key := range slices.Sorted(maps.Keys(s.Targets)) {
		t := s.Targets[key]
		if t.Status == alarm.OK {
			continue
		}
		item.Targets = append(item.Targets, api.AlarmTarget{
			QueueID: t.Queue, QueueName: t.QueueName, GroupID: t.Group, GroupName: t.GroupName, Status: t.Status, Since: t.Since.UnixMilli(), NoData: unixMillisOrNil(t.NoData), Value: t.Value,
		})
		if item.Status != string(alarm.Firing) {
			item.Status = string(t.Status)
		}
	}
	switch {
	case r.Disabled:
		item.Status = "disabled"
	case muted && item.Status == string(alarm.Firing):
		item.Status = "muted"
	}
	return item
}

func newDeliveryItem(d alarm.Delivery) api.Notification {
	return api.Notification{
		ID: d.Notice, URL: d.Webhook, Attempt: d.Attempt, Success: d.Error == "", Error: d.Error, GivenUp: d.GivenUp,
	}
}

func newHistoryItem(h alarm.Event, hostsOnly bool) api.AlarmEvent {
	item := api.AlarmEvent{At: h.At.UnixMilli()}
	if c := h.Change; c != nil {
		item.Change = &api.StatusChange{
			QueueID: c.Queue, QueueName: c.QueueName, GroupID: c.Group, GroupName: c.GroupName, From: c.From, To: c.To, Value: c.Value, Reason: c.Reason,
		}
	}
	if h.Delivery != nil {
		d := newDeliveryItem(*h.Delivery)
		if hostsOnly {
			d.URL = hostOf(d.URL)
		}
		item.Delivery = &d
	}
	return item
}
