package cli

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"net/url"
	"slices"
	"strings"

	"dms/facade/api"
	"dms/mapping/domain"
	"dms/tenancy/audit"
)

// auditNames maps the IDs in audit records to names. An object that has been deleted keeps its ID, unless a record has its name.
type auditNames struct {
	// load returns the records of a listing, or none if the caller may not read it.
	load   func(path, field string) []record
	loaded map[string]bool
	byID   map[string]string
	// recorded has the names in the record that is being described, which take precedence.
	recorded map[string]string
}

func (s *session) auditNames() *auditNames {
	return &auditNames{loaded: make(map[string]bool), byID: make(map[string]string), load: func(path, field string) []record {
		all, _ := s.records(path, url.Values{}, field, math.MaxInt)
		return all
	}}
}

func (n *auditNames) name(path, field, id string) string {
	if name := n.recorded[id]; name != "" {
		return name
	}
	if n.byID[id] == "" && !n.loaded[path] {
		n.loaded[path] = true
		all := n.load(path, field)
		for _, r := range all {
			n.byID[cell(r, "id")] = cell(r, "name")
		}
		if groups, err := decodeRecords[api.Group](all, nil); field == "groups" && err == nil {
			for _, g := range groups {
				n.byID[g.ID] = groupLabel(g, groups)
			}
		}
	}
	return cmp.Or(n.byID[id], id)
}

func (n *auditNames) queue(id string) string {
	name := n.name("/queues", "queues", id)
	if topic, ok := strings.CutPrefix(name, domain.TopicPrefix); ok {
		return "topic " + topic
	}
	return "queue " + name
}

func queuesOf(o audit.Object) []string {
	if o.Queue != "" {
		return append([]string{o.Queue}, o.Queues...)
	}
	return o.Queues
}

func auditTable(records []audit.Record, n *auditNames) [][]string {
	for _, r := range records {
		for id, name := range r.Object.Names {
			n.byID[id] = cmp.Or(n.byID[id], name)
		}
		if ids := queuesOf(r.Object); len(ids) == len(r.Object.QueueNames) {
			for i, id := range ids {
				n.byID[id] = r.Object.QueueNames[i]
			}
		}
	}
	table := [][]string{{"TIME", "ACTOR", "ACTION", "RESULT", "DETAILS"}}
	for _, r := range records {
		if r.Kind != audit.Change {
			table = append(table, countsRow(r))
			continue
		}
		action, result := r.Action, "ok"
		if r.DryRun {
			action += " (dry run)"
		}
		if r.Status >= 300 {
			result = strings.TrimSpace(number(r.Status) + " " + r.Code)
		}
		table = append(table, []string{moment(r.Time), actorName(r.Actor), action, result, n.describe(r.Object)})
	}
	return table
}

func actorName(a audit.Actor) string { return cmp.Or(a.Subject, a.KeyID, a.Client, "-") }

func (n *auditNames) describe(o audit.Object) string {
	var parts []string
	n.recorded = o.Names
	add := func(label, value string) {
		if value != "" {
			parts = append(parts, label+value)
		}
	}
	if o.Project != "" {
		add("project ", n.name(projectsPath, "projects", string(o.Project)))
	}
	for _, id := range queuesOf(o) {
		if id == o.Queue || len(o.Changes) == 0 || o.MoreChanges > 0 { // otherwise the changes name it
			add("", n.queue(id))
		}
	}
	for _, id := range o.Groups {
		if o.Queue != "" {
			id = n.name("/queues/"+url.PathEscape(o.Queue)+"/groups", "groups", id)
		}
		add("group ", id)
	}
	if o.Alarm != "" {
		add("alarm ", n.name("/alarms", "alarms", o.Alarm))
	}
	add("node ", o.Member)
	add("access key ", o.AccessKey)
	add("token ", o.Token)
	if o.Sequence != 0 {
		add("message ", number(o.Sequence))
	}
	if o.Messages != nil {
		add("", Counted(*o.Messages, "message"))
	}
	add("from ", strings.ReplaceAll(o.Source, "_", " "))
	if o.Destination == "sources" {
		add("to ", "the source queues")
	} else if o.Destination != "" {
		add("to ", n.queue(o.Destination))
	}
	if len(o.Changes) > 0 {
		return describeChanges(strings.Join(parts, ", "), o)
	}
	if o.Unchanged {
		return strings.Join(append(parts, "no changes"), ", ")
	}
	for _, id := range o.Targets {
		add("to ", n.queue(id))
	}
	add("to ", strings.Join(o.Endpoints, ", "))
	return cmp.Or(strings.Join(append(parts, o.Attributes...), ", "), "-")
}

// describeChanges appends a record's changes to the description of its object.
func describeChanges(text string, o audit.Object) string {
	for i, c := range o.Changes {
		switch {
		case i > 0 && c.Of == o.Changes[i-1].Of:
			text += ", "
		case c.Of != "":
			text = strings.TrimPrefix(text+"; "+c.Of+": ", "; ")
		case i > 0:
			text += "; "
		default:
			text += ": "
		}
		switch {
		case c.From != "":
			text += c.Field + " " + c.From + " -> " + cmp.Or(c.To, "(none)")
		case c.To != "":
			text += c.Field + "=" + c.To
		case c.Field == "created", c.Field == "deleted":
			text += c.Field
		default:
			text += c.Field + " changed"
		}
	}
	if o.MoreChanges > 0 {
		text += "; and " + Counted(o.MoreChanges, "more change")
	}
	return text
}

// shownCounts is how many kinds of calls the row of a refusal or use record names.
const shownCounts = 3

// countsRow folds a refusal or use record into its total and its most frequent calls.
func countsRow(r audit.Record) []string {
	var total int64
	calls, actors := make(map[string]int64), make(map[string]bool)
	for _, c := range r.Counts {
		total += c.Calls
		calls[strings.TrimSpace(cmp.Or(c.Action, "other")+" "+c.Code)] += c.Calls
		actors[actorName(c.Actor)] = true
	}
	kinds := slices.SortedFunc(maps.Keys(calls), func(a, b string) int { return cmp.Or(cmp.Compare(calls[b], calls[a]), cmp.Compare(a, b)) })
	var parts []string
	for _, kind := range kinds[:min(len(kinds), shownCounts)] {
		parts = append(parts, fmt.Sprintf("%d %s", calls[kind], kind))
	}
	if more := len(kinds) - shownCounts; more > 0 {
		parts = append(parts, "and "+Counted(more, "other kind"))
	}
	actor, result := Counted(len(actors), "actor"), "ok"
	if len(actors) == 1 {
		actor = actorName(r.Counts[0].Actor)
	}
	if r.Kind == audit.Rejection {
		result = "rejected"
	}
	return []string{moment(r.Time), actor, Counted(total, "call"), result, strings.Join(parts, ", ")}
}
