package cli

import (
	"encoding/json"
	"fmt"
	"math"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"dms/facade/api"
	"dms/mapping/domain"
)

// deletion describes an object that a command deletes, for the prompt and the output.
type deletion struct {
	Object string `json:"deleted"`
	// Dependents says of each object that refers to it what the deletion means.
	Dependents []string `json:"dependents"`
}

func newDeletion(format string, args ...any) *deletion {
	return &deletion{fmt.Sprintf(format, args...), []string{}}
}

func (d *deletion) affects(format string, args ...any) {
	d.Dependents = append(d.Dependents, fmt.Sprintf(format, args...))
}

// found reports whether a search for dependents has succeeded. A failure does not prevent the deletion.
func (d *deletion) found(kind string, err error) bool {
	if hasStatus(err, http.StatusForbidden) {
		d.affects("%s were not checked: the credential may not list them", kind)
	} else if err != nil {
		d.affects("%s were not checked: %v", kind, err)
	}
	return err == nil
}

// delete asks for confirmation, sends the request, and says what was deleted.
func (s *session) delete(path string, d *deletion) error {
	request, table := "", [][]string{{"deleted " + d.Object}}
	for _, dependent := range d.Dependents {
		request, table = request+"  "+Plain(dependent)+"\n", append(table, []string{"  " + dependent})
	}
	if err := s.confirm("%sDelete %s", request, Plain(d.Object)); err != nil {
		return err
	}
	if err := s.Call(s.cmd.Context(), http.MethodDelete, path, nil, nil); err != nil {
		return err
	}
	return s.Show(d, table)
}

func queueLabel(name string) string {
	if topic, ok := strings.CutPrefix(name, domain.TopicPrefix); ok {
		return fmt.Sprintf("topic %q", topic)
	}
	return fmt.Sprintf("queue %q", name)
}

func (s *session) deleteQueue(collection string, q api.Queue) error {
	d := newDeletion("%s with %s", queueLabel(q.Name), s.describeContents(q))
	var links api.Queue
	d.found("other queues", s.Call(s.cmd.Context(), http.MethodGet, queueDetailsPath(q.ID)+"&include_sources=true", nil, &links))
	for _, source := range links.DeadSources {
		d.affects("%s loses its dead-letter queue", queueLabel(source.Name))
	}
	for _, source := range links.Sources {
		s.findTargets(d, source, q)
	}
	if groups, err := s.Groups(s.cmd.Context(), q.ID); d.found("its groups", err) {
		queues, _ := s.Queues(s.cmd.Context())
		for _, g := range groups {
			if hasLiveTarget(g, queues) {
				d.affects("%s gets no more messages from it", groupTarget(g, groups))
			}
		}
	}
	s.findAlarms(d, "queue_id", q.ID)
	if keys, err := s.records("/access-keys", url.Values{}, "access_keys", math.MaxInt); d.found("access keys", err) {
		for _, key := range keys {
			var grants []record
			_ = json.Unmarshal(key["queues"], &grants) // a key with roles has none
			if slices.ContainsFunc(grants, func(grant record) bool { return cell(grant, "queue_id") == q.ID }) {
				d.affects("access key %s loses its permissions on it", cell(key, "id"))
			}
		}
	}
	return s.delete(collection+q.ID, d)
}

// hasLiveTarget reports whether a group has a target other than a deleted queue. queues is empty if the listing has failed.
func hasLiveTarget(g api.Group, queues []api.Queue) bool {
	t := g.Target
	if t == nil || t.Host != "" {
		return t != nil
	}
	return len(queues) == 0 || slices.ContainsFunc(queues, func(q api.Queue) bool {
		return q.ID == t.QueueID || t.QueueID == "" && q.Name == t.QueueName // a subscription can be bound by name
	})
}

func groupTarget(g api.Group, all []api.Group) string {
	if g.Target.Host == "" {
		return queueLabel(g.Target.QueueName)
	}
	return fmt.Sprintf("the endpoint of group %q", groupLabel(g, all))
}

// findTargets adds the groups of a source that deliver to a queue.
func (s *session) findTargets(d *deletion, source api.Ref, q api.Queue) {
	groups, err := s.Groups(s.cmd.Context(), source.ID)
	d.found("the groups of "+queueLabel(source.Name), err)
	for _, g := range groups {
		switch t := g.Target; {
		case t == nil:
		case t.QueueName == q.Name && !isSNS(g):
			d.affects("group %q of %s loses its target", g.Name, queueLabel(source.Name))
		case t.QueueName == q.Name && t.DeadLetterQueue != "" && t.DeadLetterQueue != q.Name:
			d.affects("its subscription to %s stays, and sends new messages to the dead-letter queue %q", queueLabel(source.Name), t.DeadLetterQueue)
		case t.QueueName == q.Name:
			d.affects("its subscription to %s stays, and keeps new messages as its dead letters", queueLabel(source.Name))
		case t.DeadLetterQueue == q.Name:
			d.affects("subscription %q of %s loses its dead-letter queue", groupLabel(g, groups), queueLabel(source.Name))
		}
	}
}

func (s *session) findAlarms(d *deletion, field, id string) {
	alarms, err := s.records("/alarms", url.Values{}, "alarms", math.MaxInt)
	d.found("alarms", err)
	for _, a := range alarms {
		if cell(a, field) == id {
			d.affects("alarm %q has nothing left to watch", cell(a, "name"))
		}
	}
}

func (s *session) deleteGroup(queueID string, g api.Group, label string) error {
	d := newDeletion("%s with a backlog of %s and %s", label, Counted(g.Available, "message"), Counted(api.Value(g.DeadAvailable), "dead letter"))
	if g.Target != nil && !isSNS(g) {
		if queues, _ := s.Queues(s.cmd.Context()); hasLiveTarget(g, queues) {
			d.affects("%s gets no more messages from it", groupTarget(g, nil))
		}
	}
	s.findAlarms(d, "group_id", g.ID)
	return s.delete("/queues/"+queueID+"/groups/"+g.ID, d)
}
