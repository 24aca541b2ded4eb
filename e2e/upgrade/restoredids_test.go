//go:build durability

package upgrade

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"
)

// A message that 0.5.0 has pushed keeps its Webhook-Id when this version restores it.
func TestARestoredMessageKeepsTheWebhookIDOfAnEarlierRelease(t *testing.T) {
	t.Parallel()
	ids := make(chan string, 100)
	endpoint := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { ids <- r.Header.Get("Webhook-Id") }))
	defer endpoint.Close()
	folder, backup := t.TempDir(), t.TempDir()
	p := startDev(t, released[deliveryRelease], folder)
	c := firstCustomer(t, p)
	c.call(nil, "POST", "/definitions", ordersWith(fmt.Sprintf(`"target":{"url":%q,"secret":%q},"delivery":{"paused":true}`, endpoint.URL, targetSecret)))
	paths := c.pathsByName()
	c.call(nil, "POST", paths["orders"]+"/messages", `{"messages":[{"body":"x"}]}`)
	runCLI(t, released[deliveryRelease], p, folder, "backup", "--to", backup, "--project", p.Env.Projects[0].ID)

	push := func() (id string) {
		c.call(nil, "PATCH", paths["orders/g"], `{"delivery":{"paused":false}}`)
		select {
		case id = <-ids:
		case <-time.After(2 * time.Minute):
			t.Fatal("the message was not pushed")
		}
		c.call(nil, "DELETE", paths["orders"], "")
		return id
	}
	want := push()
	ctx, cancel := context.WithTimeout(t.Context(), stopLimit)
	defer cancel()
	if err := p.Stop(ctx); err != nil {
		t.Fatal(err)
	}
	p = startDev(t, present, folder)
	c = firstCustomer(t, p)
	runCLI(t, present, p, folder, "restore", "--from", backup)
	if got := push(); got != want {
		t.Errorf("the restored message has the ID %q, want %q", got, want)
	}
}
