package mapping

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"dms/mapping/coordinator"
	"dms/mapping/domain"
	"dms/mapping/push"
	"dms/mapping/schema"
	"dms/monitor/webhook"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/seal"
	"dms/tenancy/base/testkit"
)

const hookSecret = "a secret of the endpoint"

// hook is an HTTP endpoint on loopback that records its requests.
type hook struct {
	t   *testing.T
	url string

	mu       sync.Mutex
	requests []hookRequest
}

type hookRequest struct {
	*http.Request
	raw  []byte
	body string // the delivered message's body
	at   time.Time
}

// newHook responds with the status that respond returns, or with 200 if that is nil.
func newHook(t *testing.T, respond func(hookRequest) int) *hook {
	h := &hook{t: t}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		raw, _ := io.ReadAll(r.Body)
		var m struct{ Body string }
		if json.Unmarshal(raw, &m) != nil {
			return // the request was cancelled
		}
		got := hookRequest{r, raw, m.Body, time.Now()}
		h.mu.Lock()
		h.requests = append(h.requests, got)
		h.mu.Unlock()
		if respond != nil {
			w.WriteHeader(respond(got))
		}
	}))
	t.Cleanup(func() {
		server.CloseClientConnections()
		server.Close()
	})
	h.url = server.URL
	return h
}

// await waits for n requests, and returns all so far.
func (h *hook) await(n int) (all []hookRequest) {
	h.t.Helper()
	testkit.Eventually(h.t, func() (string, bool) {
		h.mu.Lock()
		defer h.mu.Unlock()
		all = slices.Clone(h.requests)
		return fmt.Sprintf("%d of %d requests", len(all), n), len(all) >= n
	})
	return all
}

// want waits for requests with these bodies, in this order.
func (h *hook) want(want ...string) []hookRequest {
	h.t.Helper()
	all := h.await(len(want))
	if !slices.EqualFunc(all, want, func(r hookRequest, body string) bool { return r.body == body }) {
		var got []string
		for _, r := range all {
			got = append(got, r.body)
		}
		h.t.Fatalf("the endpoint got %.20q, want %.20q", got, want)
	}
	return all
}

// target returns a routing to this endpoint. It allows one request at a time.
func (h *hook) target(settings domain.HTTPTarget) domain.Routing { return h.targetOf(1, settings) }

func (h *hook) targetOf(inFlight int, settings domain.HTTPTarget) domain.Routing {
	settings.URL, settings.Secret = h.url, hookSecret
	return domain.Routing{Target: &domain.GroupTarget{HTTP: &settings}, Delivery: domain.DeliveryPolicy{MaxInFlight: inFlight}}
}

// stallUntil responds with the status once release is closed.
func stallUntil(release <-chan struct{}, status int) func(hookRequest) int {
	return func(r hookRequest) int {
		select {
		case <-release:
		case <-r.Context().Done():
		}
		return status
	}
}

// testEndpoint is a subscription that rejects the status 400, cannot render the message "unrenderable", and renders "later" only at
// its second try.
type testEndpoint struct {
	push.REST
	tried *atomic.Bool
}

func (e testEndpoint) Request(ctx context.Context, m domain.Published) (domain.PushRequest, error) {
	switch {
	case string(m.Payload) == string(payload("unrenderable")):
		return domain.PushRequest{}, errors.New("secret content")
	case string(m.Payload) == string(payload("later")) && !e.tried.Swap(true):
		return domain.PushRequest{}, errcode.Errorf(errcode.Unavailable, "no key")
	}
	return e.REST.Request(ctx, m)
}

func (e testEndpoint) Classify(r domain.PushResult) domain.PushClass {
	if r.Status == http.StatusBadRequest {
		return domain.PushRejected
	}
	return e.REST.Classify(r)
}

func (testEndpoint) DeadLetter(domain.PushRequest) (domain.Message, error) {
	return domain.Message{Payload: payload("envelope")}, nil
}

// useKeys makes the next broker encrypt target secrets with these keys, newest first.
func (ps *pubSub) useKeys(ids ...byte) {
	o := Options{Pusher: webhook.NewPusher(webhook.PushOptions{Allowed: []webhook.Allowed{{Network: netip.MustParsePrefix("127.0.0.1/32"), Plain: true}}})}
	o.CompileEndpoint = func(g domain.GroupRef, _, _ map[string]string) (domain.Endpoint, error) {
		return testEndpoint{push.REST{Group: g, Attempts: 4}, new(atomic.Bool)}, nil
	}
	for _, id := range ids {
		o.TargetKeys = append(o.TargetKeys, seal.Key{ID: id, Secret: [32]byte{id}})
	}
	var err error
	ps.pushing, err = newPushConfig(o)
	ps.check(err)
}

