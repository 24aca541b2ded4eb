package space

import (
	"context"
	"sync/atomic"
	"testing"

	"dms/deploy/engine"
	"dms/deploy/node/servers"
	"dms/deploy/node/task"
)

type noServers struct{ servers.Set }

func (noServers) Servers() []*engine.Server { return nil }

// The API admits sends as soon as the other nodes report room. HasSpace must agree, because its rejection is not retried.
func TestRoomOnOtherNodesCountsOnceItIsReported(t *testing.T) {
	t.Parallel()
	ctx, stop := context.WithCancel(t.Context())
	tasks := task.NewGroup(ctx)
	defer tasks.Wait()
	defer stop()
	var peers atomic.Int64
	peers.Store(deadLetterPercent)
	u := Usage{Servers: noServers{}, Limit: 100 << 30}
	u.Watch(tasks, func() int { return int(peers.Load()) })
	if u.HasSpace(0) {
		t.Error("there is space although another node is full")
	}
	if peers.Store(0); !u.HasSpace(0) {
		t.Error("there is no space although the other node has reported room")
	}
}
