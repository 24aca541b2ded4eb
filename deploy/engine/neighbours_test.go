package engine

import (
	"slices"
	"testing"
	"time"
)

func TestAMemberIsDeadWhenItsRoutesAreGone(t *testing.T) {
	b, c := route{"b", "b1"}, route{"c", "c1"}
	type look struct {
		routes []route
		after  time.Duration // since the one before; 0 is as always
		died   []string
	}
	all, noB, alone := []route{b, c}, []route{c}, []route(nil)
	steps := func(looks ...look) []look {
		return append(slices.Repeat([]look{{routes: all}}, int(settleFor/routesEvery)+2), looks...)
	}
	for name, row := range map[string]struct {
		looks []look
		dead  []string // in the end
	}{
		"all are there": {steps(look{routes: all}), nil},
		"one dies":      {steps(look{routes: noB}, look{routes: noB}, look{routes: noB, died: []string{"b"}}, look{routes: noB}), []string{"b"}},
		"a route is made anew": {
			steps(look{routes: noB}, look{routes: noB}, look{routes: all}, look{routes: noB}, look{routes: noB}), nil,
		},
		"one that was taken for dead comes back": {
			steps(look{routes: noB}, look{routes: noB}, look{routes: noB, died: []string{"b"}}, look{routes: all}), nil,
		},
		"one starts anew between two looks": {
			steps(look{routes: []route{{"b", "b2"}, c}, died: []string{"b"}}, look{routes: []route{{"b", "b2"}, c}}), []string{"b"},
		},
		"one starts anew after its death was noticed": {
			steps(look{routes: noB}, look{routes: noB}, look{routes: noB, died: []string{"b"}}, look{routes: []route{{"b", "b2"}, c}}), nil,
		},
		"the member is cut off": {steps(look{routes: alone}, look{routes: alone}, look{routes: alone}, look{routes: alone}), nil},
		"the member is cut off, and the others come back one after the other": {
			steps(look{routes: alone}, look{routes: alone}, look{routes: alone}, look{routes: noB}, look{routes: noB}, look{routes: noB}, look{routes: noB}, look{routes: all}), nil,
		},
		"the process was stopped, and the others come back one after the other": {
			steps(look{routes: all, after: 10 * time.Second}, look{routes: all}, look{routes: noB}, look{routes: noB}, look{routes: noB}, look{routes: noB}), nil,
		},
		"the process was stopped for just long enough to lose routes": {
			steps(look{routes: all, after: 1850 * time.Millisecond}, look{routes: noB}, look{routes: noB}, look{routes: noB}, look{routes: noB}), nil,
		},
		"the cluster has just been started": {[]look{{routes: all}, {routes: all}, {routes: noB}, {routes: noB}, {routes: noB}, {routes: noB}}, nil},
		"the process was slow": {
			steps(look{routes: noB, after: time.Second}, look{routes: noB}, look{routes: noB, died: []string{"b"}}), []string{"b"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			now := time.Now()
			n := neighbours{size: 3}
			for i, l := range row.looks {
				now = now.Add(max(l.after, routesEvery))
				if died, _ := n.look(now, l.routes); !slices.Equal(died, l.died) {
					t.Errorf("at look %d %v died, want %v", i+1, died, l.died)
				}
			}
			for _, member := range []string{"b", "c"} {
				if _, dead := n.dead(raftID(member)); dead != slices.Contains(row.dead, member) {
					t.Errorf("%s is dead in the end: %t", member, dead)
				}
			}
		})
	}
}

// acquaint has a member know others for long enough, and returns the time after that.
func acquaint(n *neighbours, now time.Time, routes []route) time.Time {
	for end := now.Add(settleFor + 2*routesEvery); now.Before(end); now = now.Add(routesEvery) {
		n.look(now, routes)
	}
	return now
}
