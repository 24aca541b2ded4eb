package engine

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"time"

	"dms/tenancy/base/tick"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
)

// nats-server has two fixed waits when it starts a stream. Both end by themselves, so a message that is missed here only costs time.
// Source: nats-server v2.15.4, server/raft.go, CampaignImmediately; server/jetstream_cluster.go, processSnapshot and runCatchup.

const (
	// metaLogSubject carries the log of JetStream's metadata group, which contains each assignment as JSON.
	metaLogSubject = "$NRG.AE." + metaGroup
	// maxRestores limits the memory for restored streams that are empty or have failed, and so never need a catch-up.
	maxRestores = 1024
)

// assignment places the Raft group of a stream on its servers.
type assignment struct {
	Client server.ClientInfo `json:"client"`
	Stream struct {
		Name string `json:"name"`
	} `json:"stream"`
	Group struct {
		Name      string `json:"name"`
		Preferred string `json:"preferred"`
		ScaleUp   bool   `json:"scale_up"` // only the preferred leader has the messages, as in a restore
	} `json:"group"`
	Sync string `json:"sync"` // the subject on which followers request missing messages
}

// hastenNewGroups shortens the first election of new streams, and the replication of restored ones, until ctx ends.
func (m *Server) hastenNewGroups(ctx context.Context, conn *nats.Conn) error {
	messages := make(chan *nats.Msg, 256)
	for _, subject := range []string{metaLogSubject, "$JSC.SYNC.*"} {
		if _, err := conn.ChanSubscribe(subject, messages); err != nil {
			return err
		}
	}
	self, restores := m.server.Node(), make(map[string]assignment) // by Sync
	for {
		var msg *nats.Msg
		select {
		case <-ctx.Done():
			return nil
		case msg = <-messages:
		}
		if a, ok := restores[msg.Subject]; ok && bytes.Contains(msg.Data, []byte(self)) {
			delete(restores, msg.Subject)
			go m.repeatSyncRequest(ctx, conn, msg, "$JSC.SI."+cmp.Or(a.Client.Service, a.Client.Account)+"."+a.Stream.Name)
		}
		const start = `{"client":`
		for _, text := range bytes.Split(msg.Data, []byte(start))[1:] {
			var a assignment
			switch err := json.NewDecoder(bytes.NewReader(append([]byte(start), text...))).Decode(&a); {
			case err != nil: // not the assignment of a stream
			case a.Group.ScaleUp && len(restores) >= maxRestores:
				restores = map[string]assignment{a.Sync: a}
			case a.Group.ScaleUp:
				restores[a.Sync] = a
			case a.Group.Preferred == self:
				go m.electFirstLeader(ctx, a.Group.Name)
			}
		}
	}
}

// electFirstLeader campaigns in a new group as soon as its replicas can vote. As the preferred leader, this server would wait 50 ms.
func (m *Server) electFirstLeader(ctx context.Context, group string) {
	for begin := time.Now(); time.Since(begin) < turnFor && tick.Sleep(ctx, time.Millisecond+time.Since(begin)/16); {
		if m.voters(group) < min(replicas, 1+m.server.NumRemotes()) {
			continue
		}
		if node, err := openRaftNode(m.nodes.Of(group)); err == nil {
			if view, ok := node.view(); ok && (view.term > 0 || node.postpone(view, 0)) {
				return
			}
		}
	}
}

// repeatSyncRequest sends a local follower's request for a restored stream again if the leader has dropped it, as it does until
// it has applied the snapshot itself. The follower would retry after 5 s.
//
// A second catch-up beside a running one makes the follower reject a sequence and wait 2 s. The leader's stream info rules
// that out: it shows a running catch-up, and arrives after the messages of a finished one. It is read twice, because a
// request may have waited for the same lock.
func (m *Server) repeatSyncRequest(ctx context.Context, conn *nats.Conn, request *nats.Msg, infoSubject string) {
	responses, err := conn.SubscribeSync(request.Reply)
	if err != nil || responses.AutoUnsubscribe(1) != nil {
		return // the connection is closed
	}
	defer responses.Unsubscribe() //nolint:errcheck // it fails after a response
	idle := func(p *server.PeerInfo) bool { return p.Name == m.opts.Name && p.Current && p.Lag == 0 }
	for wait, idleBefore := pollEvery, false; wait < time.Second && tick.Sleep(ctx, wait); wait += wait / 2 {
		var info server.StreamInfo
		reply, err := conn.Request(infoSubject, nil, time.Second)
		if _, none := responses.NextMsg(0); none == nil || m.server.SystemAccount().Interest(request.Reply) < 2 {
			return // the catch-up has begun, or the follower no longer listens
		}
		idleNow := err == nil && json.Unmarshal(reply.Data, &info) == nil && info.Cluster != nil && slices.ContainsFunc(info.Cluster.Replicas, idle)
		if idleNow && idleBefore {
			_ = conn.PublishRequest(request.Subject, request.Reply, request.Data) // fails only when the connection is closed
		}
		idleBefore = idleNow && !idleBefore
	}
}

// voters returns the number of servers, including this one, that would receive a vote request of the Raft group now.
func (m *Server) voters(group string) int {
	return m.server.SystemAccount().Interest("$NRG.V." + group)
}
