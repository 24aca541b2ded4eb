//go:build soak

package incidents

import (
	"context"
	"fmt"
	"net/http"
	"testing"
	"time"

	"dms/facade/api"
	"dms/tenancy"
)

// setLimits changes the project's quotas as an operator.
func (p project) setLimits(t *testing.T, limits api.LimitsChange) {
	operator := p.site.project(t, p.site.AccessKey(0), tenancy.Operator)
	check(t, operator.Call(t.Context(), "PATCH", "/admin/v1/projects/"+string(p.key.Project), api.ProjectChange{Limits: limits}, nil))
}

func limitRate(perSecond int) func(*testing.T, *site) {
	return func(t *testing.T, s *site) { s.tenant(t).setLimits(t, api.LimitsChange{RequestsPerSecond: &perSecond}) }
}

// sendWithinTheRate adds up to ten sends a second, under a quota that allows them.
func sendWithinTheRate(traffic *queue) func(*testing.T, *site) {
	return func(t *testing.T, s *site) {
		limitRate(100)(t, s)
		traffic.addProducers(t, 5)
	}
}

// busyFollower restarts a node, so that it leads no queue, and adds up to 40 sends a second.
func busyFollower(traffic *queue, node int) func(*testing.T, *site) {
	return func(t *testing.T, s *site) {
		s.Stop(t, node)
		s.Restart(t, node)
		traffic.addProducers(t, 20)
	}
}

// addProducers runs producers until a subtest ends.
func (q *queue) addProducers(t *testing.T, n int) {
	own := *q
	own.t = t
	for range n {
		own.produce()
	}
}

// eventStreams overload the first node. Unlike sends, they hold their slots without using the CPU.
type eventStreams struct {
	ctx    context.Context
	cancel context.CancelFunc
}

// fillTheNode takes all slots. It needs two projects, because one gets only a share.
func (e *eventStreams) fillTheNode(t *testing.T, s *site) {
	const slots = 512
	e.ctx, e.cancel = context.WithCancel(t.Context())
	for i := range slots {
		check(t, e.open(t, s, s.AccessKey(i%2).Project))
	}
}

func (e *eventStreams) askForMore(t *testing.T, s *site) {
	q := &queue{t: t, name: "further streams"}
	q.repeat(200*time.Millisecond, func(context.Context) error { return e.open(t, s, s.AccessKey(0).Project) })
}

func (e *eventStreams) close(*testing.T, *site) { e.cancel() }

func (e *eventStreams) open(t *testing.T, s *site, id tenancy.ProjectID) error {
	r, err := http.NewRequestWithContext(e.ctx, http.MethodGet, s.url(0)+"/v2/"+string(id)+"/events", nil)
	if err != nil {
		return err
	}
	r.Header.Set("X-Auth-Token", s.Token(t, id, tenancy.Viewer))
	response, err := s.http.Do(r)
	if err != nil {
		return err
	}
	if response.StatusCode != http.StatusOK {
		response.Body.Close()
		return fmt.Errorf("open an event stream: %s", response.Status)
	}
	context.AfterFunc(e.ctx, func() { response.Body.Close() })
	return nil
}
