//go:build soak

package balancer

import (
	"net"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"
)

func TestHAProxyAbortsRequestsToANodeThatIsDown(t *testing.T) {
	var hung atomic.Bool
	node := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/readyz" {
			hung.Store(true)
		}
		if hung.Load() {
			<-r.Context().Done()
		}
	}))
	t.Cleanup(node.Close)
	host, port, _ := net.SplitHostPort(node.Listener.Addr().String())
	url := launch(t, "haproxy.cfg", "%s", []string{
		":443 ssl crt /etc/haproxy/dms.pem alpn h2,http/1.1", "ADDRESS",
		"10.0.0.1", host, "10.0.0.2", host, "10.0.0.3", host, "8080", port, "9090", port,
	}, func(path string) []string { return []string{"/usr/sbin/haproxy", "-db", "-f", path} })
	for end := time.Now().Add(time.Minute); !hung.Load(); time.Sleep(50 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatal("no request reached the node")
		}
		if resp, err := http.Get(url); err == nil {
			resp.Body.Close()
			if resp.StatusCode == http.StatusGatewayTimeout {
				t.Fatal("the request waited for the server timeout")
			}
		}
	}
}