func newPushing(t *testing.T) *pubSub {
	t.Parallel()
	ps := &pubSub{t: t, p: newProject(t)}
	ps.useKeys(1)
	ps.b = ps.start(0, 1)
	return ps
}

func (ps *pubSub) wantCauses(g domain.GroupRef, want ...string) {
	ps.t.Helper()
	causes, err := ps.b.DeadLetterCauses(ps.t.Context(), g.QueueRef, g.Group)
	ps.check(err)
	var got []string
	for _, c := range causes.Causes {
		got = append(got, fmt.Sprint(c.Count, " ", c.Cause))
	}
	if slices.Sort(got); !slices.Equal(got, want) {
		ps.t.Errorf("causes: %q, want %q", got, want)
	}
}

func TestPushDeliversMatchingCopiesAfterHibernation(t *testing.T) {
	ps := newPushing(t)
	h, source, to := newHook(t, nil), ps.queue("source", domain.FIFO), ps.queue("to", domain.FIFO)
	ps.group(source, "before", targeting(to))
	r := h.target(domain.HTTPTarget{})
	r.Filter, r.Delivery.Rate = `body == "match"`, 1 // filtered messages must not use up the rate
	g := ps.group(to, "g", r)
	paused := targeting(to)
	paused.Delivery.Paused = true
	ps.group(source, "after", paused) // an HTTP target does not count as a forwarding hop, whichever group is created first
	testkit.Eventually(t, func() (string, bool) {
		hibernated, err := ps.b.Hibernate(t.Context(), to, 0)
		return fmt.Sprint("still active: ", err), hibernated
	})
	send(t, ps.b, source, series("other", 300)...)
	const trace = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"
	_, err := ps.b.Send(t.Context(), source, domain.Send{Messages: []domain.Message{{Payload: payload("match"), Trace: trace}}})
	ps.check(err)

	got := h.want("match")[0]
	for name, want := range map[string]string{
		"Content-Type": "application/json", "Dms-Queue-Id": string(to.Queue), "Dms-Group-Id": string(g.Group), "Dms-Attempt": "1", "Traceparent": trace,
		"Webhook-Signature": webhook.Sign([]byte(hookSecret), got.Header.Get("Webhook-Id"), got.Header.Get("Webhook-Timestamp"), got.raw),
	} {
		if got.Header.Get(name) != want {
			t.Errorf("%s is %q, want %q", name, got.Header.Get(name), want)
		}
	}
	if s := ps.awaitSettled(g, 0); s.Delivered != 1 || s.Filtered != 300 || s.LastStatus != 200 || s.LastSuccess.IsZero() {
		t.Errorf("status: %+v", s)
	}
	_, err = ps.b.Receive(t.Context(), g, live(1, 0))
	wantCode(t, err, errcode.BadParameters)
}

func TestPushRetriesThroughARestartThenDeadLettersAndRedrives(t *testing.T) {
	ps := newPushing(t)
	h := newHook(t, func(r hookRequest) int {
		if r.body == "bad" {
			return http.StatusInternalServerError
		}
		return http.StatusNoContent
	})
	source := ps.create(domain.NewQueue{Name: "source", Mode: domain.FIFO, MaxConsumeCount: 1}) // the queue's attempt limit does not apply to an HTTP target
	r := h.targetOf(8, domain.HTTPTarget{MaxAttempts: 2})
	const backoff = 8 * time.Second // long enough for the first broker to stop before the retry
	r.Delivery.Retry = domain.Backoff{Min: backoff, Max: backoff}
	g := ps.group(source, "g", r)
	send(t, ps.b, source, "bad", "next")
	ps.await(g, func(g domain.Group) bool { return g.TargetStatus.LastStatus == 500 })
	ps.restart()
	ps.open(source) // only the journal says that a retry is due
	got := h.want("bad", "bad", "next")
	if first, second := got[0].Header, got[1].Header; first.Get("Webhook-Id") != second.Get("Webhook-Id") || second.Get("Dms-Attempt") != "2" {
		t.Errorf("the attempts have the headers %v and %v", first, second)
	}
	if delay := got[1].at.Sub(got[0].at); delay < backoff-time.Millisecond {
		t.Errorf("the retry came after %v", delay)
	}
	if s := ps.awaitSettled(g, 1); s.DeadLettered != 1 {
		t.Errorf("status: %+v", s)
	}
	ps.wantCauses(g, "1 the endpoint returned HTTP 500")

	repaired := newHook(t, nil)
	ps.update(g, func(r *domain.Routing) { r.Target.HTTP.URL = repaired.url })
	_, err := ps.b.Redrive(t.Context(), g, domain.Redrive{Target: domain.ToGroup})
	ps.check(err)
	if again := repaired.want("bad")[0].Header; again.Get("Webhook-Id") == got[0].Header.Get("Webhook-Id") || again.Get("Dms-Message-Id") != got[0].Header.Get("Dms-Message-Id") {
		t.Errorf("the redriven message has the headers %v, and the original %v", again, got[0].Header)
	}
	ps.awaitSettled(g, 0)
}

