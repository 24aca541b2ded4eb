package confirm

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"dms/facade/ports"
	"dms/facade/service/snstopic"
	"dms/mapping/domain"
	"dms/tenancy"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/seal"
	"dms/tenancy/base/tick"
)

// fixture has one subscription in each project, and records requests instead of sending them.
type fixture struct {
	*Service
	domain.Pusher
	began time.Time

	mu      sync.Mutex
	target  *domain.GroupTarget
	status  int
	latency time.Duration
	at      []time.Duration
	bodies  []string
}

func newFixture(t *testing.T, status int, latency time.Duration) *fixture {
	f := &fixture{began: time.Now(), status: status, latency: latency}
	var err error
	if f.target, err = snstopic.NewHTTPTarget(snstopic.ARN{Topic: "t"}, "https://hook.test", "", "https://dms.test", f.began); err != nil {
		t.Fatal(err)
	}
	f.target.SNS["SignMessages"] = "false"
	f.Service, err = New(&ports.Deps{
		Broker: broker{f: f}, Tenants: noneHeld{}, Pusher: f, TokenKeys: []seal.Key{{Secret: [32]byte{1}}}, Log: slog.New(slog.DiscardHandler), Now: time.Now,
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(f.Close)
	return f
}

func (f *fixture) CheckURL(string) error { return nil }

func (f *fixture) Push(_ context.Context, r domain.PushRequest) domain.PushResult {
	f.mu.Lock()
	f.at, f.bodies = append(f.at, time.Since(f.began)), append(f.bodies, string(r.Body))
	f.mu.Unlock()
	tick.Sleep(f.ctx, f.latency)
	return domain.PushResult{Status: f.status}
}

func (f *fixture) group(p tenancy.ProjectID) domain.Group {
	f.mu.Lock()
	defer f.mu.Unlock()
	return domain.Group{Ref: domain.GroupRef{QueueRef: domain.QueueRef{Project: p, Queue: "q"}, Group: "g"}, Routing: domain.Routing{Target: new(*f.target)}}
}

type noneHeld struct{ ports.Tenants }

func (noneHeld) Project(tenancy.ProjectID) (tenancy.Project, error) { return tenancy.Project{}, nil }

type broker struct {
	ports.Broker
	f *fixture
}

func (broker) Queue(context.Context, domain.QueueRef) (domain.Queue, error) {
	return domain.Queue{}, nil
}

func (b broker) Routes(_ context.Context, q domain.QueueRef) ([]domain.Group, error) {
	return []domain.Group{b.f.group(q.Project)}, nil
}

func (b broker) UpdateGroup(_ context.Context, _ domain.GroupRef, change func(*domain.Routing) error) (domain.Group, error) {
	f := b.f
	f.mu.Lock()
	defer f.mu.Unlock()
	return domain.Group{}, change(&domain.Routing{Target: f.target})
}

func (f *fixture) subscribe(p tenancy.ProjectID) error {
	_, err := f.Subscribe(p, func() (domain.Group, error) { return f.group(p), nil })
	return err
}

// sentAfter advances the fake clock, and returns the times of all requests so far.
func (f *fixture) sentAfter(d time.Duration) []time.Duration {
	time.Sleep(d)
	synctest.Wait()
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.at
}

func TestRetries(t *testing.T) {
	for status, want := range map[int]string{200: "[0s]", 404: "[0s]", 302: "[0s]", 500: "[0s 21s 42s 1m3s]", 0: "[0s 21s 42s 1m3s]"} {
		synctest.Test(t, func(t *testing.T) {
			f := newFixture(t, status, time.Second)
			err := f.subscribe("p")
			if got := fmt.Sprint(f.sentAfter(time.Hour)); err != nil || got != want || f.bodies[0] != f.bodies[len(f.bodies)-1] || len(f.projects) > 0 {
				t.Errorf("status %d: error %v, requests at %s, want %s; bodies %q", status, err, got, want, f.bodies)
			}
		})
	}
}

func TestASuccessfulRetryClearsTheFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, 500, 0)
		err := f.subscribe("p")
		f.sentAfter(time.Second)
		first := snstopic.SubscriptionOf(f.group("p").Routing).Failure()
		f.mu.Lock()
		f.status = 200
		f.mu.Unlock()
		f.sentAfter(time.Hour)
		if last := snstopic.SubscriptionOf(f.group("p").Routing).Failure(); err != nil || first == nil || first.Status != 500 || last != nil {
			t.Errorf("error %v, failures %+v and then %+v", err, first, last)
		}
	})
}

func TestConfirmationEndsRetries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, 500, 0)
		err := f.subscribe("p")
		f.sentAfter(time.Second)
		f.mu.Lock()
		f.target.SNS = snstopic.Subscription(f.target.SNS).Confirmed(false)
		f.mu.Unlock()
		if err = errors.Join(err, f.subscribe("p")); err != nil || len(f.sentAfter(time.Hour)) != 1 {
			t.Errorf("error %v, requests at %v", err, f.at)
		}
	})
}

func TestLimitsOfAProject(t *testing.T) {
	for latency, want := range map[time.Duration]int{0: 56, 10 * time.Second: maxConcurrent} {
		synctest.Test(t, func(t *testing.T) {
			f := newFixture(t, 200, latency)
			for range maxOutstanding {
				if err := f.subscribe("noisy"); err != nil {
					t.Fatal(err)
				}
			}
			_, err := f.Subscribe("noisy", func() (domain.Group, error) { panic("stored above the limit") })
			if !errors.Is(err, &errcode.Error{Code: errcode.TooManyRequests}) {
				t.Errorf("above the limit: got %v", err)
			}
			if got := len(f.sentAfter(5 * time.Second)); got != want {
				t.Errorf("latency %v: %d requests in five seconds, want %d", latency, got, want)
			}
			if err := f.subscribe("quiet"); err != nil || len(f.sentAfter(0)) != want+1 {
				t.Errorf("another project has to wait: %v", err)
			}
			if got := len(f.sentAfter(time.Hour)); got != maxOutstanding+1 || f.subscribe("noisy") != nil {
				t.Errorf("%d requests in the end", got)
			}
		})
	}
}

func TestTokens(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, 200, 0)
		err := f.subscribe("p")
		f.sentAfter(48*time.Hour - time.Second)
		var m struct{ Token string }
		if err = errors.Join(err, json.Unmarshal([]byte(f.bodies[0]), &m)); err != nil {
			t.Fatal(err)
		}
		if group, valid := f.OpenToken(m.Token); !valid || group != f.group("p").Ref {
			t.Errorf("got %v, %t", group, valid)
		}
		for _, invalid := range []string{"", "x", m.Token[:len(m.Token)-2], m.Token + "00", strings.Repeat("0", len(m.Token))} {
			if _, valid := f.OpenToken(invalid); valid {
				t.Errorf("%q is valid", invalid)
			}
		}
		time.Sleep(time.Second)
		if _, valid := f.OpenToken(m.Token); valid {
			t.Error("the token is valid after 48 hours")
		}
	})
}
