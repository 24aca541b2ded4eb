//go:build durability

package upgrade

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"dms/e2e"
)

const waitLimit = time.Minute // for what has to come about

// customer calls one service for one project. What the service answers is compared with
// how it describes itself.
type customer struct {
	t      *testing.T
	client *e2e.Client
	base   string
}

func newCustomer(t *testing.T, url, project, token string) customer {
	t.Helper()
	a, err := e2e.NewClient(url, "", nil).Do(t.Context(), http.MethodGet, "/openapi.yaml", "")
	if err != nil {
		t.Fatal(err)
	}
	description, err := e2e.ReadDescription(t.Context(), a.Body)
	if err != nil {
		t.Fatal(err)
	}
	transport := http.DefaultTransport.(*http.Transport).Clone()
	t.Cleanup(transport.CloseIdleConnections)
	return customer{t: t, base: "/v2/" + project,
		client: e2e.NewClient(url, token, e2e.Transport{Base: transport, Description: description})}
}

// signIn exchanges an access key for a token.
func signIn(ctx context.Context, url, id, secret string) (string, error) {
	body := fmt.Sprintf(`{"auth":{"identity":{"methods":["application_credential"],"application_credential":{"id":%q,"secret":%q}}}}`, id, secret)
	a, err := e2e.NewClient(url, "", nil).Do(ctx, http.MethodPost, "/v3/auth/tokens", body)
	if err == nil && a.Status != http.StatusCreated {
		err = fmt.Errorf("sign in with %s: %v", id, a)
	}
	return a.Header.Get("X-Subject-Token"), err
}

// call makes a call below the project, which has to succeed, and reads the answer into
// result unless that is nil.
func (c customer) call(result any, method, path, body string) {
	c.t.Helper()
	a, err := c.client.Do(c.t.Context(), method, c.base+path, body)
	if err != nil {
		c.t.Fatalf("%s %s: %v", method, path, err)
	}
	if a.Status/100 != 2 {
		c.t.Fatalf("%s %s %.200s: %v", method, path, body, a)
	}
	if result != nil {
		if err := json.Unmarshal(a.Body, result); err != nil {
			c.t.Fatalf("%s %s: %v: %v", method, path, err, a)
		}
	}
}

// create makes something and returns its id.
func (c customer) create(path, body string) string {
	c.t.Helper()
	var made struct{ ID string }
	c.call(&made, "POST", path, body)
	return made.ID
}

// group makes a group and returns its path.
func (c customer) group(queue, name string) string {
	c.t.Helper()
	var made struct{ Groups []struct{ ID string } }
	c.call(&made, "POST", queue+"/groups", fmt.Sprintf(`{"groups":[{"name":%q}]}`, name))
	return queue + "/groups/" + made.Groups[0].ID
}

// send sends texts. The members are of each message, as in `,"tags":["a"]`.
func (c customer) send(queue, members string, texts ...string) {
	c.t.Helper()
	var all []string
	for _, text := range texts {
		all = append(all, fmt.Sprintf(`{"body":%q%s}`, text, members))
	}
	var sent struct{ Messages []struct{ State int } }
	c.call(&sent, "POST", queue+"/messages", `{"messages":[`+strings.Join(all, ",")+`]}`)
	for _, m := range sent.Messages {
		if m.State != 0 {
			c.t.Fatalf("a message was not stored: %+v", sent)
		}
	}
}

// delivery is a message that was consumed, with a text for a body.
type delivery struct {
	Message struct{ Body string }
	Handler string
}

// receive consumes what there is within a second. The path is that of messages or dead
// letters with a query.
func (c customer) receive(path string, most int) []delivery {
	c.t.Helper()
	var got []delivery
	c.call(&got, "GET", fmt.Sprintf("%s&time_wait=1&max_msgs=%d", path, most), "")
	return got
}

// take consumes until n messages have come.
func (c customer) take(n int, path string) []delivery {
	c.t.Helper()
	var all []delivery
	if err := await(c.t.Context(), waitLimit, func() error {
		if all = append(all, c.receive(path, n-len(all))...); len(all) < n {
			return fmt.Errorf("%d of %d messages came from %s", len(all), n, path)
		}
		return nil
	}); err != nil {
		c.t.Fatal(err)
	}
	return all
}

// settle acknowledges deliveries, all of which must count.
func (c customer) settle(path, status string, all ...delivery) {
	c.t.Helper()
	var entries []string
	for _, d := range all {
		entries = append(entries, fmt.Sprintf(`{"handler":%q,"status":%q}`, d.Handler, status))
	}
	var got struct{ Success, Fail int }
	c.call(&got, "POST", path+"/ack", `{"message":[`+strings.Join(entries, ",")+`]}`)
	if got.Success+got.Fail != len(all) || (got.Fail > 0) != (status == "fail") {
		c.t.Errorf("%s of %d deliveries of %s: %+v", status, len(all), path, got)
	}
}

// expect consumes and settles what a group has left, which must be the texts and nothing
// more, and in this order on a FIFO queue.
func (c customer) expect(fifo bool, path string, texts ...string) {
	c.t.Helper()
	store, _, _ := strings.Cut(path, "?")
	var got []string
	err := await(c.t.Context(), waitLimit, func() error {
		batch := c.receive(path, 10)
		for _, d := range batch {
			got = append(got, d.Message.Body)
		}
		if len(batch) > 0 {
			c.settle(strings.TrimSuffix(store, "/messages"), "success", batch...)
		}
		if len(batch) > 0 || len(got) < len(texts) {
			return errors.New("there may be more")
		}
		return nil
	})
	if !fifo {
		slices.Sort(got)
		slices.Sort(texts)
	}
	if err != nil || !slices.Equal(got, texts) {
		c.t.Errorf("%s brings %q, want %q: %v", path, got, texts, err)
	}
}

// passing are members that each node judges by its own clock, writes down late, or that
// tell of the call alone.
var passing = []string{"leased_until", "last_used_at", "scanned"}

// differences lists what of an earlier answer is not in a later one. Members may have
// been added.
func differences(at string, before, after any) []string {
	switch before := before.(type) {
	case map[string]any:
		after, ok := after.(map[string]any)
		if !ok {
			break
		}
		var all []string
		for name, value := range before {
			if slices.Contains(passing, name) {
				continue
			}
			all = append(all, differences(at+"."+name, value, after[name])...)
		}
		return all
	case []any:
		after, ok := after.([]any)
		if !ok || len(after) != len(before) {
			break
		}
		var all []string
		for i := range before {
			all = append(all, differences(fmt.Sprintf("%s[%d]", at, i), before[i], after[i])...)
		}
		return all
	}
	if reflect.DeepEqual(before, after) {
		return nil
	}
	return []string{fmt.Sprintf("%s was %v and is %v", at, before, after)}
}