func TestPushOutageSparesTheBacklogAndOtherTargets(t *testing.T) {
	ps := newPushing(t)
	var requests atomic.Int64
	const failures = 7 // five that open the breaker, and two probes
	down := newHook(t, func(hookRequest) int {
		if requests.Add(1) <= failures {
			return http.StatusServiceUnavailable
		}
		return http.StatusOK
	})
	stalled, healthy := newHook(t, stallUntil(nil, http.StatusGatewayTimeout)), newHook(t, nil)
	source, to := ps.queue("source", domain.Normal), ps.queue("to", domain.Normal)
	ps.group(source, "stalled", stalled.targetOf(64, domain.HTTPTarget{Timeout: time.Minute}))
	all := series("m", 100)
	send(t, ps.b, source, all...)
	stalled.await(64)
	start := func(name string, r domain.Routing) domain.GroupRef {
		created, err := ps.b.CreateGroupsAt(t.Context(), source, []domain.NewGroup{{Name: name, Routing: r, Position: &domain.Position{To: domain.AtBegin}}})
		ps.check(err)
		return created[0].Ref
	}
	g := start("down", down.target(domain.HTTPTarget{MaxAttempts: 1}))
	start("healthy", healthy.target(domain.HTTPTarget{}))
	start("queue", targeting(to))
	healthy.want(all...)
	ps.wantStored(to, all...)
	if n := len(stalled.await(0)); n != 64 {
		t.Errorf("the stalled endpoint got %d requests", n)
	}

	if s := ps.awaitSettled(g, 5); s.Delivered != 95 || s.Probing || !s.FailingSince.IsZero() {
		t.Errorf("status: %+v", s)
	}
	ps.wantCauses(g, "5 the endpoint returned HTTP 503")
	got := down.await(0)
	if pauses := got[failures].at.Sub(got[4].at); len(got) != 102 || pauses < 3*time.Second {
		t.Errorf("%d requests; the probes took %v", len(got), pauses)
	}
	if totals := ps.b.Node.RoutingTotals(); totals.PushFailures != failures || totals.PushRequests != 202 || totals.PushInFlight < 64 {
		t.Errorf("totals: %+v", totals)
	}
}

func TestPushKeepsFIFOOrderAcrossCoordinators(t *testing.T) {
	ps := newPushing(t)
	source := ps.queue("source", domain.FIFO)
	s, q := ps.open(source)
	var requests atomic.Int64
	stalled := make(chan struct{})
	h := newHook(t, func(r hookRequest) int {
		n := requests.Add(1)
		if n > 3 {
			return http.StatusOK
		}
		// Read the state that a new coordinator would find if the node crashed now.
		journal, err := s.coordinators.ReadOfflineState(r.Context(), q, nil)
		if err != nil {
			t.Error(err)
		} else if got := journal.SummariesOf(coordinator.Retained{First: 1})[0].Live; got.Floor != uint64(n-1) || got.Out != 1 {
			t.Errorf("request %d began while the journal had %+v", n, got)
		}
		if n == 3 {
			close(stalled)
			<-r.Context().Done()
		}
		return http.StatusOK
	})
	const timeout = 8 * time.Second // covers a read of the journal and the stop of the first broker
	ps.group(source, "g", h.targetOf(8, domain.HTTPTarget{Timeout: timeout}))
	send(t, ps.b, source, "1", "2", "3", "4")
	<-stalled
	ps.restart()
	ps.open(source)
	got := h.want("1", "2", "3", "3", "4")
	if first, second := got[2], got[3]; second.at.Sub(first.at) < timeout || second.Header.Get("Webhook-Id") != first.Header.Get("Webhook-Id") {
		t.Errorf("the request was repeated after %v with the headers %v", second.at.Sub(first.at), second.Header)
	}
}

