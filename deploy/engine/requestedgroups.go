package engine

import (
	"context"
	"encoding/json"
	"strings"
	"sync"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
)

// requestedGroups is the set of Raft groups that have waiting clients. After a write times out, a client asks whether the
// stream still exists. Every server receives these requests from all accounts, and so learns where clients are waiting.
type requestedGroups struct {
	groups sync.Map // set of Raft group names
	stop   context.CancelFunc
}

func (a *requestedGroups) has(group string) bool {
	_, ok := a.groups.Load(group)
	return ok
}

// trackRequests collects the groups of the streams that clients request, until ctx ends or stop is called.
func (m *Server) trackRequests(ctx context.Context) *requestedGroups {
	a := &requestedGroups{}
	ctx, a.stop = context.WithCancel(ctx)
	m.goWithSystem(ctx, func(ctx context.Context, system *nats.Conn) error { return m.recordRequests(ctx, system, a) },
		"cannot observe stream requests; failover will not prioritize requested queues")
	return a
}

func (m *Server) recordRequests(ctx context.Context, system *nats.Conn, a *requestedGroups) error {
	groups := sync.OnceValue(m.groupsOfStreams) // called lazily by the subscriptions, because it blocks while a disk hangs
	record := func(request *nats.Msg) {
		var caller server.ClientInfo
		if json.Unmarshal([]byte(request.Header.Get(server.ClientInfoHdr)), &caller) != nil {
			return
		}
		stream := request.Subject[strings.LastIndexByte(request.Subject, '.')+1:]
		if group, ok := groups()[[2]string{caller.Account, stream}]; ok {
			a.groups.Store(group, nil)
		}
	}
	for _, subject := range []string{server.JSApiStreamInfo, server.JSApiMsgGet} {
		if _, err := system.Subscribe(subject, record); err != nil {
			return err
		}
	}
	<-ctx.Done()
	return nil
}

func (m *Server) groupsOfStreams() map[[2]string]string {
	all, _ := m.replicas(server.JSzOptions{Accounts: true, RaftGroups: true}) // a server whose storage has failed has no replicas
	groups := make(map[[2]string]string, len(all))
	for _, r := range all {
		groups[[2]string{r.account, r.Name}] = r.RaftGroup
	}
	return groups
}
