//go:build compat

package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"dms/deploy/config"
	"dms/deploy/node/nodetest"
	"dms/tenancy/base/testkit"
	"dms/tenancy/base/testkit/porttest"
)

// syslog-ng, configured as in the manual, follows a file while the quota fills up and the node crashes and restarts.
func TestSyslogNGDeliversAcrossARestart(t *testing.T) {
	t.Parallel()
	const lines, beyondQuota = 10_000, 8000 // about 5,600 lines fill the quota
	address := porttest.Address(t)
	c := nodetest.StartNodes(t, 1, func(c *config.Config) { c.API.Listen, c.Tenants.Limits.Stored = address, 1<<20 })
	manager := c.Manager(t, 0)
	queue, group := manager.CreateQueue()
	var key struct{ ID, Secret string }
	manager.Must(201, "POST", "/access-keys", `{"basic_auth":true,"queues":[{"queue_id":"`+filepath.Base(queue)+`","permissions":["produce"]}]}`, &key)

	s := newSandbox(t)
	file, err := os.Create(filepath.Join(s.home, "app.log"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	line := func(i int) string { return fmt.Sprintf("line %d: \"café\" <a\\b>\t{", i) }
	write := func(from, to int) {
		for i := from; i < to; i++ {
			if _, err := fmt.Fprintln(file, line(i)); err != nil {
				t.Fatal(err)
			}
		}
	}
	destination := strings.NewReplacer("https://dms.example.com/v2/PROJECT_ID/queues/logs", manager.Base+"/queues/orders", "KEY", key.ID, "SECRET", key.Secret).
		Replace(manualBlock(t, "log-shippers.md", "destination d_dms"))
	if !strings.Contains(destination, manager.Base) {
		t.Fatalf("the manual's URL has changed, so syslog-ng would not call this node:\n%s", destination)
	}
	configuration := s.write("syslog-ng.conf", "@version: 3.38\n"+destination+fmt.Sprintf(
		`log { source { file(%q flags(no-parse) log-iw-size(1000)); }; destination(d_dms); flags(flow-control); };`, file.Name()))
	log := &testkit.Buffer{}
	shipper := exec.CommandContext(t.Context(), "/usr/sbin/syslog-ng", "--foreground", "--stderr", "--no-caps", "--cfgfile", configuration,
		"--persist-file", s.home+"/persist", "--pidfile", s.home+"/pid", "--control", s.home+"/control")
	shipper.Env, shipper.Stderr, shipper.WaitDelay = s.env, log, 10*time.Second
	shipper.Cancel = func() error { return shipper.Process.Signal(syscall.SIGTERM) }
	if err := shipper.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = shipper.Wait() }) // the error is that of the canceled context

	received := make(map[string]bool)
	receive := func(count int) {
		nodetest.WaitWithin(t, 5*time.Minute, fmt.Sprint(count, " lines"), func() (string, bool) {
			for len(received) < count {
				var batch []struct{ Message struct{ Body string } }
				if manager.Do("GET", group+"/bulk/messages?time_wait=1&ack_wait=3600", "", &batch); len(batch) == 0 {
					break
				}
				for _, m := range batch {
					received[m.Message.Body] = true
				}
			}
			return fmt.Sprintf("%d lines; syslog-ng says:\n%s", len(received), log), len(received) >= count
		})
	}
	write(0, beyondQuota)
	receive(1)
	nodetest.WaitWithin(t, time.Minute, "a full quota", func() (string, bool) {
		return log.String(), strings.Contains(log.String(), "status_code='429'")
	})
	setStorageQuota(t, c, 100<<20)
	c.Crash(t, 0)
	write(beyondQuota, lines)
	nodetest.WaitWithin(t, time.Minute, "a failed request", func() (string, bool) {
		return log.String(), strings.Contains(log.String(), "error sending HTTP request")
	})
	c.Restart(t, 0)

	var groups struct{ Groups []nodetest.Created } // a new group also gets the lines that are in flight in the first one
	manager.Must(201, "POST", queue+"/groups", `{"groups":[{"name":"all"}]}`, &groups)
	group = queue + "/groups/" + groups.Groups[0].ID
	clear(received)
	receive(lines)
	for i := range lines {
		if !received[line(i)] {
			t.Fatalf("%q is missing", line(i))
		}
	}
}
