package leader

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"dms/monitor/alarm"
	"dms/monitor/webhook"
	"dms/tenancy"
	"dms/tenancy/base/panics"
)

type result struct {
	a   *watchedAlarm
	n   alarm.Notice
	err error
}

// send starts to deliver the due notices. A notice stays stored from before its send until its delivery, so after a failover it may be
// resent with the same ID.
func (r *watcher) send(ctx context.Context) {
	now := r.w.o.Now()
	unrecorded := r.unrecorded
	r.unrecorded = nil
	for _, res := range unrecorded {
		r.finish(res)
	}
	held := make(map[tenancy.ProjectID]int)
	for _, project := range r.sending {
		held[project]++
	}
	for _, a := range r.alarms {
		if frozen, onHold := r.w.o.Suspended(a.project); frozen || onHold {
			continue
		}
		for _, n := range a.state.Due(now) {
			key := n.ID + " " + n.Webhook
			// A project holds fewer slots than are free, so slow webhooks leave some to other projects.
			if ctx.Err() != nil || r.sending[key] != "" || held[a.project] >= min(projectSends, maxSends-len(r.sending)) {
				continue
			}
			var m webhook.Message
			err := r.confine("alarm notification", a.project, func() (err error) {
				m, err = r.message(a, n)
				return err
			})
			if errors.Is(err, panics.ErrPanicked) {
				continue // the notice stays due
			}
			held[a.project]++
			if err != nil {
				r.sending[key] = a.project
				r.results <- result{a, n, err} // has room for every sending
				continue
			}
			r.sending[key] = a.project
			// The watcher waits for the result.
			go func() { r.results <- result{a, n, r.deliver(ctx, a.project, m)} }()
		}
	}
}

const (
	// deliverFor limits an attempt, also while the node gives up the lease.
	deliverFor = 10 * time.Second
	// endWithin is how long a watcher that stops has for all attempts under way, and to store their results.
	endWithin = deliverFor + 2*time.Second
)

// deliver makes one attempt. It continues when ctx ends, so that its result can be stored.
func (r *watcher) deliver(ctx context.Context, project tenancy.ProjectID, m webhook.Message) (err error) {
	defer panics.Recover(r.w.log.With("project", string(project)), "alarm notification", &err)
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), deliverFor)
	defer cancel()
	return r.w.o.Sender.Send(ctx, m)
}

func (r *watcher) message(a *watchedAlarm, n alarm.Notice) (webhook.Message, error) {
	i := slices.IndexFunc(a.rule.Webhooks, func(w alarm.Webhook) bool { return w.URL == n.Webhook })
	if i < 0 {
		return webhook.Message{}, fmt.Errorf("the webhook was removed from the alarm")
	}
	secret, err := r.w.rules.sealer.open(a.project, a.rule.ID, a.rule.Webhooks[i].Secret)
	if err != nil {
		return webhook.Message{}, err
	}
	kind := "resolved"
	if n.Firing() {
		kind = "firing"
	}
	return webhook.Message{ID: n.ID, URL: n.Webhook, Secret: secret, Body: cloudEvent(a.project, a.rule, n.ID, kind, n.Target, n.At)}, nil
}

// finish stores the result of an attempt. The notice is not sent again before that has succeeded.
func (r *watcher) finish(res result) {
	done := true // after a panic the notice is sent again, and holds no slot meanwhile
	_ = r.confine("alarm notification", res.a.project, func() error { done = r.record(res); return nil })
	if done {
		delete(r.sending, res.n.ID+" "+res.n.Webhook)
	} else {
		r.unrecorded = append(r.unrecorded, res)
	}
}

// record stores the result of an attempt. It returns false if that must be tried again.
func (r *watcher) record(res result) bool {
	if r.alarms[journalKey(res.a.project, res.a.rule.ID)] != res.a {
		return true // deleted meanwhile
	}
	// The result must be stored even if the node is stopping. Otherwise the notice is sent twice.
	ctx, cancel := context.WithTimeout(r.recording, deliverFor)
	defer cancel()
	now := r.w.o.Now()
	next, given := res.a.state.Sent(res.n, res.err, now)
	if err := r.save(ctx, res.a, next, nil); err != nil {
		r.w.log.LogAttrs(ctx, slog.LevelWarn, "failed to record a notification result", slog.Any("err", err))
		return false
	}
	d := &alarm.Delivery{Notice: res.n.ID, Webhook: res.n.Webhook, Attempt: res.n.Attempts + 1, GivenUp: given}
	switch {
	case res.err == nil:
		r.w.stats.sent.Add(1)
	case given:
		r.w.stats.given.Add(1)
	}
	if res.err != nil {
		r.w.stats.failed.Add(1)
		d.Error = res.err.Error()
	}
	id := fmt.Sprintf("%s.%s.%d", res.n.ID, res.n.Webhook, d.Attempt)
	res.a.addHistory(id, alarm.Event{At: now.UTC(), Delivery: d})
	if err := r.writeHistory(ctx, res.a); err != nil {
		r.w.log.LogAttrs(ctx, slog.LevelWarn, "failed to add a notification to the alarm history; retrying", slog.Any("err", err))
	}
	return true
}
