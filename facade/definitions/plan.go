package definitions

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"dms/facade/service"
	"dms/mapping/domain"
	"dms/mapping/policy"
	"dms/monitor/alarm"
)

// Actions of a Change.
const (
	Create    = "create"
	Update    = "update"
	Unchanged = "unchanged"
	// Differs means that a setting is not applied, because it is immutable or would delete messages. The others are applied.
	Differs = "differs"
)

type Change struct {
	Kind    string   `json:"kind"`
	Name    string   `json:"name"`
	Action  string   `json:"action"`
	Details []string `json:"details"`
	// Kept are the details about settings that are not applied. Unlike the others, they have no URL and may be logged.
	Kept []string `json:"-"`
}

// phase orders steps. The steps of one phase may run concurrently for different objects.
type phase int

const (
	putQueues phase = iota
	linkQueues
	addRoutes // after linkQueues, which may remove a hop that would make a new target the second one
	putAlarms
	resetFields
	deleteGroups // and alarms
	deleteQueues
	phases
)

// item is the part of a plan that concerns one object.
type item struct {
	Change
	position
	plan  *plan
	queue *queueState // nil for an alarm
	steps [phases][]func(context.Context) error
	// routes holds the filters and targets that the steps write, by group name.
	routes map[string]domain.Routing
	// updates and needs say which actions the steps need in the access policy.
	updates bool
	needs   []policy.Action
}

type plan struct {
	Project
	state
	problems
	ctx      context.Context // of the planning; steps have their own
	items    []*item
	warnings warnings
	// references plan the links between objects, once all queues are known.
	references []func()
	hopChecks  []func(domain.Hops)
	filters    map[string]error // the result of compiling each filter, which aliases can repeat
	newAlarms  map[string]int   // how many alarms with the same scope and settings the file adds

	owner, adopt string
	prune        bool
	blind        bool // see planBlindly
	// comparisons list the extra fields of the file's queues and topics, once their links are checked.
	comparisons []func()
	extras      []*Extra
	named       map[*domain.Group]*domain.Routing // the groups in the file, with their routing after pruning
	namedAlarms map[alarm.ID]bool
	needed      map[string]string // why a queue, or a "queue/group", must not be deleted
}

func (p *plan) newItem(kind, name string, at position) *item {
	it := &item{Change: Change{Kind: kind, Name: name, Action: Unchanged, Details: []string{}}, position: at, plan: p, routes: make(map[string]domain.Routing)}
	p.items = append(p.items, it)
	return it
}

func (it *item) String() string { return fmt.Sprintf("%s %.80q", it.Kind, it.Name) }

// reject records a problem, which prevents all changes.
func (it *item) reject(format string, args ...any) {
	it.plan.add(it.line, "%s: %s", it, fmt.Sprintf(format, args...))
}

// check rejects the object if a field is invalid, and reports whether it is valid.
func (it *item) check(field string, err error) bool {
	if err != nil {
		it.reject("%s: %s", field, reason(err))
	}
	return err == nil
}

func (it *item) warn(format string, args ...any) {
	it.plan.warnings.add(it.String(), format, args...)
}

func (it *item) note(format string, args ...any) {
	it.Details = append(it.Details, fmt.Sprintf(format, args...))
}

// changes reports whether a field gets a new value, and notes that for an existing object.
func changes[T comparable](it *item, field string, from, to T) bool {
	if from != to && it.Action != Create {
		it.note("%s: %q -> %q", field, fmt.Sprint(from), fmt.Sprint(to))
	}
	return from != to
}

// keeps notes a setting that is not applied.
func (it *item) keeps(field string, value any, why string) {
	it.Action = Differs
	it.note("%s stays %v: %s", field, value, why)
	it.Kept = append(it.Kept, it.Details[len(it.Details)-1])
}

func (it *item) do(when phase, step func(context.Context) error) {
	it.updates = true
	if it.steps[when] = append(it.steps[when], step); it.Action == Unchanged {
		it.Action = Update
	}
}

func newPlan(ctx context.Context, project Project, f File, o Options, m *meter, none problems) (_ *plan, err error) {
	queues, topics := make(map[string]bool), make(map[string]bool)
	for _, q := range f.Queues {
		queues[q.Name] = true
	}
	for _, t := range f.Topics {
		topics[domain.TopicPrefix+t.Name] = true
	}
	watched := make(map[string]bool)
	for _, a := range f.Alarms {
		watched[a.Queue] = true
	}
	p := &plan{
		Project: project, ctx: ctx, problems: none, warnings: warnings{texts: slices.Clone(f.warnings)}, owner: f.Owner, adopt: o.Adopt, prune: o.Prune != "",
		filters: make(map[string]error), newAlarms: make(map[string]int),
		named: make(map[*domain.Group]*domain.Routing), namedAlarms: make(map[alarm.ID]bool), needed: make(map[string]string),
	}
	p.checkOwner(f)
	named := func(name string) bool { return queues[name] || topics[name] || watched[name] }
	if p.state, err = project.read(ctx, named); err != nil {
		return nil, err
	}
	if p.forViewer() {
		if err := p.enforceDescribe(named); err != nil {
			return nil, err
		}
		p.ctx = service.ForPreview(ctx)
	}
	p.checkQuota("queue", len(p.queues)-p.topics(), p.Limits.Queues, queues)
	if p.checkQuota("topic", p.topics(), p.Limits.AllowedTopics(), topics); p.err() != nil { // before the costly checks
		return nil, p.err()
	}
	if err := m.charge(f.planMemory()); err != nil {
		return nil, err
	}
	if f.lacksSecrets || p.forViewer() {
		p.planBlindly(&f)
	}
	p.planQueues(ctx, slices.SortedStableFunc(slices.Values(f.Queues), func(a, b Queue) int { return cmp.Compare(a.Name, b.Name) }))
	p.planTopics(ctx, slices.SortedStableFunc(slices.Values(f.Topics), func(a, b Topic) int { return cmp.Compare(a.Name, b.Name) }))
	for _, resolve := range p.references {
		if ctx.Err() == nil {
			resolve()
		}
	}
	for _, it := range p.items {
		if ctx.Err() == nil {
			it.checkRoutingSize()
		}
	}
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	if err := p.checkHops(ctx); err != nil {
		return nil, err
	}
	for i := 0; i < len(p.comparisons) && len(p.listed) == 0; i++ {
		p.comparisons[i]()
	}
	if err := p.planAlarms(ctx, slices.SortedStableFunc(slices.Values(f.Alarms), compareAlarms)); err != nil {
		return nil, err
	}
	if p.err() != nil { // a warning may name the cause
		p.listed = append(p.listed, f.warnings...)
		return p, p.err()
	}
	p.planDeletions()
	return p, p.enforcePolicies()
}

// checkQuota rejects a file that would take the project above its number of queues or topics.
func (p *plan) checkQuota(kind string, existing, limit int, named map[string]bool) {
	maps.DeleteFunc(named, func(name string, _ bool) bool { return p.queues[name] != nil })
	if n := existing + len(named); n > max(existing, limit) {
		p.add(0, "the project's %s limit is %d, but the file needs %d: ask the operator to raise it", kind, limit, n)
	}
}
