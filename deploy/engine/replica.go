package engine

import (
	"errors"
	"fmt"
	"time"

	"github.com/nats-io/nats-server/v2/server"
)

// Replica is what a member stores of one replicated stream.
type Replica struct {
	Account string // public key
	Name    string // of the account
	Stream  string
	Made    int64 // nanoseconds of Unix time
	First   uint64
	FirstAt int64 // when the first message was stored, as Made; 0 when there is none
	Last    uint64
	LastAt  int64         // when the last message was stored, as Made; it may be 0 when there is none
	Keep    time.Duration // for how long a message is kept; 0 is for ever
	// Messages and Bytes are what the member can read.
	Messages, Bytes uint64
	Led             bool
	Others          []string // the members with the other replicas
}

// Replicas lists what the member stores of replicated streams, from memory.
func (m *Member) Replicas() ([]Replica, error) {
	return m.replicasWith(server.JSzOptions{Accounts: true})
}

// ReplicasOf is Replicas for one account, by its public key.
func (m *Member) ReplicasOf(account string) ([]Replica, error) {
	return m.replicasWith(server.JSzOptions{Account: account})
}

func (m *Member) replicasWith(o server.JSzOptions) ([]Replica, error) {
	o.Config = true
	found, err := m.replicas(o)
	all := make([]Replica, len(found))
	for i, s := range found {
		all[i] = Replica{
			Account: s.account, Name: s.name, Stream: s.Name, Made: s.Created.UnixNano(),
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

// ErrBehind means that the member lacks some of what it should store.
var ErrBehind = errors.New("the member has not caught up")

// Held returns how many bytes the member stores for the account, in the streams that count. The
// account is a public key. With ErrBehind there will be more. It reads from memory.
func (m *Member) Held(account string, counts func(stream string) bool) (held int64, err error) {
	all, err := m.HeldByStream(account, counts)
	for _, bytes := range all {
		held += bytes
	}
	return held, err
}

// HeldByStream is Held for each stream.
func (m *Member) HeldByStream(account string, counts func(stream string) bool) (held map[string]int64, err error) {
	if err := m.storage(); err != nil {
		return nil, err
	}
	if m.silent.Load() {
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

// StepAside makes the member give up the lead of the stream and of its consumers, if it has it.
func (m *Member) StepAside(account, stream string) error {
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

// Store returns the folder of what the member stores.
func (s *Supervisor) Store() string { return s.opts.storeDir() }

// LogOf returns the name of the stream's Raft group.
func (m *Member) LogOf(account, stream string) (string, error) {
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
