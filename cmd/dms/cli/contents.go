package cli

import (
	"fmt"
	"net/http"
	"net/url"
	"time"

	"dms/facade/api"
)

// This file counts the messages that a command deletes, for its prompt.

// describeContents lists everything that the deletion of a queue removes. Its messages in a dead-letter queue stay.
func (s *session) describeContents(q api.Queue) string {
	delayed := "an unknown number of delayed messages"
	var health api.Health
	if err := s.Call(s.cmd.Context(), http.MethodGet, "/health?queue_id="+q.ID, nil, &health); err == nil && len(health.Queues) == 1 {
		delayed = Counted(health.Queues[0].Scheduled, "delayed message")
	}
	ofGroups := "an unknown number of redriven messages and dead letters"
	if groups, err := s.GroupsWithOutcomes(s.cmd.Context(), q.ID); err == nil {
		var redriven, dead int64
		for _, g := range groups {
			redriven += api.Value(g.Outcomes).Redriven.Backlog
			dead += api.Value(g.DeadAvailable)
		}
		ofGroups = Counted(redriven, "redriven message") + ", " + Counted(dead, "dead letter")
	}
	return fmt.Sprintf("%s, %s, %s and %s", Counted(q.Messages, "stored message"), delayed, ofGroups, Counted(q.Groups, "group"))
}

// describeOlder says how many messages of a queue a retention period would delete now. Counting them needs the inspect permission.
func (s *session) describeOlder(q api.Queue, retention time.Duration) string {
	query := url.Values{"from_time": {time.Now().Add(-retention).UTC().Format(time.RFC3339)}, "limit": {"1"}, "include_last_sequence": {"true"}}
	var kept api.Page
	if err := s.Call(s.cmd.Context(), http.MethodGet, "/queues/"+q.ID+"/messages?"+query.Encode(), nil, &kept); err != nil {
		return "up to " + Counted(q.Messages, "message")
	}
	older := q.Messages
	if len(kept.Messages) > 0 {
		older -= int64(api.Value(kept.LastSequence) - kept.Messages[0].Sequence + 1)
	}
	return fmt.Sprintf("about %d of %d", max(older, 0), q.Messages)
}

// describeConsumed says how many messages of a queue all its groups have acknowledged. The groups' backlogs can differ, so it is a bound.
func (s *session) describeConsumed(q api.Queue) string {
	groups, _ := s.GroupsWithOutcomes(s.cmd.Context(), q.ID) // without them, the bound is all messages
	consumed := q.Messages
	for _, g := range groups {
		backlog := g.Available - api.Value(g.Outcomes).Redriven.Backlog
		consumed = min(consumed, q.Messages-backlog)
	}
	return fmt.Sprintf("up to %d of %d", max(consumed, 0), q.Messages)
}

// describeProjectContents says how much the project at a path stores.
func (s *session) describeProjectContents(path string) string {
	var p api.Project
	if err := s.Call(s.cmd.Context(), http.MethodGet, path+"?include_usage=true", nil, &p); err != nil || p.Usage == nil {
		return "of unknown size"
	}
	return fmt.Sprintf("%s in %s and %s", byteSize(p.Usage.StoredBytes), Counted(p.Usage.Queues, "queue"), Counted(p.Usage.Topics, "topic"))
}
