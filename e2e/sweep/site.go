package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"time"

	"dms/cmd/dms/load"
	"dms/e2e"
	"dms/e2e/cluster"
	"dms/tenancy/base/tick"
)

const (
	clients = 16
	// patience limits one job with its preparation.
	patience = 10 * time.Minute
)

// A site is the cluster on which all jobs run. Its second project is the other party of jobs that need one.
type site struct {
	*cluster.Cluster
	folder, binary string
	transport      *http.Transport
}

func startSite(ctx context.Context, binary string) (_ *site, err error) {
	s := &site{binary: binary, transport: &http.Transport{MaxIdleConnsPerHost: 4 * clients}}
	if s.folder, err = os.MkdirTemp("", "dms-sweep-"); err != nil {
		return nil, err
	}
	if binary == "" {
		s.binary, err = e2e.Build(ctx, s.folder)
	}
	if err == nil {
		s.Cluster, err = cluster.Start(ctx, cluster.Options{
			Network: "127.80.0", Projects: 2, Queues: 5000, Stored: 8 << 30, Binary: s.binary,
			Settings: map[string]any{"targets": map[string]any{"allow": []string{"http://127.0.0.1"}}},
		})
	}
	if err != nil {
		return nil, errors.Join(err, os.RemoveAll(s.folder))
	}
	return s, nil
}

func (s *site) close() error { return errors.Join(s.Close(), os.RemoveAll(s.folder)) }

// time runs a job in empty projects.
func (s *site) time(ctx context.Context, j job, n int) (took time.Duration, err error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	r := s.newRun(ctx)
	if r.folder, err = os.MkdirTemp(s.folder, ""); err != nil {
		return 0, err
	}
	timed := j(r, n)
	if begin := time.Now(); r.ok() {
		timed()
		took = time.Since(begin)
	}
	err = context.Cause(r.ctx)
	r.fail(nil)
	cleanUp := s.newRun(ctx)
	cleanUp.deleteAll()
	cleanUp.other().deleteAll()
	return took, errors.Join(err, context.Cause(cleanUp.ctx), os.RemoveAll(r.folder))
}

// A run is one execution of a job. Its first failure ends its context, after which its methods do nothing and return zero values.
type run struct {
	*site
	ctx     context.Context
	fail    context.CancelCauseFunc
	project int
	folder  string // for the job's files
}

func (s *site) newRun(ctx context.Context) *run {
	r := &run{site: s}
	r.ctx, r.fail = context.WithCancelCause(ctx)
	return r
}

// other returns the same run in the second project.
func (r *run) other() *run {
	other := *r
	other.project = 1
	return &other
}

func (r *run) ok() bool { return r.ctx.Err() == nil }

func (r *run) check(err error) {
	if err != nil {
		r.fail(err)
	}
}

func (r *run) expect(what string, got, want int) {
	if got != want {
		r.fail(fmt.Errorf("%s: got %d, want %d", what, got, want))
	}
}

// each calls do for each number below n, from that many clients.
func (r *run) each(n, clients int, do func(i int)) {
	_, _ = load.Each(r.ctx, n, clients, func(_ context.Context, i int) error { do(i); return nil }) // r has the failure
}

// await polls a condition.
func (r *run) await(done func() bool) {
	for !done() && tick.Sleep(r.ctx, 10*time.Millisecond) {
	}
}

func (r *run) deleteAll() {
	var all struct{ Queues, Topics []struct{ ID string } }
	r.rest(http.MethodGet, "/topics", "", &all)
	r.each(len(all.Topics), clients, func(i int) { r.rest(http.MethodDelete, "/topics/"+all.Topics[i].ID, "", nil) })
	r.rest(http.MethodGet, "/queues", "", &all)
	r.each(len(all.Queues), clients, func(i int) { r.rest(http.MethodDelete, "/queues/"+all.Queues[i].ID, "", nil) })
}
