package console

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// slowProvider is an identity provider that responds to discovery once discovery is closed, and never to an authorization code.
type slowProvider struct {
	discovery          chan struct{}
	discoveries, codes atomic.Int32
}

func (p *slowProvider) RoundTrip(r *http.Request) (*http.Response, error) {
	proceed, count := p.discovery, &p.discoveries
	if r.Method == http.MethodPost {
		proceed, count = nil, &p.codes
	}
	count.Add(1)
	select {
	case <-proceed:
	case <-r.Context().Done():
		return nil, r.Context().Err()
	}
	w := httptest.NewRecorder()
	fmt.Fprintf(w, `{"issuer":%q,"authorization_endpoint":%[1]q,"token_endpoint":%[1]q}`, "https://idp.test")
	return w.Result(), nil
}

func (p *slowProvider) console(t *testing.T) *Console {
	t.Helper()
	p.discovery = make(chan struct{})
	return newConsole(t, func(o *Options) {
		o.Providers = []Provider{{ID: "one", Issuer: "https://idp.test", ClientID: "console", Client: &http.Client{Transport: p}}}
	})
}

func TestInventedCodesHoldFewConnectionsToTheProvider(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var p slowProvider
		c := p.console(t)
		close(p.discovery)
		login := ask(c, http.MethodGet, loginPath)
		to, err := login.Location()
		if err != nil {
			t.Fatal(err)
		}
		callback := func(ctx context.Context, address int) {
			r := httptest.NewRequestWithContext(ctx, http.MethodGet, callbackPath+"?code=invented&state="+to.Query().Get("state"), nil)
			r.RemoteAddr = fmt.Sprintf("192.0.2.%d:1000", address)
			r.AddCookie(login.Cookies()[0])
			go c.ServeHTTP(httptest.NewRecorder(), r)
			synctest.Wait()
		}
		flood, end := context.WithCancel(t.Context())
		defer end()
		for range 20 {
			callback(flood, 0)
		}
		if got := p.codes.Load(); got != 1 {
			t.Errorf("one address has %d requests at the provider, want 1", got)
		}
		for address := range 100 {
			callback(flood, address)
		}
		if got := p.codes.Load(); got != 4 {
			t.Errorf("many addresses have %d requests at the provider, want 4", got)
		}
		end()
		synctest.Wait()
		before := p.codes.Load()
		if callback(t.Context(), 0); p.codes.Load() != before+1 {
			t.Error("a sign-in after the flood did not reach the provider")
		}
	})
}

func TestAClientThatLeavesDoesNotCancelDiscovery(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var p slowProvider
		c := p.console(t)
		ctx, leave := context.WithCancel(t.Context())
		go c.ServeHTTP(httptest.NewRecorder(), httptest.NewRequestWithContext(ctx, http.MethodGet, loginPath, nil))
		synctest.Wait()
		leave()
		synctest.Wait()
		close(p.discovery)
		synctest.Wait()
		if got := ask(c, http.MethodGet, loginPath).StatusCode; got != http.StatusFound || p.discoveries.Load() != 1 {
			t.Errorf("status %d after %d discoveries, want 302 after 1", got, p.discoveries.Load())
		}
	})
}

func TestWaitingSignInsShareOneDiscovery(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var p slowProvider
		c := p.console(t)
		statuses := make(chan int)
		for range 20 {
			go func() { statuses <- ask(c, http.MethodGet, loginPath).StatusCode }()
			time.Sleep(time.Millisecond) // each has its own deadline
		}
		for range 20 {
			if got := <-statuses; got != http.StatusServiceUnavailable {
				t.Errorf("status %d, want 503", got)
			}
		}
		if got := p.discoveries.Load(); got != 1 {
			t.Errorf("%d discoveries, want 1", got)
		}
	})
}
