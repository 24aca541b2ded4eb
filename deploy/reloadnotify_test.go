package deploy

import (
	"log/slog"
	"net"
	"net/http"
	"testing"
)

// Readiness permits stopping the next node, so a reload must not report it during a catch-up.
func TestReloadDuringCatchUpDoesNotReportReadiness(t *testing.T) {
	t.Chdir(t.TempDir()) // socket paths must be short
	systemd, err := net.ListenPacket("unixgram", "notify")
	if err != nil {
		t.Fatal(err)
	}
	defer systemd.Close()
	t.Setenv("NOTIFY_SOCKET", "notify")
	n := &Node{log: quiet()}
	n.handler.Store(new(http.NotFoundHandler()))
	n.catchingUp.Store(true)
	n.reload(t.Context(), "missing.yaml", new(slog.LevelVar))

	const marker = "STATUS=reloaded"
	n.tellSystemd(marker)
	first := make([]byte, 64)
	if size, _, err := systemd.ReadFrom(first); err != nil || string(first[:size]) != marker {
		t.Errorf("systemd received %q, %v", first[:size], err)
	}
}
