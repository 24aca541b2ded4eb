package engine

import (
	"slices"
	"testing"
	"time"
)

func TestPeerWithoutRoutesIsDetectedAsDown(t *testing.T) {
	b, c := route{"b", "b1"}, route{"c", "c1"}
	type poll struct {
		routes []route
		after  time.Duration // time since the previous poll; 0 means the normal interval
		died   []string
	}
	all, noB, alone := []route{b, c}, []route{c}, []route(nil)
	steps := func(polls ...poll) []poll {
		return append(slices.Repeat([]poll{{routes: all}}, int(reconnectGrace/routesEvery)+2), polls...)
	}
	for name, row := range map[string]struct {
		polls []poll
		dead  []string // peers that should be down after the last poll
	}{
		"all are there": {steps(poll{routes: all}), nil},
		"one dies":      {steps(poll{routes: noB}, poll{routes: noB}, poll{routes: noB, died: []string{"b"}}, poll{routes: noB}), []string{"b"}},
		"a route is made anew": {
			steps(poll{routes: noB}, poll{routes: noB}, poll{routes: all}, poll{routes: noB}, poll{routes: noB}), nil,
		},
		"one that was taken for dead comes back": {
			steps(poll{routes: noB}, poll{routes: noB}, poll{routes: noB, died: []string{"b"}}, poll{routes: all}), nil,
		},
		"one starts anew between two looks": {
			steps(poll{routes: []route{{"b", "b2"}, c}, died: []string{"b"}}, poll{routes: []route{{"b", "b2"}, c}}), []string{"b"},
		},
		"one starts anew after its death was noticed": {
			steps(poll{routes: noB}, poll{routes: noB}, poll{routes: noB, died: []string{"b"}}, poll{routes: []route{{"b", "b2"}, c}}), nil,
		},
		"the member is cut off": {steps(poll{routes: alone}, poll{routes: alone}, poll{routes: alone}, poll{routes: alone}), nil},
		"the member is cut off, and the others come back one after the other": {
			steps(poll{routes: alone}, poll{routes: alone}, poll{routes: alone}, poll{routes: noB}, poll{routes: noB}, poll{routes: noB}, poll{routes: noB}, poll{routes: all}), nil,
		},
		"the process was stopped, and the others come back one after the other": {
			steps(poll{routes: all, after: 10 * time.Second}, poll{routes: all}, poll{routes: noB}, poll{routes: noB}, poll{routes: noB}, poll{routes: noB}), nil,
		},
		"the process was stopped for just long enough to lose routes": {
			steps(poll{routes: all, after: 1850 * time.Millisecond}, poll{routes: noB}, poll{routes: noB}, poll{routes: noB}, poll{routes: noB}), nil,
		},
		"the cluster has just been started": {[]poll{{routes: all}, {routes: all}, {routes: noB}, {routes: noB}, {routes: noB}, {routes: noB}}, nil},
		"the process was slow": {
			steps(poll{routes: noB, after: time.Second}, poll{routes: noB}, poll{routes: noB, died: []string{"b"}}), []string{"b"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			now := time.Now()
			n := failureDetector{size: 3}
			for i, l := range row.polls {
				now = now.Add(max(l.after, routesEvery))
				if died, _ := n.poll(now, l.routes); !slices.Equal(died, l.died) {
					t.Errorf("at look %d %v died, want %v", i+1, died, l.died)
				}
			}
			for _, member := range []string{"b", "c"} {
				if _, dead := n.dead(PeerID(member)); dead != slices.Contains(row.dead, member) {
					t.Errorf("%s is dead in the end: %t", member, dead)
				}
			}
		})
	}
}

// warmUp polls the failure detector until its grace period has passed, and returns the simulated time.
func warmUp(n *failureDetector, now time.Time, routes []route) time.Time {
	for end := now.Add(reconnectGrace + 2*routesEvery); now.Before(end); now = now.Add(routesEvery) {
		n.poll(now, routes)
	}
	return now
}
