package facade_test

import (
	"context"
	"net/http"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"dms/facade"
	"dms/facade/middleware"
	"dms/facade/ports"
	"dms/mapping/domain"
	"dms/tenancy"
	"dms/tenancy/base/ratelimit"
	"dms/tenancy/base/testkit"
)

func limited(t *testing.T, f *fake, l middleware.Limits) (*service, *testkit.Clock) {
	t.Helper()
	c := testkit.NewClock(time.Unix(1_000_000, 0))
	return serve(t, f, func(o *facade.Options, _ *http.Server) {
		o.Limits, o.Now = l, c.Now
		o.Proxies = ratelimit.Proxies{netip.MustParsePrefix("127.0.0.1/32")}
	}), c
}

func TestProjectRequestRateIsLimited(t *testing.T) {
	s, clock := limited(t, populated(), middleware.Limits{RequestsPerSecond: 3})
	for i := range 3 {
		got := s.do("GET", base+"/queues", "")
		if want := `"project";r=` + strconv.Itoa(2-i) + `;t=1`; got.status != 200 || got.header.Get("RateLimit") != want || got.header.Get("RateLimit-Policy") != `"project";q=3;w=1` {
			t.Errorf("request %d: %d, RateLimit %s, policy %s", i, got.status, got.header.Get("RateLimit"), got.header.Get("RateLimit-Policy"))
		}
	}
	got := s.do("GET", base+"/queues", "")
	if got.status != 429 || got.code() != "DMS.10240407" || got.header.Get("Retry-After") != "1" || got.header.Get("RateLimit") != `"project";r=0;t=1` {
		t.Errorf("too many: %d %s %v", got.status, got.body, got.header)
	}
	requireFiveStrings(t, got.body)
	if got := s.do("GET", "/v3/projects", ""); got.status != 429 {
		t.Errorf("too many, on a route of no project: %d %s", got.status, got.body)
	}
	other := strings.Replace(base, project, foreign, 1) + "/queues"
	if got := s.do("GET", other, "", "X-Auth-Token", "stranger"); got.status != 200 {
		t.Errorf("another project: %d %s", got.status, got.body)
	}
	clock.Advance(time.Second)
	if got := s.do("GET", base+"/queues", ""); got.status != 200 {
		t.Errorf("a second later: %d %s", got.status, got.body)
	}
}

// quotaProjects gives every project rate quotas.
type quotaProjects struct{ ports.Projects }

func (q quotaProjects) Admit(ctx context.Context, id tenancy.ProjectID, name string) (tenancy.Project, error) {
	p, err := q.Projects.Admit(ctx, id, name)
	p.Limits.BytesPerSecond = 1024
	return p, err
}

func TestRejectedSendsUseUpNoLimitOfOtherRequests(t *testing.T) {
	s := serve(t, populated(), func(o *facade.Options, _ *http.Server) {
		o.Projects, o.Limits.RequestsPerSecond, o.Now = quotaProjects{o.Projects}, 3, testkit.NewClock(time.Unix(1_000_000, 0)).Now
	})
	large := strings.Repeat("x", 10_000)
	valid := `{"messages":[{"body":"` + large + `"}]}`
	for i, step := range []struct {
		body string
		want int
	}{{large, 400}, {valid, 201}, {valid, 429}, {valid, 429}} {
		if got := s.do("POST", queuePath+"/messages", step.body); got.status != step.want {
			t.Errorf("send %d: %d %s, want %d", i, got.status, got.body, step.want)
		}
	}
	if got := s.do("GET", base+"/queues", ""); got.status != 200 {
		t.Errorf("the third request within the node's limit: %d %s", got.status, got.body)
	}
}

func TestRejectedSendsUseUpNoBytesOfOtherRequests(t *testing.T) {
	const sendSize, spare = 10_000, 600 // the accepted send fits into the node's limit, but not together with the rejections
	s := serve(t, populated(), func(o *facade.Options, _ *http.Server) {
		o.Projects, o.Limits.BytesPerSecond, o.Now = quotaProjects{o.Projects}, sendSize+spare, testkit.NewClock(time.Unix(1_000_000, 0)).Now
	})
	body := `{"messages":[{"body":"` + strings.Repeat("x", sendSize) + `"}]}`
	for i, want := range []int{201, 429, 429, 429} {
		if got := s.do("POST", queuePath+"/messages", body); got.status != want {
			t.Fatalf("send %d: %d %s, want %d", i, got.status, got.body, want)
		}
	}
	if got := s.do("GET", base+"/queues", ""); got.status != 200 {
		t.Errorf("a request after the rejected sends: %d %s", got.status, got.body)
	}
}

