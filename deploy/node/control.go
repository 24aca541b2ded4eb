package node

import (
	"context"
	"fmt"
	"log/slog"

	"dms/deploy/engine"
	"dms/deploy/node/task"
	"dms/deploy/upgrade"
	"dms/tenancy/accounts"
	"dms/tenancy/storage/control"
	"dms/tenancy/storage/kv"
	"dms/tenancy/storage/noderpc"

	"github.com/nats-io/nats.go"
)

// controlPlane gives access to the service's own data, and to the other nodes.
type controlPlane struct {
	system   *nats.Conn // connection to the system account, which administers accounts and servers
	accounts *accounts.Accounts
	maxStore int64      // storage limit of one embedded server, in bytes
	conn     *nats.Conn // connection to the control account, which holds the service's own data
	records  *kv.Bucket // the control records
	nodes    *noderpc.Endpoint
}

// openControlPlane needs a quorum. It fails if this release cannot read the format of the cluster's data.
func openControlPlane(ctx context.Context, s *sequence, h *host) (*controlPlane, error) {
	s.begin("system connection")
	system, err := task.RetryValue(ctx, h.log, "connect to the system account", func(context.Context) (*nats.Conn, error) {
		return h.storage.SystemConn()
	})
	if err != nil {
		return nil, fmt.Errorf("connect to the cluster: %w", err)
	}
	s.onClose(system.Close)

	s.begin("accounts")
	all, err := accounts.New(accounts.Options{
		System: system, Dial: h.storage.Conn, Signing: h.keys.OperatorSigning(), Master: h.keys.Master(),
		Nodes: h.config.Members(), Members: h.members.Names, Node: h.config.Node, Log: h.log,
	})
	if err != nil {
		return nil, err
	}
	s.onClose(all.Close)
	maxStore, err := task.RetryValue(ctx, h.log, "read the storage limit", func(context.Context) (int64, error) {
		return h.storage.MaxStore()
	})
	if err != nil {
		return nil, err
	}

	s.begin("own account")
	conn, err := connectControl(ctx, h.log, "connect to the control account", all)
	if err != nil {
		return nil, err
	}
	s.onClose(conn.Close)

	s.begin("control records")
	records, err := task.RetryValue(ctx, h.log, "open control records", func(ctx context.Context) (*kv.Bucket, error) {
		return control.Open(ctx, conn)
	})
	if err != nil {
		return nil, err
	}
	err = task.Retry(ctx, h.log, "check the data format", func(ctx context.Context) error {
		return control.CheckFormat(ctx, records, upgrade.Format, engine.Version)
	})
	if err != nil {
		return nil, err
	}

	nodes := &noderpc.Endpoint{Conn: conn, Name: h.config.Node, Members: h.members, Log: h.log}
	if h.apiNodes == 1 {
		nodes.Members = noderpc.Fixed{h.config.Node}
	}
	return &controlPlane{system: system, accounts: all, maxStore: maxStore, conn: conn, records: records, nodes: nodes}, nil
}

// connectPeers opens the NATS connection for messages between nodes. It returns nil if this is the only node.
func connectPeers(ctx context.Context, s *sequence, h *host, all *accounts.Accounts) (*nats.Conn, error) {
	s.begin("connection between nodes")
	if h.apiNodes == 1 {
		return nil, nil
	}
	conn, err := connectControl(ctx, h.log, "connect to the other nodes", all)
	if err != nil {
		return nil, err
	}
	s.onClose(conn.Close)
	return conn, nil
}

// connectControl opens a connection to the control account, with which every embedded server starts. what names the attempt in logs.
func connectControl(ctx context.Context, log *slog.Logger, what string, all *accounts.Accounts) (*nats.Conn, error) {
	return task.RetryValue(ctx, log, what, func(ctx context.Context) (*nats.Conn, error) {
		return all.Connect(ctx, accounts.Control)
	})
}
