package coordinator

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"testing"
	"time"

	"dms/mapping/domain"
	"dms/mapping/push"
	"dms/mapping/schema"
	"dms/monitor/webhook"
	"dms/tenancy"
	"dms/tenancy/base/seal"
	"dms/tenancy/base/testkit"
)

// addHTTPTarget adds a group whose endpoint calls hold before it responds. The returned function checks the next request's body.
func (s testNode) addHTTPTarget(t *testing.T, name string, hold func(*http.Request)) (want func(string)) {
	bodies := make(chan string, 10)
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		bodies <- string(body)
		hold(r)
	}))
	t.Cleanup(server.Close)
	g := schema.NewGroup(name, time.Now())
	sealed := s.node.Targets.Pushing.Secrets.Seal(s.Store.ID, []byte("a secret of the endpoint"))
	g.SetRouting(domain.Routing{Target: &domain.GroupTarget{HTTP: &domain.HTTPTarget{URL: server.URL, Sealed: sealed, Timeout: time.Minute}}})
	r, err := s.Store.Change(t.Context(), s.q, func(r *schema.Record) error {
		return r.AddGroupsWithin([]schema.Group{g}, tenancy.Limits{GroupsPerQueue: 3})
	})
	if err == nil {
		_, err = s.SyncRoutes(t.Context(), s.q, r, 0)
	}
	if err != nil {
		t.Fatal(err)
	}
	return func(want string) {
		t.Helper()
		select {
		case got := <-bodies:
			if got != want {
				t.Fatalf("the %s endpoint got %q, want %q", name, got, want)
			}
		case <-testkit.Context(t).Done():
			t.Fatalf("the %s endpoint did not get %q", name, want)
		}
	}
}

func TestHandoverFinishesRequestsAndServesOtherGroups(t *testing.T) {
	t.Parallel()
	a, b := twoNodes(t, domain.NewQueue{Mode: domain.FIFO})
	secrets, err := push.NewSecrets([]seal.Key{{ID: 1, Secret: [32]byte{1}}})
	if err != nil {
		t.Fatal(err)
	}
	loopback := []webhook.Allowed{{Network: netip.MustParsePrefix("127.0.0.1/32"), Plain: true}}
	a.node.Targets.Pushing = push.Config{Pusher: webhook.NewPusher(webhook.PushOptions{Allowed: loopback}), Secrets: secrets}
	b.node.Targets.Pushing = a.node.Targets.Pushing
	release := make(chan struct{})
	slow := a.addHTTPTarget(t, "slow", func(*http.Request) {
		select {
		case <-release:
		case <-t.Context().Done():
		}
	})
	fast := a.addHTTPTarget(t, "fast", func(*http.Request) {})
	a.send(t, "1")
	slow("1")
	fast("1")

	c := a.CoordinatorOf(a.q.Ref.Queue)
	c.handOverIf(func(*Coordinator) bool { return true })
	b.send(t, "2")
	fast("2")
	b.settle(t, b.consume(t, 1, 30*time.Second), 0)
	if a.CoordinatorOf(a.q.Ref.Queue) != c {
		t.Fatal("the coordinator ended while a request was running")
	}
	close(release)
	<-c.writerDone
	b.send(t, "3")
	slow("2")
	fast("3")
}

func TestBalancingRepeatsNoHandoverThatMovesNothing(t *testing.T) {
	t.Parallel()
	a, b := twoNodes(t, domain.NewQueue{Mode: domain.Normal})
	// balance returns the number of handovers in a pass during which a client of the given node waits.
	balance := func(from *Coordinator, client testNode) int {
		polled := make(chan struct{})
		go func() {
			defer close(polled)
			client.consume(t, 1, 30*time.Second)
		}()
		testkit.Eventually(t, func() (string, bool) {
			from.mu.Lock()
			defer from.mu.Unlock()
			return fmt.Sprint("no poll waits; ended by ", from.endedBy), from.hasPolls()
		})
		started := from.node.rebalance([]*Coordinator{from}, 1)
		if started > 0 {
			<-from.writerDone
		}
		client.send(t, "m")
		<-polled
		return started
	}
	a.consume(t, 1, 0)
	queue := a.q.Ref.Queue
	if balance(a.CoordinatorOf(queue), a) != 0 {
		t.Fatal("a queue with only local clients was handed over")
	}
	if balance(a.CoordinatorOf(queue), b) != 1 || b.CoordinatorOf(queue) == nil || balance(b.CoordinatorOf(queue), a) != 1 || a.CoordinatorOf(queue) == nil {
		t.Fatal("the queue did not follow its clients")
	}
	if balance(a.CoordinatorOf(queue), b)+balance(a.CoordinatorOf(queue), b) != 0 {
		t.Error("a queue that had come back was handed over again")
	}
}