func TestProjectByteRateIsLimited(t *testing.T) {
	s, clock := limited(t, populated(), middleware.Limits{BytesPerSecond: 1000})
	body := `{"messages":[{"body":"` + strings.Repeat("x", 10_000) + `"}]}`
	if got := s.do("POST", queuePath+"/messages", body); got.status != 201 {
		t.Fatalf("first: %d %s", got.status, got.body)
	}
	var got response
	testkit.Eventually(t, func() (string, bool) { // bytes are charged after the response
		got = s.do("GET", base+"/quotas", "")
		return strconv.Itoa(got.status), got.status == 429
	})
	if wait, err := strconv.Atoi(got.header.Get("Retry-After")); err != nil || wait < 8 || wait > 15 {
		t.Errorf("in debt of 9000 bytes: Retry-After %q", got.header.Get("Retry-After"))
	}
	clock.Advance(20 * time.Second)
	if got := s.do("GET", base+"/quotas", ""); got.status != 200 {
		t.Errorf("later: %d %s", got.status, got.body)
	}
}

func TestAuthFailuresAreThrottledByAddress(t *testing.T) {
	s, clock := limited(t, populated(), middleware.Limits{FailuresPerSecond: 10})
	const bad, good = "192.0.2.1", "192.0.2.2"
	from := func(address, token string) response {
		t.Helper()
		return s.do("GET", base+"/queues", "", "X-Auth-Token", token, "X-Forwarded-For", address)
	}
	rejected := 0
	for range 200 {
		// Every kind of invalid credential counts, including at the token exchange.
		got := from(bad, []string{"nonsense", "expired", "stranger"}[rejected%3])
		switch got.status {
		case 401:
			rejected++
		case 429:
		default:
			t.Fatalf("got %d %s", got.status, got.body)
		}
	}
	if rejected < 50 || rejected > 55 { // a failure is counted after the response
		t.Errorf("%d failures were looked at, want 50", rejected)
	}
	got := from(bad, "manager")
	if got.status != 429 || got.code() != "DMS.10240407" || got.header.Get("Retry-After") == "" {
		t.Errorf("the bad address with a good token: %d %s", got.status, got.body)
	}
	exchange := s.do("POST", "/v3.0/OS-AUTH/id-token/tokens", `{"auth":{"id_token":{"id":"x"}}}`, "X-Auth-Token", "", "X-Forwarded-For", bad)
	if exchange.status != 429 {
		t.Errorf("the exchange: %d %s", exchange.status, exchange.body)
	}
	for method, path := range map[string]string{"POST": tokensPath, "GET": federationPath, "DELETE": tokensPath} {
		got := s.do(method, path, "", "X-Forwarded-For", bad)
		if got.status != 429 || got.header.Get("Retry-After") == "" {
			t.Errorf("%s %s: %d %s", method, path, got.status, got.body)
		}
		keystoneError(t, got)
	}
	for _, address := range []string{good, "2001:db8::1", "nonsense"} {
		if got := from(address, "manager"); got.status != 200 {
			t.Errorf("from %s: %d %s", address, got.status, got.body)
		}
	}
	clock.Advance(time.Second)
	if got := from(bad, "manager"); got.status != 200 {
		t.Errorf("a second later: %d %s", got.status, got.body)
	}
}

// Verifiers must get the client address that the proxy reports.
func TestKeyLockoutUsesTheClientAddress(t *testing.T) {
	f := populated()
	var sources []string
	note := func(source string) {
		sources = append(sources, ratelimit.Peer(source).String())
	}
	f.secret = func(_, _, source string) (tenancy.Identity, time.Time, error) {
		note(source)
		return tenancy.Identity{}, time.Time{}, tenancy.ErrUnauthenticated
	}
	f.signature = func(r *http.Request, _ []byte) (tenancy.Identity, error) {
		note(r.RemoteAddr)
		return tenancy.Identity{}, tenancy.ErrUnauthenticated
	}
	s, _ := limited(t, f, middleware.Limits{})
	password := `{"auth":{"identity":{"methods":["password"],"password":{"user":{"name":"A","password":"wrong"}}}}}`
	var want []string
	for from, address := range map[string]string{"192.0.2.1": "192.0.2.1", "192.0.2.9, 2001:db8::1": "2001:db8::1", "": "127.0.0.1"} {
		for _, got := range []response{
			s.do("POST", tokensPath, password, "X-Forwarded-For", from),
			s.do("GET", base+"/queues", "", "X-Auth-Token", "", "Authorization", "SDK-HMAC-SHA256 Access=a", "X-Forwarded-For", from),
		} {
			if got.status != 401 {
				t.Errorf("from %q: %d %s", from, got.status, got.body)
			}
			want = append(want, address)
		}
	}
	if !slices.Equal(sources, want) {
		t.Errorf("verifiers got %v, want %v", sources, want)
	}
}