// The settlement of a message shares its journal write with the lease of the next.
func TestPushToAFIFOKeyCostsOneWriteForEachMessage(t *testing.T) {
	const messages = 200
	ps := newPushing(t)
	h, source := newHook(t, nil), ps.queue("source", domain.FIFO)
	g := ps.group(source, "g", h.targetOf(0, domain.HTTPTarget{}))
	ps.pause(g, true)
	for chunk := range slices.Chunk(series("", messages), domain.MaxBatch) {
		send(t, ps.b, source, chunk...)
	}
	ps.pause(g, false)
	h.want(series("", messages)...)
	s, _ := ps.open(source)
	info, err := s.store.Account.Info(t.Context(), schema.GroupsStream, nil)
	if t.Logf("%d writes", info.State.LastSeq); err != nil || info.State.LastSeq > messages*3/2 {
		t.Errorf("%d writes for %d messages, %v", info.State.LastSeq, messages, err)
	}
}

func TestPushFollowsTheDeliveryPolicy(t *testing.T) {
	ps := newPushing(t)
	release := make(chan struct{})
	h, source := newHook(t, stallUntil(release, http.StatusOK)), ps.queue("source", domain.Normal)
	r := h.targetOf(2, domain.HTTPTarget{Timeout: time.Minute})
	g := ps.group(source, "g", r)
	send(t, ps.b, source, series("m", 32)...)
	h.await(2)
	ps.await(g, func(g domain.Group) bool { return g.Throttled == domain.ThrottledInFlight })
	ps.update(g, func(r *domain.Routing) { r.Delivery = domain.DeliveryPolicy{Paused: true} })
	close(release)
	if got := ps.await(g, func(g domain.Group) bool { return g.Available <= 30 }); got.Available != 30 || len(h.await(0)) != 2 {
		t.Fatalf("the paused group has a backlog of %d after %d requests", got.Available, len(h.await(0)))
	}
	resumed := time.Now()
	ps.update(g, func(r *domain.Routing) { r.Delivery = domain.DeliveryPolicy{Rate: 20} })
	if took := h.await(32)[31].at.Sub(resumed); took < 29*time.Second/20 {
		t.Errorf("30 requests took %v", took)
	}
}

func TestPushHandlesChangesDuringARequest(t *testing.T) {
	ps := newPushing(t)
	ps.b.drainFor = time.Millisecond
	other := newHook(t, nil)
	for name, c := range map[string]struct {
		change func(domain.GroupRef) error
		again  bool // the first message is sent again
		dead   int64
	}{
		"seek": {again: true, dead: 1, change: func(g domain.GroupRef) error {
			_, err := ps.b.MoveGroup(t.Context(), g, domain.Position{To: domain.AtBegin}, false)
			return err
		}},
		"skip": {change: func(g domain.GroupRef) error { return ps.b.SkipMessage(t.Context(), g, 1) }},
		"purge": {change: func(g domain.GroupRef) error {
			_, err := ps.b.Purge(t.Context(), g.QueueRef, domain.Purge{Source: domain.InQueue})
			return err
		}},
	} {
		release := make(chan struct{})
		h := newHook(t, func(r hookRequest) int {
			if r.body == "first" {
				return stallUntil(release, http.StatusInternalServerError)(r)
			}
			return http.StatusOK
		})
		source := ps.queue(name, domain.FIFO)
		g := ps.group(source, "g", h.target(domain.HTTPTarget{MaxAttempts: 1, Timeout: time.Minute}))
		send(t, ps.b, source, "first")
		h.await(1)
		ps.check(c.change(g))
		close(release)
		if send(t, ps.b, source, "second"); c.again {
			h.want("first", "first", "second")
		} else {
			h.want("first", "second")
		}
		ps.awaitSettled(g, c.dead)
	}

	release, source := make(chan struct{}), ps.queue("changed", domain.FIFO)
	old, forgotten := newHook(t, stallUntil(release, http.StatusOK)), newHook(t, stallUntil(nil, http.StatusGatewayTimeout))
	changed, deleted := ps.group(source, "changed", old.target(domain.HTTPTarget{Timeout: time.Minute})), ps.group(source, "deleted", forgotten.target(domain.HTTPTarget{Timeout: time.Minute}))
	send(t, ps.b, source, "first", "second")
	old.await(1)
	cancelled := forgotten.await(1)[0].Context()
	ps.update(changed, func(r *domain.Routing) { r.Target.HTTP.URL = other.url })
	ps.check(ps.b.DeleteGroup(t.Context(), deleted))
	<-cancelled.Done()
	close(release)
	other.want("second")
	old.want("first")
	forgotten.want("first")
}

