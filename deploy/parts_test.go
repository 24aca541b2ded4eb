package deploy

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dms/tenancy/streams"
)

func TestAStartSaysWhichPartTakesLong(t *testing.T) {
	log, err := os.Create(filepath.Join(t.TempDir(), "log"))
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	taking := func(d time.Duration) func(context.Context) (stop, error) {
		return func(ctx context.Context) (stop, error) { streams.Sleep(ctx, d); return nil, nil }
	}
	synctest.Test(t, func(t *testing.T) {
		n := &Node{log: slog.New(slog.NewTextHandler(log, nil))}
		if err := n.start(t.Context(), []part{{"quick", taking(slowPart / 2)}, {"slow", taking(2 * slowPart)}}); err != nil {
			t.Fatal(err)
		}
	})
	said, err := os.ReadFile(log.Name())
	if err != nil || !strings.Contains(string(said), "part=slow") || strings.Contains(string(said), "part=quick") {
		t.Errorf("the log says %q, %v, want it to name the slow part only", said, err)
	}
}
