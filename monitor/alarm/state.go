package alarm

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"dms/monitor/sample"
	"dms/tenancy"
	"dms/tenancy/base/stored"
)

type Status string

const (
	OK      Status = "ok"
	Pending Status = "pending" // breaching, but not for long enough
	Firing  Status = "firing"
)

// Target is a queue or group to which a rule applies, with its state.
type Target struct {
	sample.Key
	QueueName string    `json:"queue_name,omitempty"`
	GroupName string    `json:"group_name,omitempty"`
	Status    Status    `json:"status"`
	Since     time.Time `json:"since"` // begin of the status
	// Bad is when the breach began, and Good when the metric recovered while firing. Periods without data shift both.
	Bad    time.Time `json:"bad,omitzero"`
	Good   time.Time `json:"good,omitzero"`
	NoData time.Time `json:"no_data,omitzero"` // since then there is no data; the status stays
	Value  *float64  `json:"value,omitempty"`  // when the status changed
	// Told is the last notification's status, and Turn the number of notifications. Together they identify a notification.
	Told Status `json:"told,omitempty"`
	Turn uint64 `json:"turn,omitempty"`

	stored.UnknownFields
}

func id(k sample.Key) string { return string(k.Queue) + "/" + string(k.Group) }

// step returns the target after a new value; nil means that there is none.
func (t Target) step(r Rule, v *float64, at time.Time) Target {
	if v == nil {
		if t.NoData.IsZero() {
			t.NoData = at
		}
		return t
	}
	if !t.NoData.IsZero() {
		silent := at.Sub(t.NoData)
		t.NoData = time.Time{}
		if !t.Bad.IsZero() {
			t.Bad = t.Bad.Add(silent)
		}
		if !t.Good.IsZero() {
			t.Good = t.Good.Add(silent)
		}
	}
	turn := func(s Status) {
		t.Status, t.Since, t.Value = s, at, v
	}
	switch {
	case r.bad(*v):
		t.Good = time.Time{}
		if t.Bad.IsZero() {
			t.Bad = at
		}
		if t.Status == OK {
			turn(Pending)
		}
		if t.Status == Pending && at.Sub(t.Bad) >= r.For {
			turn(Firing)
		}
	case t.Status != Firing:
		t.Bad = time.Time{}
		if t.Status == Pending {
			turn(OK)
		}
	case r.good(*v):
		t.Bad = time.Time{}
		if t.Good.IsZero() {
			t.Good = at
		}
		if at.Sub(t.Good) >= r.ResolveFor {
			t.Good = time.Time{}
			turn(OK)
		}
	default:
		t.Bad, t.Good = time.Time{}, time.Time{}
	}
	return t
}

// State is an alarm's stored state between evaluations. It is one compare-and-set record, so only one node's result counts.
type State struct {
	Targets map[string]Target `json:"targets,omitempty"`
	Outbox  []Notice          `json:"outbox,omitempty"` // notifications that were not delivered yet, oldest first
	Missing Missing           `json:"missing,omitempty"`
	Errors  map[string]string `json:"errors,omitempty"` // by URL, of the webhooks whose last attempt failed

	stored.UnknownFields
}

type plainState State

func (s *State) UnmarshalJSON(b []byte) error { return stored.Read(b, (*plainState)(s)) }
func (s State) MarshalJSON() ([]byte, error)  { return stored.Write(plainState(s)) }

const MaxTargets = 1000 // of one rule

// Change is a change of a target's status, for the history of the alarm.
type Change struct {
	At        time.Time `json:"at"`
	QueueName string    `json:"queue_name,omitempty"`
	GroupName string    `json:"group_name,omitempty"`
	sample.Key
	From   Status   `json:"from"`
	To     Status   `json:"to"`
	Value  *float64 `json:"value,omitempty"`
	Reason string   `json:"reason,omitempty"`
}

// Evaluate returns the state after a sample, and the changes, without modifying s. It omits OK targets to keep the state small.
func (s State) Evaluate(r Rule, f sample.Frame) (State, []Change) {
	next := s
	next.Targets, next.Outbox, next.Errors = maps.Clone(s.Targets), slices.Clone(s.Outbox), maps.Clone(s.Errors)
	maps.DeleteFunc(next.Errors, func(url, _ string) bool {
		return !slices.ContainsFunc(r.Webhooks, func(w Webhook) bool { return w.URL == url })
	})
	if next.Targets == nil {
		next.Targets = make(map[string]Target)
	}
	_, place, known := sample.Find(r.Metric)
	if r.Disabled || !known {
		return next.retire(f.At, "the alarm is disabled", func(Target) bool { return true })
	}
	var changes []Change
	seen := make(map[string]bool)
	for _, row := range f.Rows {
		if !r.Selects(row.Key) {
			continue
		}
		at := id(row.Key)
		seen[at] = true
		before, ok := next.Targets[at]
		if !ok {
			if len(next.Targets) >= MaxTargets {
				continue
			}
			before = Target{Key: row.Key, Status: OK, Since: f.At}
		}
		before.QueueName, before.GroupName = row.QueueName, row.GroupName
		var v *float64
		if n, ok := row.Value(place); ok {
			v = new(float64(n))
		}
		after := before.step(r, v, f.At)
		if after.Status != before.Status {
			changes = append(changes, changed(before, after, ""))
		}
		if after.Status == OK && after.settled() {
			delete(next.Targets, at)
		} else {
			next.Targets[at] = after
		}
	}
	for at, t := range next.Targets {
		if !seen[at] && f.Partial[t.Queue] {
			next.Targets[at] = t.step(r, nil, f.At)
			seen[at] = true
		}
	}
	next, gone := next.retire(f.At, "the queue or group no longer exists", func(t Target) bool { return !seen[id(t.Key)] })
	return next, append(changes, gone...)
}

