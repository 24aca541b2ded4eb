package stats

import (
	"testing"
	"time"

	"dms/monitor"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"github.com/nats-io/nats-server/v2/server"
)

// lagsByPeer is the server n1, which has measured these lags. The peer "restarted" is catching up.
type lagsByPeer map[string]time.Duration

func (lagsByPeer) Name() string { return "n1" }
func (l lagsByPeer) FollowerLag(_, peer string) (time.Duration, bool) {
	return l[peer], peer == "restarted"
}

func TestReplicaLagIsTheLargestOfEachNode(t *testing.T) {
	var state monitor.Node
	for _, followers := range [][]*server.PeerInfo{
		{{Name: "n2", Current: true}, {Name: "n3", Peer: "slow", Lag: 40, Active: time.Millisecond}},
		{{Name: "n3", Current: true}, {Name: "n4", Lag: 1, Active: time.Minute}},
		{{Name: "n2", Current: true}, {Name: "n5", Lag: 1, Active: time.Hour, Offline: true}},
	} {
		countReplicas(&state, &server.ClusterInfo{Leader: "n1", Replicas: followers}, lagsByPeer{"slow": 7 * time.Second}, 3)
	}
	if diff := cmp.Diff(map[string]time.Duration{"n2": 0, "n3": 7 * time.Second, "n4": time.Minute}, state.ReplicaLag); diff != "" {
		t.Errorf("lag (-want +got):\n%s", diff)
	}
}

func TestCountReplicas(t *testing.T) {
	current, lags, away := &server.PeerInfo{Current: true}, &server.PeerInfo{}, &server.PeerInfo{Offline: true}
	to := func(leader string, desired *server.DesiredClusterInfo, others ...*server.PeerInfo) *server.ClusterInfo {
		return &server.ClusterInfo{Leader: leader, Replicas: others, Desired: desired}
	}
	change := &server.DesiredClusterInfo{}
	for name, c := range map[string]struct {
		log                      *server.ClusterInfo
		least                    int
		led                      bool
		current, behind, offline int
	}{
		"all are current":          {to("n1", nil, current, current), 3, true, 2, 0, 0},
		"one lags, one is away":    {to("n1", nil, lags, away), 3, true, 0, 1, 1},
		"one is being written to":  {to("n1", nil, current, &server.PeerInfo{Lag: 40, Active: time.Second}), 3, true, 2, 0, 0},
		"one is a moment behind":   {to("n1", nil, current, &server.PeerInfo{Peer: "near", Lag: 40, Active: time.Second}), 3, true, 2, 0, 0},
		"one is seconds behind":    {to("n1", nil, current, &server.PeerInfo{Peer: "slow", Lag: 40, Active: time.Second}), 3, true, 1, 1, 0},
		"one is catching up":       {to("n1", nil, current, &server.PeerInfo{Peer: "restarted", Lag: 4, Active: time.Second}), 3, true, 1, 1, 0},
		"one was never heard":      {to("n1", nil, current, &server.PeerInfo{Lag: 40}), 3, true, 1, 1, 0},
		"one is far behind":        {to("n1", nil, current, &server.PeerInfo{Lag: 4000, Active: time.Second}), 3, true, 1, 1, 0},
		"one fell silent":          {to("n1", nil, current, &server.PeerInfo{Lag: 40, Active: time.Minute}), 3, true, 1, 1, 0},
		"one of two is missing":    {to("n1", nil, current), 3, true, 1, 1, 0},
		"and is to take part":      {to("n1", change, current), 3, true, 1, 1, 0},
		"a third is to go":         {to("n1", change, current, current), 3, true, 2, 1, 0},
		"a passing reader has one": {to("n1", nil), 0, true, 0, 0, 0},
		"another one leads":        {to("n2", change, current), 3, false, 0, 0, 0},
		"nobody leads":             {to("", nil, current, current), 3, false, 0, 1, 0},
	} {
		var state monitor.Node
		led := countReplicas(&state, c.log, lagsByPeer{"slow": 1500 * time.Millisecond, "near": 300 * time.Millisecond}, c.least)
		want := monitor.Node{RaftGroups: 1, Current: c.current, Behind: c.behind, Offline: c.offline}
		if diff := cmp.Diff(want, state, cmpopts.IgnoreFields(state, "ReplicaLag")); diff != "" || led != c.led {
			t.Errorf("%s: led %v, want %v (-want +got):\n%s", name, led, c.led, diff)
		}
	}
}
