package main

import (
	"context"
	"fmt"
	"slices"
	"strings"
)

// The values of -phases. "tenth" runs the other chosen phases, except the drain and the purge, with a tenth of the messages first.
const (
	defaultPhases = "tenth,fill,crash,consume,rebuild,purge"
	allPhases     = defaultPhases + ",drain"
)

// phase is a step that can be repeated after an interruption.
type phase struct {
	name   string
	chosen bool
	run    func(context.Context) (result string, err error)
}

// parsePhases returns the set of names in a list with commas.
func parsePhases(list string) (map[string]bool, error) {
	chosen := map[string]bool{}
	for name := range strings.SplitSeq(list, ",") {
		if !slices.Contains(strings.Split(allPhases, ","), name) {
			return nil, fmt.Errorf("-phases has the unknown phase %q; choose from %s", name, allPhases)
		}
		chosen[name] = true
	}
	if !chosen["fill"] {
		return nil, fmt.Errorf(`-phases %q lacks "fill", which the other phases need`, list)
	}
	if chosen["drain"] && chosen["purge"] {
		return nil, fmt.Errorf(`-phases %q has both "drain" and "purge", which each empty the queues`, list)
	}
	return chosen, nil
}

// remainingPhases returns the chosen phases that come after the last completed one.
func (r *backlogRun) remainingPhases(chosen map[string]bool) []phase {
	pass := func(total int, wanted bool) []phase {
		name := func(what string) string { return fmt.Sprintf("%d: %s", total, what) }
		return []phase{
			{name("fill"), wanted, func(ctx context.Context) (string, error) { return r.fillBacklog(ctx, total) }},
			{name("kill -9 all nodes"), wanted && chosen["crash"], r.crash},
			{name("consume cold"), wanted && chosen["consume"], r.consumeBacklog},
			{name("consume warm"), wanted && chosen["consume"], r.consumeBacklog},
			{name("consume a short queue"), wanted && chosen["consume"], r.consumeShort},
			{name("rebuild one disk"), wanted && chosen["rebuild"], r.rebuild},
		}
	}
	all := slices.Concat(
		[]phase{{"create queues", true, r.createQueues}},
		pass(r.o.backlog/10, chosen["tenth"]),
		pass(r.o.backlog, true),
		[]phase{{"drain", chosen["drain"], r.drain}, {"purge", chosen["purge"], r.purge}},
	)
	if done := r.state.Results; len(done) > 0 {
		all = all[1+slices.IndexFunc(all, func(p phase) bool { return p.name == done[len(done)-1].Name }):]
	}
	return slices.DeleteFunc(all, func(p phase) bool { return !p.chosen })
}