// settled reports whether a target with the status OK can be removed.
func (t Target) settled() bool { return t.Told != Firing }

// retire sets targets to OK that are not evaluated any more.
func (s State) retire(at time.Time, reason string, which func(Target) bool) (State, []Change) {
	var changes []Change
	for _, key := range slices.Sorted(maps.Keys(s.Targets)) {
		t := s.Targets[key]
		if !which(t) {
			continue
		}
		after := t
		after.Status, after.Bad, after.Good, after.NoData = OK, time.Time{}, time.Time{}, time.Time{}
		if t.Status != OK {
			after.Since, after.Value = at, nil
			changes = append(changes, changed(t, after, reason))
		}
		if after.settled() {
			delete(s.Targets, key)
		} else {
			s.Targets[key] = after
		}
	}
	return s, changes
}

func changed(before, after Target, reason string) Change {
	return Change{
		At: after.Since, Key: after.Key, QueueName: after.QueueName, GroupName: after.GroupName,
		From: before.Status, To: after.Status, Value: after.Value, Reason: reason,
	}
}

func (s State) Firing() []Target {
	var all []Target
	for _, key := range slices.Sorted(maps.Keys(s.Targets)) {
		if t := s.Targets[key]; t.Status == Firing {
			all = append(all, t)
		}
	}
	return all
}

// Notify adds notifications to the outbox: for alarms that fire, and for alarms that resolved after
// a notification. It adds none while the rule is muted. After that it only adds those that are still true.
func (s State) Notify(project tenancy.ProjectID, r Rule, now time.Time) State {
	if r.Muted(now) {
		return s
	}
	s.Targets, s.Outbox = maps.Clone(s.Targets), slices.Clone(s.Outbox)
	for _, key := range slices.Sorted(maps.Keys(s.Targets)) {
		t := s.Targets[key]
		switch {
		case t.Status == Firing && t.Told != Firing:
		case t.Status == OK && t.Told == Firing:
		default:
			continue
		}
		t.Told = t.Status
		t.Turn++
		for i := range r.Webhooks {
			s.Outbox = append(s.Outbox, Notice{
				ID:      fmt.Sprintf("%s.%s.%s.%s.%d.%d", project, r.ID, t.Queue, t.Group, t.Since.UnixMilli(), t.Turn),
				Webhook: r.Webhooks[i].URL, Target: t, At: t.Since, Next: now,
			})
		}
		if t.Status == OK {
			delete(s.Targets, key)
		} else {
			s.Targets[key] = t
		}
	}
	if n := len(s.Outbox) - maxOutbox; n > 0 {
		s.Outbox = s.Outbox[n:]
	}
	return s
}

const maxOutbox = 200 // notifications of one alarm

// Notice is a notification for one webhook.
type Notice struct {
	// ID stays the same when the notification is sent again, also by another node.
	ID       string    `json:"id"`
	Webhook  string    `json:"webhook"`
	Target   Target    `json:"target"`
	At       time.Time `json:"at"` // of the change
	Attempts int       `json:"attempts,omitempty"`
	Next     time.Time `json:"next"` // time of the next attempt

	stored.UnknownFields
}

// Firing reports whether the alarm fires; otherwise it has resolved.
func (n Notice) Firing() bool { return n.Target.Status == Firing }

const maxAttempts = 12 // to deliver one notification

// backOff doubles from one second to at most ten minutes. All pauses add up to about half an hour.
func backOff(attempts int) time.Duration {
	return min(time.Second<<min(attempts-1, 20), 10*time.Minute)
}

// Due returns the notifications to send now: only each webhook's oldest, so that a resolution never precedes its firing.
func (s State) Due(now time.Time) []Notice {
	var due []Notice
	first := make(map[string]bool)
	for _, n := range s.Outbox {
		if first[n.Webhook] {
			continue
		}
		first[n.Webhook] = true
		if !now.Before(n.Next) {
			due = append(due, n)
		}
	}
	return due
}

// Sent returns the state after an attempt to deliver the notification, and whether there will be no other attempt.
func (s State) Sent(n Notice, err error, now time.Time) (next State, givenUp bool) {
	next = s
	next.Outbox = slices.Clone(s.Outbox)
	i := slices.IndexFunc(next.Outbox, func(o Notice) bool { return o.ID == n.ID && o.Webhook == n.Webhook })
	if i < 0 {
		return next, false
	}
	next.Errors = make(map[string]string)
	maps.Copy(next.Errors, s.Errors)
	if delete(next.Errors, n.Webhook); err != nil {
		next.Errors[n.Webhook] = err.Error()
	}
	o := &next.Outbox[i]
	o.Attempts++
	if err != nil && o.Attempts < maxAttempts {
		o.Next = now.Add(backOff(o.Attempts))
		return next, false
	}
	next.Outbox = slices.Delete(next.Outbox, i, i+1)
	return next, err != nil
}

// Event is an entry of an alarm's history: a change of a status, or an attempt to send a notification.
type Event struct {
	At       time.Time `json:"at"`
	Change   *Change   `json:"change,omitempty"`
	Delivery *Delivery `json:"delivery,omitempty"`
}

type Delivery struct {
	Notice  string `json:"notice"` // id of the notification
	Webhook string `json:"webhook"`
	Attempt int    `json:"attempt"`
	Error   string `json:"error,omitempty"` // "" is a success
	GivenUp bool   `json:"given_up,omitempty"`
}
