//go:build durability

package upgrade

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"dms/monitor/webhook"
)

const targetSecret = "a secret of the endpoint"

// An HTTP target of 0.5.0 continues. No feature waits for a data format, even if a node was never upgraded.
func TestFeaturesWorkWhileANodeIsDown(t *testing.T) {
	t.Parallel()
	var received sync.Map // the Authorization header of signed requests, by body
	endpoint := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		if r.Header.Get("Webhook-Signature") == webhook.Sign([]byte(targetSecret), r.Header.Get("Webhook-Id"), r.Header.Get("Webhook-Timestamp"), body) {
			received.LoadOrStore(string(body), r.Header.Get("Authorization"))
		}
	}))
	t.Cleanup(endpoint.Close)
	c := startCluster(t, released[deliveryRelease], map[string]any{"targets": map[string]any{"allow": []string{endpoint.URL}}})
	user := func() customer {
		return newCustomer(t, "http://"+c.Nodes[0].Address, c.Projects[0].ID, c.Projects[0].Token)
	}
	user().call(nil, "POST", "/definitions", ordersWith(fmt.Sprintf(`"target":{"url":%q,"secret":%q}`, endpoint.URL, targetSecret)))
	paths := user().pathsByName()
	deliver := func(text, want string) {
		t.Helper()
		user().send(paths["orders"], "", text)
		must(t, await(t.Context(), waitLimit, func() error {
			if got, _ := received.Load(fmt.Sprintf(`{"body":%q}`, text)); got != want {
				return fmt.Errorf("%s: the Authorization header is %v, want %q", text, got, want)
			}
			return nil
		}))
	}

	must(t, c.StopAll(t.Context()))
	c.Use(present)
	runFirstTwo(t, c)
	deliver("upgraded", "")
	user().call(nil, "PATCH", paths["orders/g"], `{"delivery":{"paused":true}}`)
	user().call(nil, "PATCH", paths["orders/g"], `{"target":{"authorization":"Bearer token"},"delivery":{"paused":false}}`)
	deliver("authorized", "Bearer token")

	c.Use(released[deliveryRelease])
	if _, err := c.Run(t.Context()); err == nil || !strings.Contains(err.Error(), "it has format 7") {
		t.Errorf("the third node must refuse to start with 0.5.0: %v", err)
	}
	must(t, c.Replace(t.Context(), 2, present))
}

// ordersWith returns the definition of a queue whose group has these fields.
func ordersWith(fields string) string {
	return `{"queues":[{"name":"orders","groups":[{"name":"g",` + fields + `}]}]}`
}

// A release that would ignore a setting must neither take nor restore a backup that has it.
func TestReleasesRejectBackupsOfLaterFormats(t *testing.T) {
	t.Parallel()
	t.Run(routingRelease, func(t *testing.T) {
		rejectBackup(t, released[routingRelease], "has format 5", `"delivery":{"paused":true}`)
	})
	t.Run(deliveryRelease, func(t *testing.T) {
		endpoint := httptest.NewServer(http.NotFoundHandler())
		defer endpoint.Close()
		rejectBackup(t, released[deliveryRelease], "has format 6", fmt.Sprintf(`"target":{"url":%q,"authorization":"Bearer token"}`, endpoint.URL))
	})
}

func rejectBackup(t *testing.T, release, formatError, groupFields string) {
	folder, oldFolder, backup := t.TempDir(), t.TempDir(), t.TempDir()
	p, old := startDev(t, present, folder), startDev(t, release, oldFolder)
	firstCustomer(t, p).call(nil, "POST", "/definitions", ordersWith(groupFields))
	runCLI(t, present, p, folder, "backup", "--unencrypted", "--to", backup)

	for _, c := range []struct {
		program, url, folder, want string
		args                       []string
	}{
		{release, p.Env.Endpoint, folder, "newer version of dms", []string{"backup", "--to", t.TempDir()}},
		{release, old.Env.Endpoint, oldFolder, formatError, []string{"restore", "--from", backup}},
		{present, old.Env.Endpoint, oldFolder, "all nodes are upgraded", []string{"restore", "--from", backup}},
	} {
		args := append(c.args, "--url", c.url, "--keys", filepath.Join(c.folder, "keys"))
		if out, err := exec.CommandContext(t.Context(), c.program, args...).CombinedOutput(); err == nil || !strings.Contains(string(out), c.want) {
			t.Errorf("dms %s: %v: %s; want an error with %q", c.args, err, out, c.want)
		}
	}
}
