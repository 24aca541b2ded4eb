package stats

import (
	"fmt"
	"time"

	"dms/deploy/config"
	"dms/deploy/engine"
	"dms/deploy/node/servers"
	"dms/mapping"
	"dms/monitor"
	"dms/monitor/cluster"
	"dms/tenancy"

	"github.com/nats-io/nats-server/v2/server"
)

// AddServer adds the state of an embedded server to a node's metrics.
func AddServer(m *engine.Server, state *monitor.Node) error {
	_, err := readServer(m, "", state)
	return err
}

// DescribeServer fills in an embedded server's entry in the cluster status. It fails if the server cannot store.
func DescribeServer(p servers.State, to *cluster.Member) error {
	if p.Server == nil {
		return fmt.Errorf("down: %w", p.Down)
	}
	if err := p.Server.Serving(); err != nil {
		return err
	}
	var s monitor.Node
	if err := AddServer(p.Server, &s); err != nil {
		return err
	}
	to.Sees, to.Groups, to.Streams, to.Consumers = s.MetaSees, s.RaftGroups, s.LedStreams, s.LedConsumers
	to.Current, to.Behind, to.Offline, to.Used, to.Limit = s.Current, s.Behind, s.Offline, s.StoreUsed, s.StoreLimit
	return nil
}

// readServer returns a server's project streams from memory, for one account or all. It adds the server's metrics to a non-nil state.
func readServer(m *engine.Server, account string, state *monitor.Node) ([]mapping.StreamStats, error) {
	info, err := m.Jsz(&server.JSzOptions{Account: account, Streams: true, Consumer: true, Limit: 1 << 20})
	if err != nil {
		return nil, fmt.Errorf("read state of member %s: %w", m.Name(), err)
	}
	if state != nil {
		state.StoreUsed += int64(info.Store)
		state.StoreLimit += info.Config.MaxStore
		state.RaftGroups++ // the meta group
		if info.Limits != nil {
			state.RaftLimit += 1 + info.Limits.MaxHAAssets
		}
		if info.Meta != nil {
			state.MetaLeader = state.MetaLeader || info.Meta.Leader == m.Name()
			state.MetaQuorum = state.MetaQuorum || info.Meta.Leader != ""
			state.MetaSees = info.Meta.Leader
		}
	}
	var all []mapping.StreamStats
	for _, account := range info.AccountDetails {
		project, err := tenancy.ParseProjectID(account.Name)
		for _, s := range account.Streams {
			led := countReplicas(state, s.Cluster, m, config.Replicas)
			if state != nil && led {
				state.LedStreams++
			}
			log := mapping.StreamStats{
				Project: project, Name: s.Name, Led: led, Messages: s.State.Msgs, Bytes: s.State.Bytes,
				First: s.State.FirstSeq, Last: s.State.LastSeq, FirstAt: millis(s.State.FirstTime), LastAt: millis(s.State.LastTime),
			}
			for _, c := range s.Consumer {
				replicated := c.Cluster != nil && c.Cluster.RaftGroup != "" // only consumers from 0.1.0 are
				if replicated && countReplicas(state, c.Cluster, m, 0) && state != nil {
					state.LedConsumers++
				}
			}
			if !led {
				// Followers report the stream too, so that it is listed during an election.
				log = mapping.StreamStats{Project: project, Name: s.Name, First: s.State.FirstSeq}
			}
			if err == nil && log.OfQuota() {
				all = append(all, log)
			}
		}
	}
	return all, nil
}

type replicaLeader interface {
	Name() string
	FollowerLag(group, peer string) (lag time.Duration, catchingUp bool)
}

// countReplicas reports whether the server leads a stream or consumer, and adds its Raft group and replicas to state. A replica
// counts as behind if it is missing or has no leader.
func countReplicas(state *monitor.Node, c *server.ClusterInfo, member replicaLeader, least int) bool {
	if c == nil {
		return true // not replicated, so there is no other leader
	}
	led := c.Leader == member.Name()
	if state == nil {
		return led
	}
	state.RaftGroups++
	if c.Leader == "" {
		state.Behind++
	}
	if !led {
		return false
	}
	for _, p := range c.Replicas {
		if p.Offline {
			state.Offline++
			continue
		}
		lag, current := followerLag(member, c.RaftGroup, p)
		if current {
			state.Current++
		} else {
			state.Behind++
		}
		if state.ReplicaLag == nil {
			state.ReplicaLag = make(map[string]time.Duration)
		}
		state.ReplicaLag[p.Name] = max(state.ReplicaLag[p.Name], lag)
	}
	missing := max(least-1-len(c.Replicas), 0)
	if c.Desired != nil { // a replica is being added or removed
		missing = max(missing, 1)
	}
	state.Behind += missing
	return true
}

// A follower that lacks only the latest writes is current: confirmed writes are on two replicas, and it can take over promptly.
const (
	maxLag     = time.Second
	maxMissing = 1000 // log entries, or messages of a stream that is being copied
	maxSilence = 3 * time.Second
)

// followerLag returns how far a follower is behind, and whether it still counts as current.
func followerLag(member replicaLeader, group string, p *server.PeerInfo) (lag time.Duration, current bool) {
	if p.Current || p.Lag == 0 {
		return 0, p.Current
	}
	if p.Active == 0 || p.Active >= maxSilence { // Active is 0 before the first contact
		return p.Active, false
	}
	lag, catchingUp := member.FollowerLag(group, p.Peer)
	return lag, lag <= maxLag && !catchingUp && p.Lag <= maxMissing
}

func millis(t time.Time) int64 {
	if t.IsZero() || t.Unix() <= 0 {
		return 0
	}
	return t.UnixMilli()
}
