package engine

import (
	"context"
	"encoding/json"
	"log/slog"
	"strings"
	"sync"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
)

// awaited are the Raft groups of streams that somebody has asked for. Who gets no answer to a write asks whether the stream is
// still there, and such questions of all accounts come to all members.
type awaited struct {
	groups sync.Map // a set of their names
	stop   context.CancelFunc
}

func (a *awaited) has(group string) bool {
	_, ok := a.groups.Load(group)
	return ok
}

// overhear collects the groups that are asked for, until it is stopped.
func (m *Member) overhear(ctx context.Context) *awaited {
	a := &awaited{}
	ctx, a.stop = context.WithCancel(ctx)
	m.watcher.Go(func() {
		if err := m.overhearInto(ctx, a); err != nil {
			m.log.LogAttrs(ctx, slog.LevelWarn, "cannot observe stream requests; failover will not prioritize requested queues", slog.Any("err", err))
		}
	})
	return a
}

func (m *Member) overhearInto(ctx context.Context, a *awaited) error {
	system, err := m.SystemConn()
	if err != nil {
		return err
	}
	defer system.Close()
	groups := sync.OnceValue(m.groupsOfStreams) // it may wait as long as a disk hangs, so the subscriptions call it
	hear := func(question *nats.Msg) {
		var who server.ClientInfo
		if json.Unmarshal([]byte(question.Header.Get(server.ClientInfoHdr)), &who) != nil {
			return
		}
		stream := question.Subject[strings.LastIndexByte(question.Subject, '.')+1:]
		if group, ok := groups()[[2]string{who.Account, stream}]; ok {
			a.groups.Store(group, nil)
		}
	}
	for _, subject := range []string{server.JSApiStreamInfo, server.JSApiMsgGet} {
		if _, err := system.Subscribe(subject, hear); err != nil {
			return err
		}
	}
	<-ctx.Done()
	return nil
}

// groupsOfStreams names the Raft groups of the member's replicas, by account and stream.
func (m *Member) groupsOfStreams() map[[2]string]string {
	all, _ := m.replicas(server.JSzOptions{Accounts: true, RaftGroups: true}) // one without storage has none
	groups := make(map[[2]string]string, len(all))
	for _, r := range all {
		groups[[2]string{r.account, r.Name}] = r.RaftGroup
	}
	return groups
}
