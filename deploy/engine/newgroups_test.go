package engine

import (
	"fmt"
	"sync/atomic"
	"testing"

	"github.com/nats-io/nats.go"
)

func TestOnlyADroppedSyncRequestIsRepeated(t *testing.T) {
	t.Parallel()
	follower := start(t).Server(0)
	connect := func() *nats.Conn {
		conn, err := follower.SystemConn()
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(conn.Close)
		return conn
	}
	for _, row := range []struct {
		name              string
		listening, served bool // whether the follower still waits, and whether the leader has just sent all messages
		lag, repeats      int
	}{
		{name: "dropped", listening: true, repeats: 1},
		{name: "running", listening: true, lag: 7},
		{name: "served", listening: true, served: true},
		{name: "finished"},
	} {
		t.Run(row.name, func(t *testing.T) {
			t.Parallel()
			leader, request := connect(), &nats.Msg{Subject: "leader.sync." + row.name, Reply: "reply." + row.name}
			var repeats atomic.Int64
			subscribe := func(subject string, f nats.MsgHandler) {
				if _, err := leader.Subscribe(subject, f); err != nil || leader.Flush() != nil {
					t.Fatalf("subscribe to %s: %v", subject, err)
				}
			}
			if row.listening {
				subscribe(request.Reply, func(*nats.Msg) {})
			}
			subscribe("leader.*."+row.name, func(m *nats.Msg) { // one subscription, so that the leader acts in order
				switch m.Subject {
				case request.Subject:
					repeats.Add(1)
					_ = m.Respond(nil)
				case "leader.info." + row.name:
					if row.served {
						_ = leader.Publish(request.Reply, nil)
					}
					_ = m.Respond(fmt.Appendf(nil, `{"cluster":{"replicas":[{"name":%q,"current":true,"lag":%d}]}}`, follower.Name(), row.lag))
				}
			})
			follower.repeatSyncRequest(t.Context(), connect(), request, "leader.info."+row.name)
			if got := repeats.Load(); got != int64(row.repeats) {
				t.Errorf("repeated %d times, want %d", got, row.repeats)
			}
		})
	}
}
