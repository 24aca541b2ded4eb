package noisy

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"dms/e2e"
	"dms/e2e/cluster"
	"dms/tenancy/base/testkit"
)

const (
	// attempts is how often the quiet tenant tries a request. It retries only a 503 that has Retry-After.
	attempts = 3
	// roundsToObserve is how many messages must pass through each node, before and after the backup.
	roundsToObserve = 10
)

// quietTenant has one queue for each node, and uses it through that node.
type quietTenant struct {
	c      *cluster.Cluster
	groups []string // paths
}

func newQuietTenant(t *testing.T, c *cluster.Cluster) *quietTenant {
	q := &quietTenant{c: c}
	for node := range c.Nodes {
		var queue struct{ ID string }
		var created struct{ Groups []struct{ ID string } }
		url := "/v2/" + c.Projects[quietProject].ID + "/queues"
		check(t, c.Do(t.Context(), node, quietProject, "POST", url, fmt.Sprintf(`{"name":"q%d","keep":"until_consumed"}`, node), 201, &queue))
		url += "/" + queue.ID + "/groups"
		check(t, c.Do(t.Context(), node, quietProject, "POST", url, `{"groups":[{"name":"g"}]}`, 201, &created))
		q.groups = append(q.groups, url+"/"+created.Groups[0].ID)
	}
	return q
}

// quietWork is the quiet tenant's load during one row.
type quietWork struct {
	*quietTenant
	t       *testing.T
	ctx     context.Context
	rounds  []atomic.Int64 // by node
	retries atomic.Int64
	stop    func()
}

// start returns after the first round on each node, so that the noise meets a working tenant.
func (q *quietTenant) start(ctx context.Context, t *testing.T) *quietWork {
	w := &quietWork{quietTenant: q, t: t, ctx: ctx, rounds: make([]atomic.Int64, len(q.groups))}
	var stopped atomic.Bool
	var workers sync.WaitGroup
	for node := range q.groups {
		check(t, w.round(node))
		workers.Go(func() {
			for tick := time.Tick(50 * time.Millisecond); !stopped.Load(); <-tick {
				if err := w.round(node); err != nil {
					t.Errorf("quiet tenant on node %d: %v", node+1, err)
					return
				}
			}
		})
	}
	w.stop = sync.OnceFunc(func() {
		stopped.Store(true)
		workers.Wait()
		t.Logf("quiet tenant: %d messages, %d retries", w.rounds[0].Load()+w.rounds[1].Load()+w.rounds[2].Load(), w.retries.Load())
	})
	return w
}

func (w *quietWork) awaitRounds() {
	w.t.Helper()
	goals := make([]int64, len(w.rounds))
	for node := range goals {
		goals[node] = w.rounds[node].Load() + roundsToObserve
	}
	for node, goal := range goals {
		check(w.t, testkit.Poll(w.ctx, func() error {
			if done := w.rounds[node].Load(); done < goal && !w.t.Failed() {
				return fmt.Errorf("the quiet tenant has finished %d of %d rounds on node %d", done, goal, node+1)
			}
			return nil
		}))
	}
}

// round sends, receives and acknowledges one message.
func (w *quietWork) round(node int) error {
	group, body := w.groups[node], rand.Text()
	var sent struct{ Messages []struct{ State int } }
	if err := w.call(node, "POST", path.Dir(path.Dir(group))+"/messages", `{"messages":[{"body":"`+body+`"}]}`, &sent, "Idempotency-Key", body); err != nil {
		return err
	}
	if len(sent.Messages) != 1 || sent.Messages[0].State != 0 {
		return fmt.Errorf("send: %+v", sent)
	}
	var got []struct {
		Handler string
		Message struct{ Body string }
	}
	if err := w.call(node, "GET", group+"/messages?time_wait=60&ack_wait=600", "", &got); err != nil {
		return err
	}
	if len(got) != 1 || got[0].Message.Body != body {
		return fmt.Errorf("received %+v, want %s", got, body)
	}
	var acked struct{ Success int }
	if err := w.call(node, "POST", group+"/ack", `{"message":[{"handler":"`+got[0].Handler+`","status":"success"}]}`, &acked); err != nil {
		return err
	}
	if acked.Success != 1 {
		return fmt.Errorf("the acknowledgement of %s failed", body)
	}
	w.rounds[node].Add(1)
	return nil
}

