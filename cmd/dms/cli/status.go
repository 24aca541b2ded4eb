package cli

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"dms/facade/api"
	"dms/facade/client"

	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"
)

// statusLine is a group that needs attention or has a backlog; or a queue with messages and no group.
type statusLine struct {
	Queue   string `json:"queue"`
	Group   string `json:"group"`
	Waiting int64  `json:"waiting"`
	Dead    int64  `json:"dead_letters"`
	*groupHealth
	DeliveryState string `json:"delivery_state,omitempty"`

	label, delivery string
	target          *api.GroupTarget
}

func (l statusLine) health() groupHealth { return *cmp.Or(l.groupHealth, &groupHealth{Health: "-"}) }

func compareStatus(a, b statusLine) int {
	return cmp.Or(cmp.Compare(b.health().rank(), a.health().rank()), cmp.Compare(b.Waiting, a.Waiting), cmp.Compare(b.Dead, a.Dead),
		cmp.Compare(a.Queue, b.Queue), cmp.Compare(a.label, b.label))
}

func newStatus() *cobra.Command {
	var allProjects bool
	cmd := call("status", "Show what needs attention, and the groups with a backlog, worst first", func(s *session, _ []string) error {
		if allProjects {
			return s.showServiceStatus()
		}
		report, unavailable := s.healthReport("")
		all, err := s.statusLines(report, unavailable)
		if err != nil {
			return err
		}
		slices.SortFunc(all, compareStatus)
		table := [][]string{slices.Concat([]string{"QUEUE", "GROUP"}, healthHeader, backlogHeader, []string{"DELIVERY"})}
		var notes []string
		unhealthy := 0
		for _, l := range all {
			h := l.health()
			table = append(table, slices.Concat([]string{l.Queue, l.label}, h.healthCells(), h.backlogCells(l.Waiting, l.Dead), []string{l.delivery}))
			if h.NeedsAttention {
				unhealthy++
			}
			if !h.SharedTopic {
				for _, advice := range h.advice(l.Queue, l.Group) {
					notes = append(notes, l.Queue+" "+l.label+": "+advice)
				}
			}
			if h.NeedsAttention && l.target != nil && (api.Value(l.target.Status).Failing || h.state() == "failing") && lastFailure(l.target) != "" {
				notes = append(notes, l.Queue+" "+l.label+": "+lastFailure(l.target))
				notes = append(notes, responseNote(l.target)...)
			}
		}
		if len(all) == 0 {
			table = [][]string{{"no backlog and no dead letters"}}
		}
		issues := append(queueIssues(report.Queues), s.projectIssues()...)
		if s.format != "table" { // the result is a list of groups
			for _, issue := range issues {
				s.cmd.PrintErrln("warning:", Plain(issue))
			}
		}
		notes = append(notes, issueNotes(unhealthy, issues)...)
		return s.showWithNotes(all, table, notes)
	}, "dms status", "dms status --all-projects")
	cmd.Flags().BoolVar(&allProjects, "all-projects", false, "show what needs attention in all projects, and the busiest ones (operator role)")
	return cmd
}

// sharedLines returns the subscriptions to topics of other projects that need attention or have a backlog there.
func (s *session) sharedLines(report healthReport, queues []api.Queue) []statusLine {
	all := []statusLine{}
	for _, g := range report.Groups {
		if !g.SharedTopic || !g.NeedsAttention && g.Available == 0 {
			continue
		}
		line := statusLine{Queue: g.MissingQueue, Group: g.Name, Waiting: g.Available, Dead: g.Dead, groupHealth: &g.groupHealth, label: "from " + g.Name, delivery: "-"}
		if i := slices.IndexFunc(queues, func(q api.Queue) bool { return q.ID == g.Queue }); i >= 0 {
			line.Queue = queues[i].Name
			if g.NeedsAttention {
				line.target = s.sharedTarget(queues[i], g.Name)
			}
		} else {
			line.delivery = "the queue does not exist"
		}
		all = append(all, line)
	}
	return all
}

// sharedTarget returns the status of a queue's subscription to the topic ACCOUNT:NAME, or nil if it cannot be read.
func (s *session) sharedTarget(q api.Queue, topic string) *api.GroupTarget {
	list, _ := s.sharedTopics(q) // it only explains the health
	for _, t := range list.Topics {
		if strings.HasSuffix(t.ARN, ":"+topic) {
			return &api.GroupTarget{Status: t.Status}
		}
	}
	return nil
}

