//go:build perf

package jsclient

import (
	"testing"
	"time"

	"dms/deploy/engine/enginetest"

	"github.com/nats-io/nats.go/jetstream"
)

func TestARestoredStreamIsReplicatedWithoutAStall(t *testing.T) {
	const n, stall = 3000, 5 * time.Second
	for range 10 {
		project := cluster.TempProject(t).ID
		a, err := Open(cluster.Conn(t, project), func(string) string { return "" }, func(string) string { return "" })
		if err != nil {
			t.Fatal(err)
		}
		c := jetstream.StreamConfig{Name: "q_1", Subjects: []string{"q.1.>"}, Replicas: 3, MaxMsgSize: -1}
		state := jetstream.StreamState{Msgs: n, Bytes: 1000 * n, FirstSeq: 101, LastSeq: 100 + n}
		if err := a.Restore(t.Context(), c, state, archived(t, n, time.Now().Add(-time.Hour))); err != nil {
			t.Fatal(err)
		}
		begin := time.Now()
		enginetest.Wait(t, func() string {
			if err := cluster.Accounts().StreamReplicated(t.Context(), project, c.Name, state.LastSeq, 3); err != nil {
				return err.Error()
			}
			return ""
		})
		if took := time.Since(begin); took > stall/2 {
			t.Errorf("the replication took %v", took)
		}
	}
}
