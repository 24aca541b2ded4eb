//go:build perf

package api

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"dms/deploy/node/nodetest"

	"golang.org/x/sync/errgroup"
)

const pushRounds = 10

// timedEndpoint holds the requests of DMS between rounds.
type timedEndpoint struct {
	url      string
	gate     sync.RWMutex
	received atomic.Int64
	perRound int64
	ended    chan struct{}
	body     atomic.Pointer[[]byte]
}

func newTimedEndpoint(t *testing.T, perRound int64, confirm http.HandlerFunc) *timedEndpoint {
	e := &timedEndpoint{perRound: perRound, ended: make(chan struct{}, 2*pushRounds)}
	e.gate.Lock()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("X-Amz-Sns-Message-Type") == "SubscriptionConfirmation" {
			confirm(w, r)
			return
		}
		if body, _ := io.ReadAll(r.Body); r.URL.Path != "/direct" {
			e.body.Store(&body)
			e.gate.RLock()
			n := e.received.Add(1)
			e.gate.RUnlock()
			if n%perRound == 0 {
				e.ended <- struct{}{}
			}
		}
	}))
	t.Cleanup(server.Close)
	t.Cleanup(e.gate.Unlock)
	e.url = server.URL
	return e
}

// compare alternates between deliveries and direct POSTs of the same body with the same concurrency, and logs the medians.
func (e *timedEndpoint) compare(t *testing.T, concurrency int64) {
	client := &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: int(concurrency)}}
	defer client.CloseIdleConnections()
	var pushed, direct []time.Duration
	for range pushRounds {
		began, before := time.Now(), e.received.Load()
		e.gate.Unlock()
		select {
		case <-e.ended:
		case <-time.After(nodetest.Recovery):
		}
		e.gate.Lock()
		n := e.received.Load() - before
		if n < e.perRound/2 {
			t.Fatalf("the endpoint got %d of %d requests", n, e.perRound)
		}
		pushed = append(pushed, time.Since(began)/time.Duration(n))

		began = time.Now()
		var senders errgroup.Group
		for range concurrency {
			senders.Go(func() error {
				for range e.perRound / concurrency {
					response, err := client.Post(e.url+"/direct", "application/json", bytes.NewReader(*e.body.Load()))
					if err != nil {
						return err
					}
					_ = response.Body.Close()
				}
				return nil
			})
		}
		if err := senders.Wait(); err != nil {
			t.Fatal(err)
		}
		direct = append(direct, time.Since(began)/time.Duration(e.perRound))
	}
	slices.Sort(pushed)
	slices.Sort(direct)
	a, b := pushed[pushRounds/2], direct[pushRounds/2]
	t.Logf("%v for a delivery, %v for a direct POST: %.1f times; fastest rounds %v and %v", a, b, a.Seconds()/b.Seconds(), pushed[0], direct[0])
}

func TestPushSpeed(t *testing.T) {
	c := nodetest.Start(t, allowLoopbackTargets)
	t.Run("one FIFO key", func(t *testing.T) {
		s, e := newSubscriberTest(t, c, nil), newTimedEndpoint(t, 1000, nil)
		var q nodetest.Created
		s.rest.Must(201, "POST", "/queues", `{"name":"orders","queue_mode":"FIFO"}`, &q)
		s.addGroup("/queues/"+q.ID, fmt.Sprintf(`"name":"hook","target":{"url":%q,"secret":%q}`, e.url, targetSecret))
		for range pushRounds {
			s.call("POST", "/queues/"+q.ID+"/bulk/messages", `{"messages":[`+strings.Repeat(`,{"body":"m","group_key":"k"}`, 1000)[1:]+`]}`)()
		}
		e.compare(t, 1)

		// Order after a crash needs a replicated write between two requests, so a single send is the lower bound.
		queue, began := s.create("sends"), time.Now()
		for range e.perRound {
			s.call("POST", queue+"/messages", `{"messages":[{"body":"m"}]}`)()
		}
		t.Logf("%v for a single send", time.Since(began)/time.Duration(e.perRound))
	})
	for _, subscribers := range []int64{1, 10} {
		t.Run(fmt.Sprint("SNS to ", subscribers), func(t *testing.T) {
			const messages, inFlight = 200, 4 // in a round; of a subscription
			s := newSubscriberTest(t, c, nil)
			e := newTimedEndpoint(t, messages*subscribers, s.receive)
			for i := range subscribers {
				s.url = fmt.Sprint(e.url, "/", i)
				s.confirmed()
			}
			batch := []string{"TopicArn", s.arn}
			for i := 1; i <= 10; i++ {
				entry := fmt.Sprint("PublishBatchRequestEntries.member.", i)
				batch = append(batch, entry+".Id", fmt.Sprint(i), entry+".Message", "m")
			}
			for range pushRounds * messages / 10 {
				s.sns("PublishBatch", batch...)
			}
			e.compare(t, inFlight*subscribers)
		})
	}
}
