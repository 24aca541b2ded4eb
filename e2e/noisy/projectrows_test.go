package noisy

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"path"
	"strings"
	"time"

	"dms/e2e"
	"dms/tenancy/base/testkit"
)

const subscriptionsLimit = "Subscriptions per topic; groups with a target per queue"

func projectRows() []row {
	const section = "Projects: "
	return []row{
		limitRow("queues", section+"Queues", func(n *tenant) {
			n.count(29, func(i int) request { return n.rest("POST", "/queues", object{"name": fmt.Sprint("q", i)}) })
			n.rejected(n.sqs("CreateQueue", "QueueName", "sqs"))
			n.rejected(n.apply("queues: [defined]", false))
		}),
		{name: "status requests", noise: func(n *tenant) {
			n.accepted(n.send(n.queue, plain(0)))
			for _, url := range []string{"/health", "/quotas?include_storage=true"} {
				n.repeat(32, n.rest("GET", url, ""))
				quiet := &quietWork{quietTenant: &quietTenant{c: n.c}, ctx: n.ctx}
				for range 20 {
					check(n.T, quiet.call(0, "GET", "/v2/"+n.c.Projects[quietProject].ID+url, "", new(any)))
				}
			}
		}},
		limitRow("queues that come and go", section+"Queues", churnQueues).inCI(),
		limitRow("groups per queue", section+"Groups per queue", func(n *tenant) {
			n.count(19, func(i int) request { return n.groupRequest(n.queue, object{"name": fmt.Sprint("g", i)}) })
		}),
		limitRow("targets per queue", section+subscriptionsLimit, func(n *tenant) {
			target := n.createQueue(object{"name": "target"})
			n.count(100, func(i int) request { return n.groupRequest(n.queue, targetGroup(i, target)) })
			n.expectStored(target, 100*20)
		}),
		{
			name:   "idle subscriptions",
			limits: []string{section + "Topics", section + subscriptionsLimit, "SNS: Topics; subscriptions"},
			quota:  object{"topics": 4}, noise: subscribeToTheLimit,
		},
		{name: "console sessions", limits: []string{section + "Console sign-ins per minute and node", section + "Live console sessions"}, noise: signInToTheLimit},
		limitRow("stored bytes", section+"Stored bytes", (*tenant).fillQuota).withQuota(object{"stored_bytes": 16 << 20}).inCI(),
		limitRow("access keys", section+"Access keys", func(n *tenant) {
			n.count(99, func(int) request { return n.rest("POST", "/access-keys", object{"roles": []string{"producer"}}) })
		}),
		limitRow("jobs", section+"Jobs", func(n *tenant) {
			queue := n.createQueue(object{"name": "failing", "redrive_policy": "enable", "max_consume_count": 1})
			n.fill(queue, 200, plain)
			redrives := times(6, func(i int) request {
				group := n.createGroup(queue, object{"name": fmt.Sprint("g", i)})
				n.settleAll(group, 200, object{"status": "fail"})
				return n.rest("POST", queue+"/redrive", object{"group_id": path.Base(group), "target": "group", "rate": 1})
			})
			jobs := make([]struct{ ID string }, 5)
			for i := range jobs {
				n.accepted(redrives[i], &jobs[i])
			}
			n.throttle(1, redrives[5])
			n.beforeDrain = func() {
				for _, job := range jobs {
					n.accepted(n.rest("POST", "/jobs/"+job.ID+"/cancel", nil))
				}
			}
		}),
		limitRow("finished jobs", section+"Jobs", func(n *tenant) {
			queue := n.createQueue(object{"name": "failing", "redrive_policy": "enable", "max_consume_count": 1})
			redrive := n.rest("POST", queue+"/redrive", object{"group_id": path.Base(n.createGroup(queue, object{"name": "g"})), "target": "group"})
			for range 100 {
				n.awaitAccepted(redrive)
			}
			n.throttleFor("job limit reached", 1, redrive)
		}),
		limitRow("alarms", section+"Alarms", func(n *tenant) {
			n.count(alarms, func(i int) request {
				return n.rest("POST", "/alarms", object{"name": fmt.Sprint("a", i), "metric": "available_messages", "comparison": ">", "threshold": 0})
			})
		}),
		// The trail drops its oldest records instead of rejecting requests. Its 64 MiB do not fill within the test's time.
		limitRow("audit trail", section+"Audit trail, outside the quota", func(n *tenant) {
			change := n.rest("PATCH", n.queue, object{"description": letters(160)})
			n.accepted(change)
			n.repeat(24, change)
		}),
	}
}

// signInToTheLimit exceeds the sessions and sign-ins of one key, and then those of the project.
func signInToTheLimit(n *tenant) {
	var cookies []string
	openSessions := func(count int) (signIn request) {
		var key struct{ ID, Secret string }
		n.accepted(n.rest("POST", "/access-keys", object{"roles": []string{"viewer"}}), &key)
		signIn = func(ctx context.Context) (e2e.Answer, error) {
			return n.client.Do(ctx, "POST", "/console/session", encode(object{"access_key": key.ID, "secret": key.Secret}))
		}
		for range count {
			cookie, _, _ := strings.Cut(n.accepted(signIn).Header.Get("Set-Cookie"), ";")
			cookies = append(cookies, cookie)
		}
		return signIn
	}
	expectLive := func(want int) {
		testkit.Wait(n.T, func() string {
			live := 0
			for _, cookie := range cookies {
				if n.answer(func(ctx context.Context) (e2e.Answer, error) {
					return n.client.Do(ctx, "GET", "/console/session", "", "Cookie", cookie)
				}).Status == http.StatusOK {
					live++
				}
			}
			if live != want {
				return fmt.Sprintf("%d of %d sessions are live, want %d", live, len(cookies), want)
			}
			return ""
		})
	}
	first := openSessions(40)
	expectLive(32)
	others := times(11, func(int) request { return openSessions(25) })
	expectLive(256)
	for _, signIn := range append(others, first) {
		n.throttle(2, signIn)
	}
}