// readStatus requires complete reports.
func (w *quietWork) readStatus(node int) {
	for _, url := range []string{w.project() + "/health", w.project() + "/quotas?include_storage=true", w.groups[node] + "/consumers"} {
		var report struct{ Complete *bool }
		check(w.t, w.call(node, "GET", url, "", &report))
		for attempt := 1; report.Complete != nil && !*report.Complete; attempt++ {
			if attempt == attempts {
				w.t.Fatalf("quiet tenant on node %d: %s is incomplete", node+1, url)
			}
			w.retries.Add(1)
			check(w.t, w.call(node, "GET", url, "", &report))
		}
	}
}

// withdrawAccess creates a key, revokes a token of it, and deletes the key.
func (w *quietWork) withdrawAccess(node int) {
	var key struct{ ID, Secret string }
	check(w.t, w.call(node, "POST", w.project()+"/access-keys", `{"roles":["viewer"]}`, &key))
	signedIn, err := w.attempt(node, "POST", "/v3/auth/tokens", signInBody(key.ID, key.Secret))
	check(w.t, err)
	check(w.t, w.call(node, "DELETE", "/v3/auth/tokens", "", nil, "X-Subject-Token", signedIn.Header.Get("X-Subject-Token")))
	check(w.t, w.call(node, "DELETE", w.project()+"/access-keys/"+key.ID, "", nil))
}

// awaitNotifications waits for the webhook of a new alarm, and for a message at a new HTTP target.
func (w *quietWork) awaitNotifications() {
	var called sync.Map // by path
	endpoint := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { called.Store(r.URL.Path, true) }))
	defer endpoint.Close()
	var queue, alarm struct{ ID string }
	check(w.t, w.call(0, "POST", w.project()+"/queues", encode(object{"name": "notified-" + rand.Text()}), &queue))
	url := w.project() + "/queues/" + queue.ID
	check(w.t, w.call(0, "POST", url+"/groups", encode(object{"groups": []object{httpGroup(0, endpoint.URL+"/target", nil)}}), nil))
	check(w.t, w.call(0, "POST", url+"/messages", encode(object{"messages": times(1, plain)}), nil))
	check(w.t, w.call(0, "POST", w.project()+"/alarms", encode(object{
		"name": queue.ID, "queue_id": queue.ID, "metric": "available_messages", "comparison": ">=", "threshold": 0, "for_seconds": 0,
		"webhooks": []object{{"url": endpoint.URL + "/alarm", "secret": letters(16)}},
	}), &alarm))
	for _, path := range []string{"/target", "/alarm"} {
		testkit.Eventually(w.t, func() (string, bool) {
			_, ok := called.Load(path)
			return "the quiet tenant has received no notification at " + path, ok
		})
	}
	check(w.t, w.call(0, "DELETE", w.project()+"/alarms/"+alarm.ID, "", nil))
	check(w.t, w.call(0, "DELETE", url, "", nil))
}

func (q *quietTenant) project() string { return "/v2/" + q.c.Projects[quietProject].ID }

// call decodes the response, unless into is nil.
func (w *quietWork) call(node int, method, url, body string, into any, header ...string) error {
	a, err := w.attempt(node, method, url, body, header...)
	if err != nil || into == nil {
		return err
	}
	return json.Unmarshal(a.Body, into)
}

func (w *quietWork) attempt(node int, method, url, body string, header ...string) (e2e.Answer, error) {
	for attempt := 1; ; attempt++ {
		a, err := w.c.At(node, quietProject).Do(w.ctx, method, url, body, header...)
		if err != nil || a.Status/100 == 2 {
			return a, err
		}
		seconds, err := strconv.Atoi(a.Header.Get("Retry-After"))
		if a.Status != http.StatusServiceUnavailable || err != nil || attempt == attempts {
			return a, fmt.Errorf("%s %s, attempt %d: %v", method, url, attempt, a)
		}
		w.retries.Add(1)
		<-time.After(time.Duration(seconds) * time.Second)
	}
}
