package webhook

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"dms/mapping/domain"
)

// raw answers with the given bytes, and keeps the connection open.
func raw(response string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		conn, _, err := http.NewResponseController(w).Hijack()
		if err != nil {
			panic(err)
		}
		defer conn.Close()
		_, _ = io.WriteString(conn, response)
		_, _ = io.Copy(io.Discard, conn)
	}
}

// sendBoth sends a request as for an HTTP target, and another as for an alarm.
func sendBoth(t *testing.T, h *hook, path string) (domain.PushResult, error) {
	o := Options{Allowed: loopback(t, "http://127.0.0.0/8")}
	if h.TLS != nil {
		o.TLS = h.roots()
	}
	p := NewPusher(PushOptions{Allowed: o.Allowed, TLS: o.TLS})
	defer p.Close()
	return push(t, p, h.URL+path), New(o).Send(t.Context(), Message{ID: "id", URL: h.URL + path})
}

func TestTheStatusCountsDespiteInvalidHeaders(t *testing.T) {
	for _, headers := range []string{
		"Transfer-Encoding: chunked\r\nTransfer-Encoding: chunked", "Transfer-Encoding: gzip, chunked", "Transfer-Encoding: identity",
		"Content-Length: 1\r\nContent-Length: 2", "Content-Length: many", "a line without a colon", "Content-Length: 0\r\nConnection: close",
	} {
		for start, want := range map[string]domain.PushResult{
			"HTTP/1.1 200 OK": {Status: 200},
			"HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 202": {Status: 202},
			"HTTP/1.1 403 No": {Status: 403, RetryAfter: 7 * time.Second, Reason: domain.StatusReason(403)},
		} {
			for _, secure := range []bool{false, true} {
				got, err := sendBoth(t, newHook(t, secure, raw(start+"\r\n"+headers+"\r\nretry-after: 7\r\n\r\n")), "")
				if got != want || (err == nil) != (want.Reason == "") {
					t.Errorf("%q with %q, TLS %t: a target has %+v, and an alarm %v", start, headers, secure, got, err)
				}
			}
		}
	}
}

func TestThePathKeepsItsEscapes(t *testing.T) {
	for path, want := range map[string]string{
		"/a%2Fb/{id}|x": "/a%2Fb/%7Bid%7D%7Cx", "/a%2fb/(c)*[d]!^?e=%2F|": "/a%2fb/(c)*[d]!%5E?e=%2F|", "//a/../%41": "//a/../%41", "/%25/{": "/%25/%7B",
	} {
		h := newHook(t, false, func(_ http.ResponseWriter, r *http.Request) {
			if r.RequestURI != want {
				t.Errorf("%s was sent as %s, want %s", path, r.RequestURI, want)
			}
		})
		if got, err := sendBoth(t, h, path); got.Status != 200 || err != nil {
			t.Errorf("%s: a target has %+v, and an alarm %v", path, got, err)
		}
	}
}

// On a shared HTTP/2 connection, one bad message could fail the requests of other messages.
func TestOnlyAlarmsUseHTTP2(t *testing.T) {
	protocols := make(chan string, 2)
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { protocols <- r.Proto }))
	server.EnableHTTP2 = true
	server.StartTLS()
	defer server.Close()
	if got, err := sendBoth(t, &hook{Server: server}, ""); got.Status != 200 || err != nil {
		t.Fatalf("a target has %+v, and an alarm %v", got, err)
	}
	if target, alarm := <-protocols, <-protocols; target != "HTTP/1.1" || alarm != "HTTP/2.0" {
		t.Errorf("a target uses %s, and an alarm %s", target, alarm)
	}
}

func TestAlarmsCheckTheAddressAndTheCertificate(t *testing.T) {
	h := newHook(t, true, nil)
	forbidden := New(Options{TLS: h.roots()}).Send(t.Context(), Message{URL: h.URL})
	untrusted := New(Options{Allowed: loopback(t, "127.0.0.0/8")}).Send(t.Context(), Message{URL: h.URL})
	if !errors.Is(forbidden, ErrForbidden) || untrusted == nil || h.calls.Load() != 0 {
		t.Errorf("got %v and %v after %d requests", forbidden, untrusted, h.calls.Load())
	}
}
