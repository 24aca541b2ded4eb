package cli

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"dms/facade/api"
	"dms/mapping/domain"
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
		ofGroups = Counted(redriven, "redriven message") + ", " + s.describeDeadLetters(q, dead)
	}
	return fmt.Sprintf("%s, %s, %s and %s", Counted(q.Messages, "stored message"), delayed, ofGroups, Counted(q.Groups, "group"))
}

// describeDeadLetters adds the dead letters that a queue stores as a dead-letter queue to those that its groups store.
func (s *session) describeDeadLetters(q api.Queue, ofGroups int64) string {
	if q.Messages == 0 || strings.HasPrefix(q.Name, domain.TopicPrefix) {
		return Counted(ofGroups, "dead letter")
	}
	counted, err := s.Purge(s.cmd.Context(), q.ID, api.Purge{Source: string(domain.InDead), DryRun: true})
	switch {
	case err != nil:
		return "at least " + Counted(ofGroups, "dead letter")
	case counted.OfOtherQueues == 0:
		return Counted(ofGroups, "dead letter")
	}
	return fmt.Sprintf("%s (%d among the stored messages)", Counted(ofGroups+counted.OfOtherQueues, "dead letter"), counted.OfOtherQueues)
}

// describeOlder says how many messages of a queue a retention period would delete now. Counting them needs the inspect permission.
// It subtracts sequences, and consumed messages can leave gaps between those, so it is a bound.
func (s *session) describeOlder(q api.Queue, retention time.Duration) string {
	cutoff := time.Now().Add(-retention).UTC().Format(time.RFC3339Nano)
	last, err := s.peekSequence(q, url.Values{"order": {"newest"}, "from_time": {cutoff}})
	if err == nil && last == 0 {
		return fmt.Sprintf("up to 0 of %d", q.Messages)
	}
	older := q.Messages
	if first, err := s.peekSequence(q, url.Values{}); err == nil && 0 < first && first <= last {
		older = min(older, int64(last-first+1))
	}
	return fmt.Sprintf("up to %d of %d", older, q.Messages)
}

// peekSequence returns the sequence of the first message that a peek finds, or 0 if it finds none.
func (s *session) peekSequence(q api.Queue, query url.Values) (uint64, error) {
	query.Set("limit", "1")
	var page api.Page
	err := s.Call(s.cmd.Context(), http.MethodGet, "/queues/"+q.ID+"/messages?"+query.Encode(), nil, &page)
	if err != nil || len(page.Messages) == 0 {
		return 0, err
	}
	return page.Messages[0].Sequence, nil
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