// statusLines takes the lines from the health report. It lists a queue's groups only if the report lacks something that they show.
func (s *session) statusLines(report healthReport, unavailable error) ([]statusLine, error) {
	queues, groups := make([]api.Queue, len(report.Queues)), make(map[string][]reportedGroup, len(report.Queues))
	for i, q := range report.Queues {
		queues[i] = api.Queue{ID: string(q.ID), Name: q.Name, Messages: q.Messages}
		groups[string(q.ID)] = nil
	}
	for _, g := range report.Groups {
		if !g.SharedTopic {
			groups[g.Queue] = append(groups[g.Queue], g)
		}
	}
	if !report.Complete {
		var err error
		if queues, err = s.Queues(s.cmd.Context()); err != nil {
			return nil, err
		}
	}
	s.warnOfNoHealth(unavailable)
	all := s.sharedLines(report, queues)
	var unclear []api.Queue
	for _, q := range queues {
		reported, known := groups[q.ID]
		if lines, ok := reportedLines(q, reported); ok && (known || q.Groups == 0) {
			all = append(all, lines...)
		} else {
			unclear = append(unclear, q)
		}
	}
	listed, err := s.listedLines(unclear, report.index())
	return append(all, listed...), err
}

// reportedLines returns a queue's lines, unless they need the listing of its groups: for delivery settings or for dead letters.
func reportedLines(q api.Queue, groups []reportedGroup) (lines []statusLine, ok bool) {
	if len(groups) == 0 {
		return linesWithoutGroup(q), true
	}
	for _, g := range groups {
		if !g.isShown(g.Available, g.Dead) {
			continue
		}
		if g.Dead > 0 || g.DeadQueue || api.ValueOr(g.HasDeliverySettings, true) {
			return nil, false
		}
		lines = append(lines, statusLine{Queue: q.Name, Group: g.Name, Waiting: g.Available, groupHealth: &g.groupHealth, label: g.Name, delivery: "-"})
	}
	return lines, true
}

func linesWithoutGroup(q api.Queue) []statusLine {
	if q.Messages == 0 {
		return nil
	}
	return []statusLine{{Queue: q.Name, Waiting: q.Messages, label: "(none)", delivery: "-"}}
}

func (h groupHealth) isShown(backlog, deadLetters int64) bool {
	return h.NeedsAttention || backlog > 0 || deadLetters > 0 || api.Value(h.Delayed) > 0
}

// concurrentListings is how many queues "dms status" asks for their groups at a time.
const concurrentListings = 8

// listedLines returns the lines of some queues from the listings of their groups.
func (s *session) listedLines(queues []api.Queue, health func(group string) groupHealth) (all []statusLine, _ error) {
	listings, rejections := make([][]api.Group, len(queues)), make([]*client.Error, len(queues))
	requests, ctx := errgroup.WithContext(s.cmd.Context())
	requests.SetLimit(concurrentListings)
	for i, q := range queues {
		requests.Go(func() (err error) {
			listings[i], err = s.Groups(ctx, q.ID)
			if e, ok := errors.AsType[*client.Error](err); ok && (e.Status == http.StatusForbidden || e.Status == http.StatusNotFound) {
				rejections[i], err = e, nil // such as by the queue's policy, or because it was just deleted
			}
			return err
		})
	}
	if err := requests.Wait(); err != nil {
		return nil, err
	}
	for i, q := range queues {
		groups := listings[i]
		if e := rejections[i]; e != nil {
			s.cmd.PrintErrln(Plain(fmt.Sprintf("warning: queue %q is omitted: %s", q.Name, e.Message)))
		} else if len(groups) == 0 {
			all = append(all, linesWithoutGroup(q)...)
		}
		for _, g := range groups {
			if h := health(g.ID); h.isShown(g.Available, api.Value(g.DeadAvailable)) {
				all = append(all, statusLine{q.Name, g.Name, g.Available, h.deadLetters(g), &h, g.DeliveryState, groupLabel(g, groups), deliveryCell(g), g.Target})
			}
		}
	}
	return all, nil
}
