package noisy

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"time"

	"dms/e2e"
	"dms/tenancy/auth/accesskey"
	"dms/tenancy/base/testkit"
)

// slotRows fill the limits that precede authentication, and the slots for notifications.
func slotRows() []row {
	const section = "Rates and concurrency: "
	return []row{
		limitRow("pending uploads", section+"Pending uploads per address", func(n *tenant) {
			n.expectClosed(1, 2*uploadBytes>>20, n.unverifiedUpload(1<<20, 1<<20-1))
			n.acceptedAtOnce(n.sqs("ListQueues"))
		}),
		{name: "uploads without bodies", quick: true, noise: func(n *tenant) {
			n.fromAddresses(8, func() { n.holdConnections(40, n.unverifiedUpload(3<<20, 0), nil) })
		}},
		limitRow("uploads from many addresses", section+"Pending uploads per node", func(n *tenant) {
			n.holdConnections(10, n.unfinishedUpload(), nil)
			n.expectClosed(40, 2, n.unverifiedUpload(3<<20, 3<<20-1))
		}),
		limitRow("anonymous connections", section+"Connections without an authenticated request", func(n *tenant) {
			n.expectClosed(4, connections/2, "")
		}),
		limitRow("failures at a shared address", section+"Recently verified clients", (*tenant).failBesideVerifiedClients),
		limitRow("stalled webhooks", "Projects: Alarm notifications being sent", func(n *tenant) {
			var open atomic.Int64
			url := n.endpoint(func(_ http.ResponseWriter, r *http.Request) {
				open.Add(1)
				defer open.Add(-1)
				<-r.Context().Done()
			})
			for i := range alarms {
				n.accepted(n.rest("POST", "/alarms", object{
					"name": fmt.Sprint("a", i), "metric": "available_messages", "comparison": ">", "threshold": 0, "for_seconds": 0,
					"webhooks": times(3, func(j int) object { return object{"url": fmt.Sprint(url, "/", j), "secret": letters(16)} }),
				}))
			}
			testkit.Eventually(n.T, func() (string, bool) { return fmt.Sprint(open.Load(), " notifications are open"), open.Load() == 16 })
		}),
	}
}

// unverifiedUpload returns the start of an SQS request from a client that knows only the ID of a key.
func (n *tenant) unverifiedUpload(declared, sent int) string {
	r := httptest.NewRequest("POST", n.url()+"/", nil)
	check(n.T, accesskey.SignAmazon(r, nil, n.key, accesskey.Secret(letters(40)), "local-1", "sqs", time.Now()))
	var headers strings.Builder
	check(n.T, r.Header.Write(&headers))
	return fmt.Sprintf("POST / HTTP/1.1\r\nHost: %s\r\nContent-Length: %d\r\n%s\r\n%s", r.Host, declared, &headers, letters(sent))
}

// fromAddresses lets holdConnections use the tenant's loopback address, and then further ones.
func (n *tenant) fromAddresses(count int, connect func()) {
	own := n.dialer
	defer func() { n.dialer = own }()
	ip := own.LocalAddr.(*net.TCPAddr).IP.To4()
	for i := range count {
		n.dialer = &net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(ip[0], ip[1], byte(i), ip[3])}}
		connect()
	}
}

// expectClosed holds connections from several addresses. The node must close one of them because of a limit.
func (n *tenant) expectClosed(addresses, each int, request string) {
	var closed atomic.Bool
	n.fromAddresses(addresses, func() {
		n.holdConnections(each, request, func(conn net.Conn) {
			response := make([]byte, 4096)
			if _, err := conn.Read(response); request == "" && err != nil || strings.Contains(string(response), "pending uploads") {
				closed.Store(true)
			}
		})
	})
	testkit.Eventually(n.T, func() (string, bool) { return "no connection was closed", closed.Load() })
}

// acceptedAtOnce is accepted without retries.
func (n *tenant) acceptedAtOnce(r request) {
	n.Helper()
	if a, err := r(n.ctx); err != nil || a.Status/100 != 2 {
		n.Fatalf("got %v, %v", a, err)
	}
}

// failBesideVerifiedClients has a client retry with a deleted key, while others at its address use valid credentials.
func (n *tenant) failBesideVerifiedClients() {
	client := e2e.NewClient(n.url(), "", n.transport)
	call := func(method, path, body string, header ...string) request {
		return func(ctx context.Context) (e2e.Answer, error) { return client.Do(ctx, method, path, body, header...) }
	}
	var link atomic.Value
	subscriber := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		var confirmation struct{ SubscribeURL string }
		if json.NewDecoder(r.Body).Decode(&confirmation) == nil {
			_, query, _ := strings.Cut(confirmation.SubscribeURL, "?")
			link.Store("/?" + query)
		}
	}))
	defer subscriber.Close()
	n.accepted(n.subscribeURL(n.createTopic("t"), subscriber.URL))
	testkit.Eventually(n.T, func() (string, bool) { return "no confirmation request", link.Load() != nil })
	console := call("POST", "/console/session", encode(object{"access_key": n.key, "secret": n.secret}), "Content-Type", "application/json")
	cookie, _, _ := strings.Cut(n.accepted(console).Header.Get("Set-Cookie"), ";")

	var key struct{ ID, Secret string }
	n.accepted(n.rest("POST", "/access-keys", `{"roles":["viewer"]}`), &key)
	deleted := call("POST", "/v3/auth/tokens", signInBody(key.ID, key.Secret))
	n.accepted(deleted)
	n.accepted(n.rest("DELETE", "/access-keys/"+key.ID, nil))
	if a := n.answer(deleted); a.Status != http.StatusUnauthorized {
		n.Fatalf("a deleted key got %v", a)
	}
	n.throttleFor("limits.failures_per_second", 16, deleted)
	for range 10 {
		for _, r := range []request{
			n.rest("GET", "/queues", nil), n.sqs("ListQueues"), n.signIn(n.secret), console, call("GET", link.Load().(string), ""),
			call("GET", "/console/session", "", "Cookie", cookie), call("GET", "/v2/"+n.id+"/queues", "", "Cookie", cookie),
		} {
			n.acceptedAtOnce(r)
		}
	}
}