func TestConcurrentLongPollsAreLimited(t *testing.T) {
	for what, l := range map[string]middleware.Limits{"a source": {PollsPerSource: 2}, "a project": {PollsPerProject: 2}} {
		var parked atomic.Int64
		f := populated()
		f.receive = waiting(&parked)
		s, _ := limited(t, f, l)
		responses := make(chan response, 2)
		for range 2 {
			go func() { // received below
				responses <- s.do("GET", groupPath+"/messages?time_wait=60", "", "X-Forwarded-For", "192.0.2.1")
			}()
		}
		testkit.Eventually(t, func() (string, bool) { return "they are not waiting", parked.Load() == 2 })
		got := s.do("GET", groupPath+"/messages", "", "X-Forwarded-For", "192.0.2.1")
		if got.status != 429 || got.code() != "DMS.10240407" {
			t.Errorf("%s: got %d %s", what, got.status, got.body)
		}
		if got := s.do("GET", base+"/queues", ""); got.status != 200 {
			t.Errorf("%s: a request that is not a poll: %d %s", what, got.status, got.body)
		}
		go func() {
			responses <- s.do("GET", strings.Replace(groupPath, project, foreign, 1)+"/messages?time_wait=60", "", "X-Auth-Token", "stranger", "X-Forwarded-For", "192.0.2.1")
		}()
		testkit.Eventually(t, func() (string, bool) { return "another project at the address is not waiting", parked.Load() == 3 })
		s.api.Drain()
		for range 3 {
			if got := <-responses; got.status != 200 {
				t.Errorf("%s: a waiting poll: %d %s", what, got.status, got.body)
			}
		}
	}
}

// One project takes three quarters of the slots before another arrives.
func TestABusyNodeIsSharedEvenly(t *testing.T) {
	var parked atomic.Int64
	f := populated()
	f.receive = waiting(&parked)
	s := serve(t, f, func(o *facade.Options, _ *http.Server) { o.Capacity.Polls = 8 })
	responses := make(chan response, 8)
	poll := func(p tenancy.ProjectID, token string) {
		go func() { // received below
			responses <- s.do("GET", strings.Replace(groupPath, project, string(p), 1)+"/messages?time_wait=60", "", "X-Auth-Token", token)
		}()
	}
	for range 6 {
		poll(project, "manager")
	}
	testkit.Eventually(t, func() (string, bool) { return "they are not waiting", parked.Load() == 6 })
	poll(foreign, "stranger")
	testkit.Eventually(t, func() (string, bool) { return "the other is not waiting", parked.Load() == 7 })
	if got := s.do("GET", groupPath+"/messages", ""); got.status != 429 {
		t.Errorf("the project with more than half: %d %s", got.status, got.body)
	}
	poll(foreign, "stranger")
	testkit.Eventually(t, func() (string, bool) { return "the other's second is not waiting", parked.Load() == 8 })
	s.api.Drain()
	for range 8 {
		if got := <-responses; got.status != 200 {
			t.Errorf("a waiting poll: %d %s", got.status, got.body)
		}
	}
}

func TestSendsThatWaitForAStreamLeaveTheirSlotsToOthers(t *testing.T) {
	var waiting atomic.Int64
	created, f := make(chan struct{}), populated()
	f.send = func(ctx context.Context, _ domain.QueueRef, s domain.Send) ([]domain.Sent, error) {
		if strings.Contains(string(s.Messages[0].Payload), "cold") {
			domain.NotifyStreamWait(ctx)
			domain.NotifyStreamWait(ctx)
			waiting.Add(1)
			<-created
		}
		return make([]domain.Sent, 1), nil
	}
	s := serve(t, f, func(o *facade.Options, _ *http.Server) { o.Capacity.Sends = 4 })
	send := func(body string) int {
		return s.do("POST", queuePath+"/messages", `{"messages":[{"body":"`+body+`"}]}`).status
	}
	statuses := make(chan int, 10)
	for i := range int64(cap(statuses)) {
		go func() { statuses <- send("cold") }() // received below
		testkit.Eventually(t, func() (string, bool) { return "the send is not waiting", waiting.Load() > i })
	}
	if status := send("warm"); status != 201 {
		t.Errorf("a send beside them: %d", status)
	}
	close(created)
	for range cap(statuses) {
		if status := <-statuses; status != 201 {
			t.Errorf("a send that has waited: %d", status)
		}
	}
}

func TestNegativeLimitsAreRejected(t *testing.T) {
	o := options(&fake{})
	o.Limits.BytesPerSecond = -1
	if _, err := facade.New(o); err == nil {
		t.Error("accepted")
	}
}
