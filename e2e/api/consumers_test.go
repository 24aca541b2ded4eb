package api

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"dms/deploy/node/nodetest"
	"dms/tenancy"
)

// consumer is what the API tells of one.
type consumer struct {
	Actor    struct{ Subject string }
	Address  string
	Waiting  int        `json:"waiting_polls"`
	Polled   *time.Time `json:"last_poll"`
	Acked    *time.Time `json:"last_ack"`
	InFlight int        `json:"in_flight_messages"`
	Since    *time.Time `json:"leased_since"`
	Until    *time.Time `json:"leased_until"`
}

type attendance struct {
	Consumers []consumer
	Since     time.Time
	Complete  bool
}

func TestConsumerListCoversAllNodes(t *testing.T) {
	t.Parallel()
	c := nodetest.Start(t)
	project := c.AccessKey(0).Project
	token := c.Token(t, project, tenancy.Manager)
	via := func(node int) *nodetest.Caller { return nodetest.NewCaller(t, c.URL(t, node), project, token) }
	see := func(node int, group, what string, ok func(attendance, consumer) bool) {
		t.Helper()
		waitFor(t, what, func() (string, bool) {
			var got attendance
			via(node).Must(200, "GET", group+"/consumers", "", &got)
			told, _ := json.Marshal(got)
			if len(got.Consumers) != 1 {
				return string(told), len(got.Consumers) == 0 && ok(got, consumer{})
			}
			one := got.Consumers[0]
			return string(told), one.Actor.Subject == "test" && one.Address == "127.0.0.1" && ok(got, one)
		})
	}

	for _, mode := range []string{"NORMAL", "FIFO"} {
		t.Run(mode, func(t *testing.T) {
			var q nodetest.Created
			via(0).Must(201, "POST", "/queues", `{"name":"q-`+mode+`","queue_mode":"`+mode+`"}`, &q)
			queue := "/queues/" + q.ID
			var g struct{ Groups []nodetest.Created }
			via(0).Must(201, "POST", queue+"/groups", `{"groups":[{"name":"billing"}]}`, &g)
			group := queue + "/groups/" + g.Groups[0].ID
			see(1, group, "nobody", func(a attendance, one consumer) bool {
				return a.Complete && one == (consumer{}) && time.Since(a.Since) < time.Hour
			})
			via(0).Must(404, "GET", queue+"/groups/g-9bf46390-38a2-462d-b392-4d5b2d519c55/consumers", "", nil)

			var got []struct{ Handler string }
			polled := make(chan int, 1)
			go func() { polled <- via(0).Do("GET", group+"/messages?time_wait=60", "", &got) }() // awaited below
			see(1, group, "a poll that waits at another node", func(a attendance, one consumer) bool {
				return a.Complete && one.Waiting == 1 && one.Polled != nil && one.Acked == nil && one.InFlight == 0
			})
			via(2).Must(201, "POST", queue+"/messages", `{"messages":[{"body":"a"},{"body":"b"},{"body":"c"},{"body":"d"}]}`, nil)
			if status := <-polled; status != 200 {
				t.Fatalf("the poll is answered with %d", status)
			}
			via(1).Must(200, "POST", group+"/ack", ackOf("fail", handlersOf(got)...), nil)
			see(2, group, "nothing in flight after a failure", func(_ attendance, one consumer) bool { return one.Waiting == 0 && one.InFlight == 0 })

			for got = nil; len(got) < 4; { // all in one batch
				via(1).Must(200, "GET", group+"/messages?time_wait=30&max_msgs=4", "", &got)
				if len(got) < 4 {
					via(1).Must(200, "POST", group+"/ack", ackOf("fail", handlersOf(got)...), nil)
				}
			}
			see(2, group, "four in flight", func(_ attendance, one consumer) bool {
				return one.InFlight == 4 && one.Since != nil && one.Until != nil && one.Until.Sub(*one.Since) <= time.Minute
			})
			via(2).Must(200, "POST", group+"/ack", ackOf("success", got[0].Handler), nil)
			see(0, group, "one acknowledged through another node", func(_ attendance, one consumer) bool { return one.InFlight == 3 && one.Acked != nil })
			via(0).Must(200, "POST", group+"/ack", `{"independent":true,"message":[{"handler":"`+got[3].Handler+`","status":"fail"},{"handler":"unknown"}]}`, nil)
			see(2, group, "one failed by itself", func(_ attendance, one consumer) bool { return one.InFlight == 2 })
			var longer struct{ Message []struct{ Handler string } }
			via(0).Must(200, "POST", group+"/extend", `{"message":[{"handler":"`+got[1].Handler+`","ack_wait":600}]}`, &longer)
			see(2, group, "one extended through another node", func(_ attendance, one consumer) bool {
				return one.InFlight == 2 && time.Until(*one.Until) > 5*time.Minute
			})
			via(0).Must(200, "POST", group+"/ack", ackOf("fail", longer.Message[0].Handler), nil)
			left := map[string]int{"NORMAL": 1, "FIFO": 0}[mode] // where a failure ends the batch
			see(2, group, fmt.Sprint("a failure leaves ", left), func(_ attendance, one consumer) bool { return one.InFlight == left })
		})
	}

	_, group := via(0).CreateQueue()
	c.Stop(t, 1)
	see(0, group, "an answer that is not complete", func(a attendance, _ consumer) bool { return !a.Complete })
}

func handlersOf(got []struct{ Handler string }) (handlers []string) {
	for _, g := range got {
		handlers = append(handlers, g.Handler)
	}
	return handlers
}

func ackOf(status string, handlers ...string) string {
	entries := make([]string, len(handlers))
	for i, h := range handlers {
		entries[i] = `{"handler":"` + h + `","status":"` + status + `"}`
	}
	return `{"message":[` + strings.Join(entries, ",") + `]}`
}