// subscribeToTheLimit creates as many topics and subscriptions as it may, and lets each subscription handle one message.
func subscribeToTheLimit(n *tenant) {
	n.createSQSQueue("q0")
	topics := times(4, func(i int) string { return n.createTopic(fmt.Sprint("t", i)) })
	for _, topic := range topics {
		for s := range 100 {
			n.accepted(n.subscribe(topic, fmt.Sprint("q", s)))
		}
		n.accepted(n.sns("Publish", "TopicArn", topic, "Message", "x"))
	}
	n.rejected(n.sns("CreateTopic", "Name", "t4"))
	n.rejected(n.subscribe(topics[0], "q100"))
	n.awaitCharged("groups")
}

// churnQueues keeps creating, using and deleting queues, in a project whose delayed messages take a while to back up.
func churnQueues(n *tenant) {
	n.fill(n.createQueue(object{"name": "delayed"}), 10_000, func(int) object { return object{"body": letters(1000), "delay_time": 86_400_000} })
	var queues []string
	created := 0
	n.repeat(1, func(ctx context.Context) (e2e.Answer, error) {
		created++
		a, err := n.rest("POST", "/queues", object{"name": fmt.Sprint("q", created)})(ctx)
		if id, ok := strings.CutPrefix(string(a.Body), `{"id":"`); ok {
			queues = append(queues, "/queues/"+id[:36])
			a, err = n.send(queues[len(queues)-1], plain(0))(ctx)
		}
		if len(queues) > 10 {
			a, err = n.rest("DELETE", queues[0], nil)(ctx)
			queues = queues[1:]
		}
		return a, err
	})
}

func rateRows() []row {
	const section = "Rates and concurrency: "
	return []row{
		limitRow("request rate", section+"Requests per project", func(n *tenant) {
			n.throttle(64, n.rest("POST", n.queue+"/messages", "{}")) // an invalid request is quick enough to reach the rate on a slow machine
		}),
		limitRow("traffic", section+"Traffic per project", func(n *tenant) {
			n.throttle(6, n.rest("POST", n.queue+"/bulk/messages", strings.Repeat(" ", 1<<20)))
		}),
		limitRow("failed authentications", section+"Failed authentications per address", func(n *tenant) { n.throttle(8, n.signIn("wrong")) }),
		limitRow("connections", section+"Connections per address", func(n *tenant) {
			n.expectRefusal(connections+1, "GET /v3 HTTP/1.1\r\nHost: dms\r\n\r\n")
		}),
		limitRow("long polls", section+"Long polls per address; per project", func(n *tenant) {
			group := n.createGroup(n.createQueue(object{"name": "empty"}), object{"name": "g"})
			n.throttle(polls+4, n.rest("GET", group+"/messages?time_wait=60", nil))
		}).restarting(),
		limitRow("event streams", section+"Event streams per address; per project", func(n *tenant) {
			n.throttle(streams+4, n.rest("GET", "/events", nil))
		}),
	}
}

// unfinishedUpload returns a send of 1 MiB without its last byte.
func (n *tenant) unfinishedUpload() string {
	return fmt.Sprintf("POST /v2/%s%s/bulk/messages HTTP/1.1\r\nHost: dms\r\nX-Auth-Token: %s\r\n"+
		"Content-Type: application/json\r\nContent-Length: %d\r\n\r\n%s", n.id, n.queue, n.token, 1<<20, strings.Repeat(" ", 1<<20-1))
}

// holdConnections writes a request on each of many connections, and keeps them open until the noise ends.
// It passes each connection to read, unless that is nil.
func (n *tenant) holdConnections(count int, request string, read func(net.Conn)) {
	n.Helper()
	for range count {
		conn, err := n.dialer.DialContext(n.ctx, "tcp", n.c.Nodes[0].Address)
		check(n.T, err)
		context.AfterFunc(n.noise, func() { conn.Close() })
		n.repeaters.Go(func() {
			_, _ = io.WriteString(conn, request) // after an error, a read tells what the node did
			if read != nil {
				read(conn)
			}
		})
	}
}

// expectRefusal is holdConnections for a count above a limit. The node must close one of the connections, or respond with 429.
func (n *tenant) expectRefusal(count int, request string) {
	n.Helper()
	refused := make(chan struct{}, count)
	n.holdConnections(count, request, func(conn net.Conn) {
		status := make([]byte, len("HTTP/1.1 429"))
		if _, err := io.ReadFull(conn, status); err != nil || string(status) == "HTTP/1.1 429" {
			refused <- struct{}{}
		}
	})
	select {
	case <-refused:
	case <-time.After(time.Minute):
		n.Fatal("no connection was refused")
	}
}
