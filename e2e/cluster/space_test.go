//go:build durability

package cluster_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"dms/e2e/cluster"
)

type delivery struct {
	Handler string
	Message struct{ Body string }
}

func TestTwentyQuotasPassAHeldAndAFailingMessage(t *testing.T) {
	const (
		quota    = 16 << 20
		size     = 400_000
		messages = 20*quota/size + 1
		patience = 3 * time.Minute // without any progress
	)
	c, err := cluster.Start(t.Context(), cluster.Options{Network: "127.83.0", Projects: 1, Queues: 1, Stored: quota})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := c.Close(); err != nil {
			t.Error(err)
		}
	})
	calls := 0
	try := func(want int, method, path, body string, into any) error {
		calls++
		return c.Do(t.Context(), calls%len(c.Nodes), 0, method, "/v1.0/"+c.Projects[0].ID+path, body, want, into)
	}
	must := func(want int, method, path, body string, into any) {
		t.Helper()
		if err := try(want, method, path, body, into); err != nil {
			t.Fatal(err)
		}
	}
	var made struct {
		ID     string
		Groups []struct{ ID string }
	}
	must(201, "POST", "/queues", `{"name":"orders","keep":"until_consumed"}`, &made)
	queue := "/queues/" + made.ID
	must(201, "POST", queue+"/groups", `{"groups":[{"name":"readers"}]}`, &made)
	group := queue + "/groups/" + made.Groups[0].ID

	send := func(body string) {
		t.Helper()
		for end := time.Now().Add(patience); ; time.Sleep(100 * time.Millisecond) {
			err := try(201, "POST", queue+"/messages", fmt.Sprintf(`{"messages":[{"body":%q}]}`, body), nil)
			if err == nil {
				return
			}
			if !strings.Contains(err.Error(), "quota") || time.Now().After(end) {
				t.Fatal(err)
			}
		}
	}
	settle := func(d delivery, status string) {
		t.Helper()
		must(200, "POST", group+"/ack", fmt.Sprintf(`{"message":[{"handler":%q,"status":%q}]}`, d.Handler, status), nil)
	}
	// receive polls until the wanted message arrives. A send that was retried may have been stored twice.
	receive := func(want string) delivery {
		t.Helper()
		for end := time.Now().Add(patience); time.Now().Before(end); {
			var got []delivery
			must(200, "GET", group+"/messages?max_msgs=1&time_wait=5&ack_wait=7200", "", &got)
			for _, d := range got {
				switch d.Message.Body {
				case want:
					return d
				case "held":
					t.Fatal("the held message was redelivered early")
				case "failing":
					settle(d, "fail")
				default:
					settle(d, "success")
				}
			}
		}
		t.Fatalf("message %.20q was not delivered", want)
		return delivery{}
	}

	send("held")
	held := receive("held")
	send("failing")
	for i := range messages {
		body := fmt.Sprint(i, strings.Repeat("x", size))
		send(body)
		if i == messages/2 {
			if _, err := c.RestartAll(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		settle(receive(body), "success")
	}
	settle(receive("failing"), "success")
	settle(held, "fail")
	settle(receive("held"), "success")
}
