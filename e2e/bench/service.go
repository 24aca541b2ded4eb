package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"dms/deploy/engine"
	"dms/deploy/engine/enginetest"
	"dms/tenancy"
	"dms/tenancy/accounts"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// service has three servers, one or three API nodes and one project, and a connection of its own to the
// project's account.
type service struct {
	options options
	cluster *enginetest.Cluster
	project tenancy.Project
	nodes   []*apiNode
	client  *http.Client
	conn    *nats.Conn
	system  *nats.Conn
	js      jetstream.JetStream
	profile string // file for the CPU profile of the next measurement; empty is none
}

func (s *service) accounts() *accounts.Accounts { return s.cluster.Accounts() }

func startService(ctx context.Context, encrypted bool, nodes int) (*service, error) {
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
	if nodes > 1 {
		control := enginetest.NewProject() // the account in which API nodes reach each other
		control.ID = accounts.Control
		if err := s.accounts().Provision(ctx, control); err != nil {
			return nil, errors.Join(err, s.stop())
		}
	}
	for i := range nodes {
		s.nodes = append(s.nodes, &apiNode{project: s.project, accounts: s.cluster.AccountsVia(i)})
		if err := s.nodes[i].start(ctx, fmt.Sprint("n", i+1), nodes); err != nil {
			return nil, errors.Join(err, s.stop())
		}
	}
	if err := s.coalesceWrites(); err != nil {
		return nil, errors.Join(err, s.stop())
	}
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

// coalesceWrites makes the brokers slow down for a lagging follower, as those of real nodes do.
func (s *service) coalesceWrites() (err error) {
	if s.system, err = s.cluster.Servers()[0].SystemConn(); err != nil {
		return err
	}
	_, err = engine.OnCoalesce(s.system, func(account, stream string, period time.Duration) {
		for _, n := range s.nodes {
			n.broker.CoalesceWrites(tenancy.ProjectID(account), stream, period)
		}
	})
	return err
}

func (s *service) stop() error {
	var errs []error
	if s.system != nil {
		s.system.Close()
	}
	for _, n := range s.nodes {
		errs = append(errs, n.stop())
	}
	if s.conn != nil {
		s.conn.Close()
	}
	s.cluster.Stop()
	return errors.Join(errs...)
}

// call does one request on the first node and decodes the answer, if into is not nil.
func (s *service) call(ctx context.Context, method, path string, body []byte, into any) error {
	req, err := http.NewRequestWithContext(ctx, method, s.nodes[0].base+path, bytes.NewReader(body))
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
