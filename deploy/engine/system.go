package engine

import (
	"fmt"

	"dms/deploy/keyring"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"
)

// SystemConn is Conn for the system account, which administers the other accounts. The caller closes the connection.
func (m *Server) SystemConn(opts ...nats.Option) (*nats.Conn, error) {
	return dialSystem(m, m.opts.Keys, opts)
}

func dialSystem(p nats.InProcessConnProvider, set *keyring.Set, opts []nats.Option) (*nats.Conn, error) {
	user, err := nkeys.CreateUser()
	if err != nil {
		return nil, fmt.Errorf("create system user: %w", err)
	}
	pub, err := user.PublicKey()
	if err != nil {
		return nil, fmt.Errorf("create system user: %w", err)
	}
	mint := func() (string, error) {
		claims := jwt.NewUserClaims(pub)
		claims.Name = "dms"
		return claims.Encode(set.System())
	}
	return dial(p, append([]nats.Option{nats.UserJWT(mint, user.Sign), nats.Name("system")}, opts...))
}

func (m *Server) Jsz(o *server.JSzOptions) (*server.JSInfo, error) {
	if err := m.storage(); err != nil {
		return nil, err
	}
	info, err := m.server.Jsz(o)
	if err == nil && !info.Disabled {
		info.Config.MaxStore -= storeSlack
	}
	return info, err
}

type replica struct {
	account string // public key of the NATS account that owns the stream
	name    string // name of the NATS account that owns the stream
	server.StreamDetail
}

// replicas lists the local stream replicas with the details that o selects. It does not read the disk.
func (m *Server) replicas(o server.JSzOptions) (all []replica, err error) {
	o.Streams, o.Limit = true, 1<<20
	info, err := m.Jsz(&o)
	if err != nil {
		return nil, fmt.Errorf("list replicas of member %s: %w", m.opts.Name, err)
	}
	for _, a := range info.AccountDetails {
		for _, s := range a.Streams {
			if s.Cluster != nil && len(s.Cluster.Replicas) > 0 {
				all = append(all, replica{a.Id, a.Name, s})
			}
		}
	}
	return all, nil
}

func (m *Server) Varz() (*server.Varz, error) {
	if err := m.storage(); err != nil {
		return nil, err
	}
	return m.server.Varz(nil)
}

// Fuller reports whether the server uses at least this percentage of its limit on replicated streams and consumers.
func (m *Server) Fuller(percent int) bool {
	return m.storage() == nil && 100*m.RaftGroups() >= percent*m.opts.maxAssets()
}

// RaftGroups returns the number of the server's replicated streams and consumers. Varz also counts them, but costs much more.
func (m *Server) RaftGroups() int { return m.nodes.Count() - 1 } // without JetStream's metadata group

// Raftz returns the state of an account's local Raft groups, by account and then by group. account is a public key.
func (m *Server) Raftz(account string) (server.RaftzStatus, error) {
	if err := m.storage(); err != nil {
		return nil, err
	}
	if status := m.server.Raftz(&server.RaftzOptions{AccountFilter: account}); status != nil {
		return *status, nil
	}
	return nil, nil
}

// IsClusterLeader reports whether the server is JetStream's metadata leader, which assigns streams to servers.
func (m *Server) IsClusterLeader() bool { return m.storage() == nil && m.server.JetStreamIsLeader() }

// LeadsStream reports whether this server is the stream's leader. account is the public key of the stream's NATS account.
func (m *Server) LeadsStream(account, stream string) bool {
	return m.storage() == nil && m.server.JetStreamIsStreamLeader(account, stream)
}

func (m *Server) LeadsConsumer(account, stream, consumer string) bool {
	return m.storage() == nil && m.server.JetStreamIsConsumerLeader(account, stream, consumer)
}

// StepDown gives up the leadership of the stream. It fails if this server is not the leader.
func (m *Server) StepDown(account, stream string) error {
	if err := m.storage(); err != nil {
		return err
	}
	if err := m.server.JetStreamStepdownStream(account, stream); err != nil {
		return fmt.Errorf("step down from stream %s: %w", stream, err)
	}
	return nil
}

func (m *Server) StepDownConsumer(account, stream, consumer string) error {
	if err := m.storage(); err != nil {
		return err
	}
	if err := m.server.JetStreamStepdownConsumer(account, stream, consumer); err != nil {
		return fmt.Errorf("step down from consumer %s of stream %s: %w", consumer, stream, err)
	}
	return nil
}
