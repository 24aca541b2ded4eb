package engine

import (
	"errors"
	"fmt"
	"time"

	"github.com/nats-io/nats-server/v2/server"
)

// Replica describes a server's copy of one replicated stream.
type Replica struct {
	Account string // public key of the NATS account that owns the stream
	Name    string // name of the NATS account that owns the stream
	Stream  string
	Created int64 // creation time of the stream, in Unix nanoseconds
	First   uint64
	FirstAt int64 // when the first message was stored, in Unix nanoseconds; 0 if the stream is empty
	Last    uint64
	LastAt  int64         // when the last message was stored, in Unix nanoseconds; may be 0 if the stream is empty
	Keep    time.Duration // retention period; 0 means unlimited
	// Messages and Bytes count the readable messages in this replica.
	Messages, Bytes uint64
	Led             bool
	Others          []string // names of the servers that hold the other replicas
}

// Replicas lists the server's stream replicas. It does not read the disk.
func (m *Server) Replicas() ([]Replica, error) {
	return m.replicasWith(server.JSzOptions{Accounts: true})
}

// ReplicasOf lists the server's stream replicas in the account with the given public key.
func (m *Server) ReplicasOf(account string) ([]Replica, error) {
	return m.replicasWith(server.JSzOptions{Account: account})
}

func (m *Server) replicasWith(o server.JSzOptions) ([]Replica, error) {
	o.Config = true
	found, err := m.replicas(o)
	all := make([]Replica, len(found))
	for i, s := range found {
		all[i] = Replica{
			Account: s.account, Name: s.name, Stream: s.Name, Created: s.Created.UnixNano(),
			First: s.State.FirstSeq, Last: s.State.LastSeq, Messages: s.State.Msgs, Bytes: s.State.Bytes,
			Led: s.Cluster.Leader == m.opts.Name,
		}
		for _, other := range s.Cluster.Replicas {
			all[i].Others = append(all[i].Others, other.Name)
		}
		if s.State.Msgs > 0 {
			all[i].FirstAt = s.State.FirstTime.UnixNano()
		}
		if s.State.LastTime.Unix() > 0 {
			all[i].LastAt = s.State.LastTime.UnixNano()
		}
		if s.Config != nil {
			all[i].Keep = s.Config.MaxAge
		}
	}
	return all, err
}

// ErrBehind means that a local replica has not caught up with its leader.
var ErrBehind = errors.New("the member has not caught up")

// Held returns the sum of HeldByStream.
func (m *Server) Held(account string, counts func(stream string) bool) (held int64, err error) {
	all, err := m.HeldByStream(account, counts)
	for _, bytes := range all {
		held += bytes
	}
	return held, err
}

// HeldByStream returns the local size in bytes of each stream that counts, without reading the disk. account is a public key. With
// ErrBehind, the sizes are lower bounds.
func (m *Server) HeldByStream(account string, counts func(stream string) bool) (held map[string]int64, err error) {
	if err := m.storage(); err != nil {
		return nil, err
	}
	if m.unresponsive.Load() {
		return nil, errors.New("storage is not responding")
	}
	info, err := m.server.JszAccount(&server.JSzOptions{Account: account, Streams: true})
	if err != nil {
		return nil, fmt.Errorf("read storage usage of member %s: %w", m.opts.Name, err)
	}
	held = make(map[string]int64, len(info.Streams))
	for _, s := range info.Streams {
		if !counts(s.Name) {
			continue
		}
		if !m.server.JetStreamIsStreamCurrent(account, s.Name) {
			err = fmt.Errorf("%w: %s, with stream %s", ErrBehind, m.opts.Name, s.Name)
		}
		held[s.Name] = int64(s.State.Bytes)
	}
	return held, err
}

// StepAside steps down as leader of the stream and of its consumers, wherever this server is the leader.
func (m *Server) StepAside(account, stream string) error {
	if m.LeadsStream(account, stream) {
		if err := m.StepDown(account, stream); err != nil {
			return err
		}
	}
	all, err := m.replicas(server.JSzOptions{Account: account, Consumer: true})
	if err != nil {
		return err
	}
	for _, s := range all {
		for _, c := range s.Consumer {
			if s.Name != stream || c.Cluster == nil || c.Cluster.Leader != m.opts.Name {
				continue
			}
			if err := m.StepDownConsumer(account, stream, c.Name); err != nil {
				return err
			}
		}
	}
	return nil
}

func (s *Supervisor) Store() string { return s.opts.storeDir() }

func (m *Server) LogOf(account, stream string) (string, error) {
	all, err := m.replicas(server.JSzOptions{Account: account, RaftGroups: true})
	if err != nil {
		return "", err
	}
	for _, s := range all {
		if s.Name == stream && s.RaftGroup != "" {
			return s.RaftGroup, nil
		}
	}
	return "", fmt.Errorf("member %s has no Raft group of stream %s", m.opts.Name, stream)
}

// CatchUp is a replica that is copying messages from its leader. Until it has finished, it serves no reads and cannot lead.
type CatchUp struct {
	Account, Stream string
	Copied          uint64    // number of messages that the replica already holds
	Remaining       uint64    // number of sequences left to copy, up to the end of the stream leader's snapshot
	Reached         time.Time // when the last copied message was originally stored
}

// CatchUps lists the replicas that are copying missed messages, and reports whether all others are healthy. It is slow.
func (m *Server) CatchUps() (all []CatchUp, othersHealthy bool, err error) {
	if err := m.joined(); err != nil {
		return nil, false, err
	}
	h := m.server.Healthz(&server.HealthzOptions{Details: true})
	if h.Error != "" {
		return nil, false, fmt.Errorf("replicas: %s", h.Error)
	}
	unhealthy := make(map[[2]string]bool)
	for _, e := range h.Errors {
		unhealthy[[2]string{e.Account, e.Stream}] = true
	}
	found, err := m.replicas(server.JSzOptions{Accounts: true, RaftGroups: true})
	if err != nil {
		return nil, false, err
	}
	raftDirs, err := m.opts.raftDirs()
	if err != nil {
		return nil, false, err
	}
	for _, r := range found {
		if !unhealthy[[2]string{r.account, r.Name}] || r.Cluster.Leader == "" || r.Cluster.Leader == m.opts.Name {
			continue
		}
		target, err := snapshotLast(raftDirs, r.RaftGroup)
		if err != nil {
			return nil, false, err
		}
		if s := r.State; target > s.LastSeq {
			all = append(all, CatchUp{Account: r.account, Stream: r.Name, Copied: s.Msgs, Remaining: target - s.LastSeq, Reached: s.LastTime})
		}
	}
	return all, len(all) == len(unhealthy), nil
}
