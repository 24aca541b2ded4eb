package main

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestNamesAndPrefixes(t *testing.T) {
	service(t)
	applies(t, `{queues: [payments-b, other, {name: payments-a, dead_letter_queue: other, max_consume_count: 1}], topics: [payments, news]}`, "create")
	t.Run("lists", func(t *testing.T) {
		for line, want := range map[string]string{
			"queue list": "other payments-a payments-b", "queue list --prefix pay": "payments-a payments-b", "queue list --prefix t": "",
			"queue list --prefix topic:p": "topic:payments", "topic list": "news payments", "topic list --prefix n": "news",
		} {
			var names []string
			for _, row := range strings.Split(strings.TrimSpace(succeeds(t, "NAME", line)), "\n")[1:] {
				names = append(names, strings.Fields(row)[0])
			}
			if got := strings.Join(names, " "); got != want {
				t.Errorf("%s: got %q, want %q", line, got, want)
			}
		}
		succeeds(t, `"total": 1`, "api GET /queues?name=other")
		succeeds(t, "payments-a", "api GET /queues?name=other&include_sqs=true")
		succeeds(t, "payments-a", "queue show other")
		succeeds(t, "other", "queue show payments-a")
		fails(t, `write "topic:news"`, "queue show news")
	})
	t.Run("raw webhooks", testRawWebhooks)
	t.Run("key", func(t *testing.T) {
		fails(t, "a prefix is", "key create --queue * --permission produce")
		var key struct{ ID, Secret string }
		if err := json.Unmarshal([]byte(succeeds(t, "", "key create -o json --queue payments* --queue t* --permission produce")), &key); err != nil {
			t.Fatal(err)
		}
		succeeds(t, "", "queue create payments-later")
		other := strings.TrimSpace(succeeds(t, "", "queue create xpayments"))
		t.Setenv("DMS_ACCESS_KEY", key.ID)
		t.Setenv("DMS_SECRET_KEY", key.Secret)
		succeeds(t, "1 sent", "message send payments-later m")
		fails(t, "not found", "message send other m")
		fails(t, "not found", "topic show payments")
		fails(t, "404", "api GET /queues/"+other)
		fails(t, "403", "queue delete payments-b")
		succeeds(t, `"total": 3`, "api GET /queues")
		if out := succeeds(t, "", "queue show payments-a"); strings.Contains(out, "other") {
			t.Errorf("the key sees the name of another queue:\n%s", out)
		}
	})
}

func testRawWebhooks(t *testing.T) {
	requests := make(chan string, 16)
	endpoint := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		requests <- r.Header.Get("Content-Type") + " " + string(body)
	}))
	defer endpoint.Close()
	const secret = "a secret of the endpoint"
	expect(t, secret, exitOK, "", "topic subscribe news --raw --secret-file - --url", endpoint.URL)
	expect(t, secret, exitOK, "", "group create topic:news second --filter false --secret-file - --target-url", endpoint.URL)
	eventuallyMatches(t, `\(127-\S+\) .* yes .*\n.* \(second\) .* no `, "topic", "subscriptions", "news")
	succeeds(t, "raw: true", "export")
	path := "api POST /queues/" + connect(t, "").queueID("topic:news") + "/messages"
	for body, want := range map[string]string{
		`"é \"x\""`: `text/plain; charset=utf-8 é "x"`, `{"n":1.0}`: `application/json {"n":1.0}`, `"{\"n\":2}"`: `application/json {"n":2}`,
	} {
		succeeds(t, "", path, `{"messages":[{"body":`+body+`,"attributes":{"k":"v"}}]}`)
		if got := <-requests; got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
