package main

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"time"

	"dms/facade"
	"dms/mapping"
	"dms/monitor/webhook"
	"dms/tenancy"
	"dms/tenancy/accounts"
	"dms/tenancy/audit/trail"
	"dms/tenancy/auth/accesskey"
	"dms/tenancy/base/seal"

	"github.com/nats-io/nats.go"
)

// apiNode is the broker and the API on top of one server. It serves one project, and accepts any token for it.
type apiNode struct {
	project  tenancy.Project
	accounts *accounts.Accounts
	peers    *nats.Conn // connection to the other API nodes; nil if there are none
	broker   *mapping.Broker
	trail    *trail.Trail
	server   *http.Server
	base     string // URL of the project
}

func (n *apiNode) Connect(ctx context.Context, id tenancy.ProjectID) (*nats.Conn, error) {
	return n.accounts.Connect(ctx, id)
}

func (n *apiNode) Settle(ctx context.Context, id tenancy.ProjectID) error {
	return n.accounts.Settle(ctx, id)
}

func (n *apiNode) Project(context.Context, tenancy.ProjectID) (tenancy.Project, error) {
	return n.project, nil
}

func (n *apiNode) Admit(context.Context, tenancy.ProjectID, string) (tenancy.Project, error) {
	return n.project, nil
}

func (n *apiNode) VerifyToken(context.Context, string) (tenancy.Identity, time.Time, error) {
	return tenancy.Identity{Subject: "bench", Grants: map[tenancy.ProjectID]tenancy.Grant{
		n.project.ID: {Roles: []tenancy.Role{tenancy.Manager}},
	}}, time.Now().Add(time.Hour), nil
}

// start starts one of the given number of nodes. The caller must call stop, also after an error.
func (n *apiNode) start(ctx context.Context, name string, nodes int) (err error) {
	if nodes > 1 {
		if n.peers, err = n.accounts.Connect(ctx, accounts.Control); err != nil {
			return err
		}
	}
	log := slog.New(slog.DiscardHandler)
	n.broker, err = mapping.New(mapping.Options{
		Tenants: n, SealingKeys: []seal.Key{{ID: 1, Secret: [32]byte{1}}}, Nodes: nodes, Node: name, PeerConn: n.peers, Log: log,
		CompileSubscription: facade.CompileSubscription, TargetKeys: []seal.Key{{ID: 1, Secret: [32]byte{2}}},
		Pusher: webhook.NewPusher(webhook.PushOptions{Allowed: []webhook.Allowed{{Network: netip.MustParsePrefix("127.0.0.1/32"), Plain: true}}}),
	})
	if err != nil {
		return err
	}
	n.trail, err = trail.New(trail.Options{
		Connect: n.accounts.Connect, Secret: make([]byte, 32), Node: name, Keep: trail.DefaultKeep, Log: log,
	})
	if err != nil {
		return err
	}
	keys, err := accesskey.New([]accesskey.Key{benchKey(n.project)}, nil)
	if err != nil {
		return err
	}
	api, err := facade.New(facade.Options{
		SQS: n.broker, Targets: n.broker, Signatures: keys,
		Queues: n.broker, Groups: n.broker, Messages: n.broker, Tags: n.broker, Workbench: n.broker,
		Projects: n, Tokens: n, Audit: n.trail, Trail: n.trail, Log: log,
	})
	if err != nil {
		return err
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	n.server = facade.NewServer(api.Handler(), log)
	go n.server.Serve(l) //nolint:errcheck // ends with the process
	n.base = "http://" + l.Addr().String() + "/v2/" + string(n.project.ID)
	return nil
}

func (n *apiNode) stop() error {
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	var errs []error
	if n.server != nil {
		errs = append(errs, n.server.Close())
	}
	if n.broker != nil {
		errs = append(errs, n.broker.Close(ctx))
	}
	if n.trail != nil {
		n.trail.Close(ctx)
	}
	if n.peers != nil {
		n.peers.Close()
	}
	return errors.Join(errs...)
}
