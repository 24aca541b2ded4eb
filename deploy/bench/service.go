package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"time"

	"dms/deploy/engine/enginetest"
	"dms/facade"
	"dms/mapping"
	"dms/monitor/webhook"
	"dms/tenancy"
	"dms/tenancy/accesskey"
	"dms/tenancy/accounts"
	"dms/tenancy/audit/trail"
	"dms/tenancy/seal"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// service has three members, one API node and one project, and a connection of its own to the
// project's account.
type service struct {
	options options
	cluster *enginetest.Cluster
	project tenancy.Project
	broker  *mapping.Broker
	trail   *trail.Trail
	server  *http.Server
	base    string
	client  *http.Client
	conn    *nats.Conn
	js      jetstream.JetStream
	profile string // file for the CPU profile of the next measurement; empty is none
}

type everything struct{ *service }

func (e everything) Connect(ctx context.Context, id tenancy.ProjectID) (*nats.Conn, error) {
	return e.accounts().Connect(ctx, id)
}

func (e everything) Settle(ctx context.Context, id tenancy.ProjectID) error {
	return e.accounts().Settle(ctx, id)
}

func (e everything) Project(context.Context, tenancy.ProjectID) (tenancy.Project, error) {
	return e.project, nil
}

func (e everything) Admit(context.Context, tenancy.ProjectID, string) (tenancy.Project, error) {
	return e.project, nil
}

func (e everything) VerifyToken(context.Context, string) (tenancy.Identity, time.Time, error) {
	return tenancy.Identity{Subject: "bench", Grants: map[tenancy.ProjectID]tenancy.Grant{
		e.project.ID: {Roles: []tenancy.Role{tenancy.Manager}},
	}}, time.Now().Add(time.Hour), nil
}

func (s *service) accounts() *accounts.Accounts { return s.cluster.Accounts() }

func startService(ctx context.Context, encrypted bool) (*service, error) {
	s := &service{project: enginetest.NewProject()}
	s.project.Limits = tenancy.Limits{Queues: 500, GroupsPerQueue: 100, StoredBytes: 1 << 40}
	var err error
	if s.cluster, err = enginetest.OpenSized(8<<30, encrypted); err != nil {
		return nil, err
	}
	provisioned := s.project
	provisioned.Limits.StoredBytes = 7 << 30
	if err := s.accounts().Provision(ctx, provisioned); err != nil {
		return nil, errors.Join(err, s.stop())
	}
	log := slog.New(slog.DiscardHandler)
	s.broker, err = mapping.New(mapping.Options{
		Tenants: everything{s}, SealingKeys: []seal.Key{{ID: 1, Secret: [32]byte{1}}}, Nodes: 1, Log: log,
		CompileSubscription: facade.CompileSubscription, TargetKeys: []seal.Key{{ID: 1, Secret: [32]byte{2}}},
		Pusher: webhook.NewPusher(webhook.PushOptions{Allowed: []webhook.Allowed{{Network: netip.MustParsePrefix("127.0.0.1/32"), Plain: true}}}),
	})
	if err != nil {
		return nil, errors.Join(err, s.stop())
	}
	s.trail, err = trail.New(trail.Options{
		Connect: s.accounts().Connect, Secret: make([]byte, 32), Node: "bench", Keep: trail.DefaultKeep, Log: log,
	})
	if err != nil {
		return nil, errors.Join(err, s.stop())
	}
	keys, err := accesskey.New([]accesskey.Key{benchKey(s.project)}, nil)
	if err != nil {
		return nil, errors.Join(err, s.stop())
	}
	api, err := facade.New(facade.Options{
		SQS: s.broker, Targets: s.broker, Signatures: keys,
		Queues: s.broker, Groups: s.broker, Messages: s.broker, Tags: s.broker, Workbench: s.broker,
		Projects: everything{s}, Tokens: everything{s}, Audit: s.trail, Trail: s.trail, Log: log,
	})
	if err != nil {
		return nil, errors.Join(err, s.stop())
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, errors.Join(err, s.stop())
	}
	s.server = facade.NewServer(api.Handler(), log)
	go s.server.Serve(l) //nolint:errcheck // ends with the process
	s.base = "http://" + l.Addr().String() + "/v2/" + string(s.project.ID)
	s.client = &http.Client{
		Transport:     &http.Transport{MaxIdleConnsPerHost: 2000, DisableCompression: true},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	if s.conn, err = s.accounts().Connect(ctx, s.project.ID); err != nil {
		return nil, errors.Join(err, s.stop())
	}
	s.js, err = jetstream.New(s.conn, jetstream.WithPublishAsyncMaxPending(4096))
	return s, err
}

func (s *service) stop() error {
	var errs []error
	if s.server != nil {
		errs = append(errs, s.server.Close())
	}
	if s.broker != nil {
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		errs = append(errs, s.broker.Close(ctx))
		cancel()
	}
	if s.trail != nil {
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		s.trail.Close(ctx)
		cancel()
	}
	if s.conn != nil {
		s.conn.Close()
	}
	s.cluster.Stop()
	return errors.Join(errs...)
}

// call does one request and decodes the answer, if into is not nil.
func (s *service) call(ctx context.Context, method, path string, body []byte, into any) error {
	req, err := http.NewRequestWithContext(ctx, method, s.base+path, bytes.NewReader(body))
	if err != nil {
		return err
	}
	req.Header.Set("X-Auth-Token", "bench")
	res, err := s.client.Do(req)
	if err != nil {
		return err
	}
	defer res.Body.Close()
	answer, err := io.ReadAll(res.Body)
	if err != nil {
		return err
	}
	if res.StatusCode >= 300 {
		return fmt.Errorf("%s %s: %d %s", method, path, res.StatusCode, answer)
	}
	if into == nil {
		return nil
	}
	return json.Unmarshal(answer, into)
}
