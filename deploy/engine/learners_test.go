package engine_test

import (
	"context"
	"encoding/json"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"dms/deploy/engine"
	"dms/deploy/engine/enginetest"
	"dms/deploy/keyring"
	"dms/tenancy/base/testkit/porttest"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go/jetstream"
)

func TestStreamSurvivesLeaderFailureWhileMovingToASlowServer(t *testing.T) {
	members, s := startFour(t)
	c := &processCluster{}
	js, _ := s.connect(t, members[0])
	enginetest.Wait(t, func() string { _, err := js.CreateStream(t.Context(), streamConfig(0)); return problem(err) })
	var leader, leaving, slow *engine.Server
	enginetest.Wait(t, func() string {
		at := placementOf(t, js)
		if at.Leader == "" || len(at.Replicas) != 2 || !at.Replicas[0].Current || !at.Replicas[1].Current {
			return "the stream has no three replicas"
		}
		for _, m := range members {
			switch m.Name() {
			case at.Leader:
				leader = m
			case at.Replicas[0].Name:
				leaving = m
			case at.Replicas[1].Name:
				c.js, c.account = s.connect(t, m)
			default:
				slow = m
			}
		}
		return ""
	})
	stores := func() string {
		if _, ok := c.publish(t.Context(), 0, "a message"); !ok {
			return "the stream takes no message"
		}
		return ""
	}
	enginetest.Wait(t, stores)

	var resume func()
	enginetest.Wait(t, func() (reason string) {
		var err error
		resume, err = slow.TakeNoStreams()
		return problem(err)
	})
	request, err := json.Marshal(map[string]string{"peer": leaving.Name()})
	if err != nil {
		t.Fatal(err)
	}
	enginetest.Wait(t, func() string {
		at := placementOf(t, c.js)
		switch to := at.Desired; {
		case to == nil && slices.ContainsFunc(at.Replicas, func(p *server.PeerInfo) bool { return p.Name == slow.Name() }):
			t.Fatal("the stream has moved to a member that has nothing of it")
		case to == nil:
			_, err := c.js.Conn().Request("$JS.API.STREAM.PEER.EVACUATE."+streamName(0), request, time.Second)
			return "the stream does not move: " + problem(err)
		case to.Status == nil || to.Status.Type != server.MigrationStatusCatchup:
			return "its leader does not wait for the slow member"
		}
		return ""
	})
	if err := leader.Abort(); err != nil {
		t.Fatal(err)
	}
	enginetest.Wait(t, stores)

	resume()
	enginetest.Wait(t, func() string {
		have, err := slow.ReplicasOf(c.account)
		if !slices.ContainsFunc(have, func(r engine.Replica) bool { return r.Messages >= 2 }) {
			return "the slow member does not get the messages: " + problem(err)
		}
		return ""
	})
}

func startFour(t *testing.T) (members [4]*engine.Server, s serverSpec) {
	t.Helper()
	s = serverSpec{Dir: t.TempDir(), Addrs: porttest.Addresses(t, len(members))}
	if err := keyring.Init(filepath.Join(s.Dir, "keys")); err != nil {
		t.Fatal(err)
	}
	log := logIfFailed(t)
	for s.I = range members {
		m, err := s.start(log)
		if err != nil {
			t.Fatal(err)
		}
		members[s.I] = m
		t.Cleanup(func() { _ = m.Abort() })
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for _, m := range members {
		if err := m.Ready(ctx); err != nil {
			t.Fatal(err)
		}
	}
	return members, s
}

// placementOf returns the current and desired placement of the first stream, or the zero value if the request fails.
func placementOf(t *testing.T, js jetstream.JetStream) server.ClusterInfo {
	t.Helper()
	response, err := js.Conn().Request("$JS.API.STREAM.INFO."+streamName(0), nil, time.Second)
	if err != nil {
		return server.ClusterInfo{}
	}
	var info struct{ Cluster server.ClusterInfo }
	if err := json.Unmarshal(response.Data, &info); err != nil {
		t.Fatal(err)
	}
	return info.Cluster
}
