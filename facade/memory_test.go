package facade_test

import (
	"context"
	"net/http"
	"strings"
	"sync"
	"testing"

	"dms/facade"
	"dms/mapping/domain"
	"dms/tenancy"
	"dms/tenancy/base/testkit"
)

func serveWithLedger(t *testing.T, f *fake) (*service, *tenancy.MemoryLedger) {
	ledger := tenancy.NewMemoryLedger(256 << 20)
	f.signature = func(*http.Request, []byte) (tenancy.Identity, error) { return identity(project, tenancy.Manager), nil }
	f.send = func(context.Context, domain.QueueRef, domain.Send) ([]domain.Sent, error) {
		return []domain.Sent{{ID: "m"}}, nil
	}
	f.acknowledge = func(context.Context, domain.GroupRef, domain.Kind, []domain.Ack) (int, error) { return 1, nil }
	f.deleteQueue = func(context.Context, domain.QueueRef) error { return nil }
	return serve(t, f, func(o *facade.Options, _ *http.Server) { o.Memory = ledger }), ledger
}

func TestAProjectWithoutMemoryIsThrottledOnEveryAPI(t *testing.T) {
	t.Parallel()
	const send = `{"messages":[{"body":"a"}]}`
	for name, c := range map[string]struct {
		limit        func(*tenancy.MemoryLedger)
		sends, polls bool // are throttled
	}{
		"pressure":        {func(l *tenancy.MemoryLedger) { l.SetThrottled([]tenancy.ProjectID{project}) }, true, false},
		"request bodies":  {func(l *tenancy.MemoryLedger) { l.Account(project).Add(tenancy.MemoryRequests, 16<<20) }, true, false},
		"slow readers":    {func(l *tenancy.MemoryLedger) { l.Account(project).Add(tenancy.MemoryResponses, 9<<20) }, false, true},
		"another project": {func(l *tenancy.MemoryLedger) { exhaust(l, foreign) }, false, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s, ledger := serveWithLedger(t, &fake{receive: func(context.Context, domain.GroupRef, domain.Receive) (domain.Batch, error) {
				return domain.Batch{}, nil
			}})
			c.limit(ledger)
			var all sync.WaitGroup
			defer all.Wait()
			expect := func(throttled bool, status int, code string, request func() response) {
				all.Go(func() {
					switch got := request(); {
					case throttled && (got.status < 400 || !strings.Contains(got.body, code) || !strings.Contains(got.body, "memory") || got.header.Get("Retry-After") == ""):
						t.Errorf("got %d %v %s, want %s", got.status, got.header, got.body, code)
					case !throttled && got.status != status:
						t.Errorf("got %d %s, want %d", got.status, got.body, status)
					}
				})
			}
			aws := func(service, form string) func() response {
				return func() response {
					return s.with(s.plain, "POST", "/", form, "X-Auth-Token", "", "Authorization", "AWS4-HMAC-SHA256 Credential=KEY/20260101/us-east-1/"+service+"/aws4_request")
				}
			}
			expect(c.sends, 201, "DMS.10240407", func() response { return s.do("POST", queuePath+"/messages", send) })
			expect(c.polls, 200, "DMS.10240407", func() response { return s.do("GET", groupPath+"/messages", "") })
			expect(false, 200, "", func() response {
				return s.do("POST", groupPath+"/ack", `{"message":[{"handler":"h","status":"success"}]}`)
			})
			expect(false, 204, "", func() response { return s.do("DELETE", queuePath, "") })
			if c.sends {
				expect(true, 0, "DMS.10240407", func() response { return s.do("POST", queuePath+"/bulk/messages", send) })
				expect(true, 0, "<Code>RequestThrottled<", aws("sqs", "Action=SendMessage&Version=2012-11-05"))
				expect(true, 0, "<Code>Throttling<", aws("sns", "Action=Publish&Version=2010-03-31"))
			}
		})
	}
}

func exhaust(l *tenancy.MemoryLedger, id tenancy.ProjectID) {
	l.SetPressure(true)
	l.SetThrottled([]tenancy.ProjectID{id})
	l.Account(id).Add(tenancy.MemoryRequests, 1<<30)
	l.Account(id).Add(tenancy.MemoryResponses, 1<<30)
}

func TestAResponseIsChargedUntilTheClientHasReadIt(t *testing.T) {
	t.Parallel()
	large := []byte(`{"body":"` + strings.Repeat("x", 32<<20) + `"}`) // beyond the buffers of a connection
	s, ledger := serveWithLedger(t, &fake{receive: func(context.Context, domain.GroupRef, domain.Receive) (domain.Batch, error) {
		return domain.Batch{Deliveries: []domain.Delivery{{Payload: large, Handle: "h"}}}, nil
	}})
	req, err := http.NewRequestWithContext(t.Context(), "GET", s.server.URL+groupPath+"/messages", nil)
	if err != nil {
		t.Fatal(err)
	}
	setHeaders(req, "manager", nil)
	res, err := s.plain.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	if held := ledger.Account(project).Held(tenancy.MemoryResponses); held < int64(len(large)) {
		t.Errorf("an unread response is charged with %d bytes", held)
	}
	res.Body.Close()
	testkit.Eventually(t, func() (string, bool) { return "memory is still charged", ledger.Charges() == nil })
}
