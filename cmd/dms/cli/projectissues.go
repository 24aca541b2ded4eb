package cli

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"dms/facade/api"
	"dms/facade/client"
	"dms/monitor/alarm"
	"dms/monitor/overview"
)

// issueNotes lists the project's issues under a heading, which also counts the groups that need attention.
func issueNotes(groups int, issues []string) []string {
	if len(issues) == 0 {
		return nil
	}
	heading := Counted(groups+len(issues), "issue")
	if groups > 0 {
		heading += ": " + Counted(groups, "group") + " in the table, and the following"
	}
	notes := []string{heading + ":"}
	for _, issue := range issues {
		notes = append(notes, "- "+issue)
	}
	return notes
}

// projectIssues describes what needs attention apart from the groups. It omits what the caller may not read.
func (s *session) projectIssues() []string {
	var alarms api.AlarmList
	var quotas api.Quotas
	var keys api.AccessKeyList
	sources := []struct {
		name, path string
		into       any
	}{{"alarms", "/alarms", &alarms}, {"quotas", quotasPath, &quotas}, {"access keys", "/access-keys", &keys}}
	failures := make([]error, len(sources))
	var requests sync.WaitGroup
	for i, source := range sources {
		requests.Go(func() { failures[i] = s.Call(s.cmd.Context(), http.MethodGet, source.path, nil, source.into) })
	}
	requests.Wait()
	for i, err := range failures {
		if e, ok := errors.AsType[*client.Error](err); err != nil && (!ok || e.Status != http.StatusForbidden) {
			s.cmd.PrintErrln(Plain(fmt.Sprintf("warning: %s are unavailable: %v", sources[i].name, err)))
		}
	}
	return slices.Concat(alarmIssues(alarms.Alarms), quotaIssues(quotas), keyIssues(keys.AccessKeys, time.Now()))
}

func queueIssues(queues []api.QueueStats) (issues []string) {
	for _, q := range queues {
		if q.Full {
			issues = append(issues, fmt.Sprintf("%s has reached its max_bytes, and rejects sends; consume its messages, or raise --max-bytes", q.Name))
		}
	}
	return issues
}

func alarmIssues(alarms []api.Alarm) (issues []string) {
	for _, a := range alarms {
		firing := fmt.Sprintf("%s alarm %q is firing for %s", a.Severity, a.Name, firingTargets(a))
		switch a.Status {
		case string(alarm.Firing):
			issues = append(issues, firing)
		case "muted":
			issues = append(issues, firing+", but is muted until "+moment(time.UnixMilli(api.Value(a.MutedUntil))))
		}
		if a.Enabled && len(a.Errors) > 0 {
			issues = append(issues, fmt.Sprintf("a notification of alarm %q has failed: %s", a.Name, strings.Join(a.Errors, "; ")))
		}
	}
	return issues
}

// namedTargets limits the queues and groups that the line of an alarm names.
const namedTargets = 3

func firingTargets(a api.Alarm) string {
	var names []string
	for _, t := range a.Targets {
		if t.Status == alarm.Firing {
			names = append(names, strings.TrimSpace(t.QueueName+" "+t.GroupName))
		}
	}
	if more := len(names) - namedTargets; more > 0 {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:namedTargets], ", "), more)
	}
	return strings.Join(names, ", ")
}

// quotaIssues includes a quota of 0, which is always full.
func quotaIssues(all api.Quotas) (issues []string) {
	q := all.Quotas
	if s := q.Storage; s != nil && (s.Used >= s.Quota || percentUsed(*s) >= overview.NearlyFull) {
		issues = append(issues, fmt.Sprintf("the project stores %s; a send fails if it does not fit", storageText(*s)))
	}
	addIfFull := func(objects string, used, quota int64) {
		if used >= quota {
			issues = append(issues, fmt.Sprintf("the quota of %s is full: %d of %d", objects, used, quota))
		}
	}
	for _, queues := range q.Resources {
		addIfFull("queues", queues.Used, queues.Quota)
	}
	if t := q.Topics; t != nil {
		addIfFull("topics", int64(t.Used), int64(t.Quota))
	}
	if a := q.Alarms; a != nil {
		addIfFull("alarms", a.Used, a.Quota)
	}
	if r := q.Rates; r != nil && r.Traffic.Rejected > 0 {
		issues = append(issues, perSecond(r.Traffic.Rejected)+" requests per second are being rejected; to see the limits: dms quota")
	}
	return issues
}

func keyIssues(keys []api.AccessKey, now time.Time) (issues []string) {
	for _, k := range keys {
		if k.Expires == nil || k.Expires.After(now) {
			continue
		}
		name := k.ID
		if k.Description != "" {
			name += fmt.Sprintf(" (%s)", k.Description)
		}
		issues = append(issues, fmt.Sprintf("access key %s expired at %s", name, moment(*k.Expires)))
	}
	return issues
}