func TestPushKeepsAMessageWhileItsDeadLetterHasNoRoom(t *testing.T) {
	ps := newPushing(t)
	var full atomic.Bool
	var rejected atomic.Int64
	nodeOf(ps.b).hasSpace = func() bool {
		if full.Load() {
			rejected.Add(1)
		}
		return !full.Load()
	}
	h, source := newHook(t, func(hookRequest) int { return http.StatusGone }), ps.queue("source", domain.Normal)
	r := h.target(domain.HTTPTarget{MaxAttempts: 1})
	r.Delivery.Paused = true
	g := ps.group(source, "g", r)
	send(t, ps.b, source, "m")
	full.Store(true)
	ps.pause(g, false)
	ps.await(g, func(g domain.Group) bool { return rejected.Load() > 2 && g.Available == 1 && g.DeadAvailable == 0 })
	full.Store(false)
	ps.awaitSettled(g, 1)
	h.want("m")
}

func TestPushDeadLettersOfASubscription(t *testing.T) {
	ps := newPushing(t)
	h := newHook(t, func(r hookRequest) int {
		if r.body == "rejected" {
			return http.StatusBadRequest
		}
		return http.StatusOK
	})
	topic, fallback := ps.create(newTopic("t")), ps.queue("fallback", domain.Normal)
	g := ps.group(topic, "g", domain.Routing{Delivery: domain.DeliveryPolicy{MaxInFlight: 1}, Target: &domain.GroupTarget{
		HTTP: &domain.HTTPTarget{URL: h.url}, SNS: map[string]string{"contains": "r"}, DeadLetter: domain.Destination{Name: "fallback", ByName: true},
	}})
	send(t, ps.b, topic, "not matching", "rejected", "unrenderable", "later")
	ps.wantStored(fallback, "envelope")
	if s := ps.awaitSettled(g, 1); s.DeadLettered != 2 || s.Filtered != 1 || s.Delivered != 1 || strings.Contains(s.LastError, "secret") {
		t.Errorf("status: %+v", s)
	}
	ps.check(ps.b.DeleteQueue(t.Context(), fallback))
	send(t, ps.b, topic, "rejected")
	ps.awaitSettled(g, 2)
	ps.wantCauses(g, "1 the endpoint returned HTTP 400", "1 the message cannot be converted to the subscription's format")
	if got := h.want("rejected", "later", "rejected")[1]; got.Header.Get("Webhook-Signature") != "" {
		t.Errorf("a subscription's request has the headers %v", got.Header)
	}
}

func TestPushSecretsFollowKeyRotation(t *testing.T) {
	ps := newPushing(t)
	h, source := newHook(t, nil), ps.queue("source", domain.Normal)
	g := ps.group(source, "g", h.target(domain.HTTPTarget{}))
	stored := func() domain.HTTPTarget {
		all, err := ps.b.Routes(t.Context(), source)
		ps.check(err)
		return *all[0].Routing.Target.HTTP
	}
	setSecret := func() { ps.update(g, func(r *domain.Routing) { r.Target.HTTP.Secret = hookSecret }) }
	restartWith := func(keys ...byte) {
		ps.useKeys(keys...)
		ps.restart()
		ps.check(ps.b.ResealTargets(t.Context(), ps.p.ID))
	}
	first := stored()
	if setSecret(); first != stored() || first.Secret != "" || ps.b.HasTargetSecret("another project", &first, hookSecret) {
		t.Errorf("stored %#v, and then %#v", first, stored())
	}
	restartWith(2, 1)
	restartWith(2)
	send(t, ps.b, source, "rotated")
	ps.awaitSettled(g, 0)

	restartWith(3)
	send(t, ps.b, source, "waits")
	ps.awaitCaughtUp(source, 2)
	ps.await(g, func(g domain.Group) bool { return g.TargetStatus.NeedsSecret && g.Available == 1 })
	h.want("rotated")
	setSecret()
	for _, got := range h.want("rotated", "waits") {
		if got.Header.Get("Webhook-Signature") != webhook.Sign([]byte(hookSecret), got.Header.Get("Webhook-Id"), got.Header.Get("Webhook-Timestamp"), got.raw) {
			t.Errorf("%s has a wrong signature", got.body)
		}
	}
}
