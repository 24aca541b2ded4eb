package coordinator

import (
	"encoding/json"
	"fmt"
	"os"
	"strconv"
	"strings"
	"testing"

	"dms/deploy/engine/enginetest"
	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/tenancy/base/testkit"
	"dms/tenancy/storage/jsclient"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/nats.go"
)

// The files in testdata hold messages that a released version sent. Nodes of both versions run together during an
// upgrade, so the files are never regenerated. New fields must be optional.

// describe prints a message between nodes without the random IDs of the test.
func (s testNode) describe(m *nats.Msg) string {
	text := fmt.Sprintf("%v %#q", m.Header, m.Data)
	return strings.NewReplacer(string(s.Store.ID), "PROJECT", string(s.q.Ref.Queue), "QUEUE").Replace(text)
}

// fakePeer subscribes to the requests for a node name, and returns them.
func (s testNode) fakePeer(t *testing.T, name string) <-chan *nats.Msg {
	t.Helper()
	requests := make(chan *nats.Msg, 16)
	_, err := s.control.Subscribe("node.home."+name, func(m *nats.Msg) {
		if m.Header.Get("Topic") == "" {
			_ = m.Respond(nil) // a liveness probe
			return
		}
		requests <- m
	})
	if err != nil {
		t.Fatal(err)
	}
	return requests
}

// A roundTrip decodes a request, sends it to a node, and encodes the decoded response again.
type roundTrip func(t *testing.T, s testNode, node, request string) string

func roundTripOf[Q, A any](op method[Q, A]) roundTrip {
	return func(t *testing.T, s testNode, node, request string) string {
		var q Q
		if err := json.Unmarshal([]byte(request), &q); err != nil {
			t.Error(err)
		}
		a, err := callNode(testkit.Context(t), s.Manager, s.q, node, op, q, "ID")
		if err != nil {
			t.Error(err)
		}
		if op.response != nil {
			return string(op.response.encode(nil, q, a))
		}
		return string(jsclient.JSON(a))
	}
}

var releasedMethods = map[string]roundTrip{
	"consume": roundTripOf(MethodReceive), "settle": roundTripOf(MethodSettle), "extend": roundTripOf(MethodExtend), "cancel": roundTripOf(MethodCancel),
	"reach": roundTripOf(methodConfirmDelivery), "move": roundTripOf(MethodMove), "look": roundTripOf(MethodProgress), "hold": roundTripOf(MethodHold),
	"delay": roundTripOf(MethodDelay), "use": roundTripOf(MethodApplyHandles), "end": roundTripOf(methodEnd), "extent": roundTripOf(methodRetainedRange),
	"withdraw": roundTripOf(MethodWithdraw), "blocked": roundTripOf(MethodListBlocked), "routes": roundTripOf(methodSyncRoutes),
	"targets": roundTripOf(methodReportTargets),
}

func readGolden(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile("testdata/" + name)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func TestPeerMethodsKeepTheirReleasedFormat(t *testing.T) {
	t.Parallel()
	a, _ := twoNodes(t, domain.NewQueue{Mode: domain.Normal})
	requests := a.fakePeer(t, "methods")
	for record := range strings.SplitSeq(strings.TrimSpace(readGolden(t, "methods.txt")), "\n\n") {
		lines := strings.Split(record, "\n") // name, request, response
		name, wantRequest := lines[0], lines[1]
		request, _ := strconv.Unquote(wantRequest[strings.IndexByte(wantRequest, '`'):])
		response, _ := strconv.Unquote(lines[2])
		if remoteMethods[name] == nil {
			t.Errorf("other nodes cannot call %s", name)
		}
		decoded := make(chan string, 1)
		go func() { decoded <- releasedMethods[name](t, a, "methods", request) }()
		m := <-requests
		if err := m.Respond([]byte(response)); err != nil {
			t.Fatal(err)
		}
		if d := cmp.Diff([]string{wantRequest, response}, []string{a.describe(m), <-decoded}); d != "" {
			t.Errorf("%s: request and response (-released +current):\n%s", name, d)
		}
	}
}

func TestPeerStatusMessagesKeepTheirReleasedFormat(t *testing.T) {
	t.Parallel()
	if d := cmp.Diff(readGolden(t, "statuses.txt"), statusMessages(t)); d != "" {
		t.Errorf("(-released +current):\n%s", d)
	}
}

// statusMessages provokes each rejection, probe and announcement, and returns one line for each.
func statusMessages(t *testing.T) string {
	a, b := twoNodes(t, domain.NewQueue{Mode: domain.Normal})
	var out strings.Builder
	record := func(name string, m *nats.Msg) { fmt.Fprintf(&out, "%s: %s\n", name, a.describe(m)) }
	request := func(method, data string) *nats.Msg {
		return &nats.Msg{
			Subject: "node.home." + a.node.Name(), Reply: "node.nobody", Data: []byte(strings.ReplaceAll(data, "GROUP", string(a.group))),
			Header: nats.Header{"Project": {string(a.Store.ID)}, "Queue": {string(a.q.Ref.Queue)}, "Topic": {method}},
		}
	}
	client, err := jsclient.NewClient(a.control, "node.test."+a.node.Name()+".", nil)
	if err != nil {
		t.Fatal(err)
	}
	call := func(name, method, data string) {
		c, err := client.Start(request(method, data))
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		m, err := c.Wait(testkit.Context(t))
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		record(name, m)
	}

	call("probe without a coordinator", "", "")
	call("request without a coordinator", "look", "{}")
	a.lookupOf(a.q.Ref.Queue).takingOver.Store(true)
	call("probe during a takeover", "", "")
	call("request during a takeover", "look", "{}")
	a.lookupOf(a.q.Ref.Queue).takingOver.Store(false)
	a.consume(t, 1, 0)
	call("probe", "", "")
	call("unknown method", "unknown", "{}")
	call("malformed request", "look", "{")
	call("domain error", "withdraw", `{"group":"GROUP","kind":1,"gen":9,"seq":1}`)
	const poll = `{"group":"GROUP","kind":1,"batch":"AAAAAAAAAAE=","most":1,"wait":60000000000,`
	call("poll after a seek", "consume", poll+`"labels":{}}`)
	call("status check of an unknown poll", "consume", poll+`"check":true}`)
	if err := a.control.PublishMsg(request("consume", poll+`"labels":{"chosen":1}}`)); err != nil {
		t.Fatal(err)
	}
	call("status check of a waiting poll", "consume", poll+`"check":true}`)

	requests, done := b.fakePeer(t, "statuses"), make(chan string, 1)
	go func() { done <- releasedMethods["consume"](t, b, "statuses", "{}") }()
	<-requests
	check := <-requests
	record("status check", check)
	if err := check.Respond(nil); err != nil {
		t.Fatal(err)
	}
	<-done

	announcements := make(chan *nats.Msg, 1)
	if _, err := b.control.ChanSubscribe("node.sent."+schema.QueueToken(a.q.Ref.Queue), announcements); err != nil {
		t.Fatal(err)
	}
	b.store(t, "m", 1)
	enginetest.Wait(t, func() string {
		if len(announcements) == 0 {
			return "no announcement has arrived"
		}
		return ""
	})
	record("announcement", <-announcements)
	return out.String()
}
