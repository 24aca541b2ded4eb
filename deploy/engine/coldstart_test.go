package engine

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
)

func TestColdStartCampaignsOnlyIfNoPeerCanLead(t *testing.T) {
	const running, absent = -1, time.Hour
	const opened = 200 * time.Millisecond // when the peers have opened the groups
	for _, row := range []struct {
		name   string
		starts [3]time.Duration // running: the server was up before, and announces nothing
		last   uint64           // last index of the Raft logs
		within time.Duration    // by when all groups have a leader; 0 if no server may campaign
	}{
		{"all start together", [3]time.Duration{}, 7, 500 * time.Millisecond},
		{"one starts a moment later", [3]time.Duration{0, 0, 400 * time.Millisecond}, 7, 900 * time.Millisecond},
		{"one stays down", [3]time.Duration{0, 0, absent}, 7, 1500 * time.Millisecond},
		{"one restarts beside running peers", [3]time.Duration{0, running, running}, 7, 0},
		{"two restart beside a running peer", [3]time.Duration{0, 0, running}, 7, 0},
		{"one starts alone", [3]time.Duration{0, absent, absent}, 7, 0},
		{"the groups are new", [3]time.Duration{}, 0, 0},
	} {
		t.Run(row.name, func(t *testing.T) {
			names := []string{"a", "b", "c"}
			ids := []string{PeerID("a"), PeerID("b"), PeerID("c")}
			clock = time.Unix(1_000_000_000, 0)
			begin := clock
			var groups []*election
			for g := range 12 {
				e := &election{group: fmt.Sprint("S-R3F-", g), delay: func() time.Duration { return 5 * time.Millisecond }}
				for i, id := range ids {
					if row.starts[i] != absent { // logs differ, and some servers cast no vote in the last term
						view := raftView{term: 3, vote: []string{"", ids[0]}[(g+i)%2], peers: ids, last: row.last, role: server.Follower}
						e.all = append(e.all, &fakeVoter{id: id, log: 7 + g%3/2*(i%2), raftView: view})
					}
				}
				groups = append(groups, e)
			}
			starts := make([]*coldStart, len(names))
			for i := range starts {
				starts[i] = newColdStart(ids[i], len(names), func() (map[string]voter, error) {
					own := make(map[string]voter)
					for _, e := range groups {
						own[e.group] = e.all[i]
					}
					return own, nil
				}, func(string) int {
					if clock.Sub(begin) < opened {
						return 1
					}
					return replicas
				})
				starts[i].announce = func() {
					for j, other := range starts {
						if clock.Sub(begin) >= row.starts[j] {
							other.starting.Store(names[i], nil)
						}
					}
				}
			}
			for ; clock.Sub(begin) < max(row.within, coldStartFor); clock = clock.Add(time.Millisecond) {
				since := clock.Sub(begin)
				for i, c := range starts {
					var peers []route
					for j, name := range names {
						if j != i && since >= row.starts[j] {
							peers = append(peers, route{name, name})
						}
					}
					if row.starts[i] != running && since >= row.starts[i] && since%routesEvery == time.Duration(i)*13*time.Millisecond {
						c.poll(t.Context(), clock, peers, false)
					}
				}
				for _, e := range groups {
					e.step()
					if since == row.within-time.Millisecond && e.leader() == nil {
						t.Errorf("%s has no leader after %v", e.group, row.within)
					}
				}
			}
			for _, e := range groups {
				campaigned := slices.ContainsFunc(e.all, func(v *fakeVoter) bool { return len(v.triggered) > 0 })
				if leader := e.leader(); row.within == 0 && campaigned || leader != nil && leader.term > 5 {
					t.Errorf("%s had needless elections", e.group)
				} else if leader != nil && !slices.ContainsFunc(e.all, func(v *fakeVoter) bool { return v.heartbeats > 1 }) {
					t.Errorf("the leader of %s left its followers to the regular heartbeat", e.group)
				}
				if slices.ContainsFunc(e.all, func(v *fakeVoter) bool { return len(v.triggered) > 0 && v.triggered[0].Sub(begin) < opened }) {
					t.Errorf("%s had a campaign before its peers could vote", e.group)
				}
			}
		})
	}
}
