package schema

import (
	"encoding/json"
	"flag"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"dms/mapping/domain"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/nats.go/jetstream"
)

var update = flag.Bool("update", false, "rewrite the golden files")

var epoch = time.UnixMilli(1767225600000)

func pinnedConfigs() map[string]any {
	text := "all orders"
	return map[string]any{
		"queue NORMAL": QueueConfig(queueA, domain.NewQueue{Name: "orders", Mode: domain.Normal}, epoch),
		"queue FIFO with description and dead letters": QueueConfig(queueA,
			domain.NewQueue{Name: "orders", Mode: domain.FIFO, Description: &text, MaxConsumeCount: 3}, epoch),
		"ctl":                    CtlConfig(),
		"dead":                   DeadConfig(),
		"delay":                  DelayConfig(),
		"groups":                 GroupsConfig(),
		"queue FIFO, no options": QueueConfig(queueB, domain.NewQueue{Name: "Orders", Mode: domain.FIFO}, epoch),
	}
}

// Existing data was created with these configurations, so any change needs a migration for existing streams and
// consumers.
func TestStreamConfigsMatchGoldenFile(t *testing.T) {
	path := filepath.Join("testdata", "streams.golden")
	configs := pinnedConfigs()
	if *update {
		b, err := json.MarshalIndent(configs, "", "  ")
		if err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, append(b, '\n'), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	var golden map[string]any
	if err := json.Unmarshal(b, &golden); err != nil {
		t.Fatal(err)
	}
	if d := cmp.Diff(slices.Sorted(maps.Keys(golden)), slices.Sorted(maps.Keys(configs))); d != "" {
		t.Errorf("configurations in %s (-want +got):\n%s", path, d)
	}
	for name, c := range configs {
		var got any
		if err := json.Unmarshal(asJSON(t, c), &got); err != nil {
			t.Fatal(err)
		}
		if d := cmp.Diff(golden[name], got); d != "" {
			t.Errorf("%s has drifted; run with -update if it is meant (-want +got):\n%s", name, d)
		}
	}
}

func asJSON(t *testing.T, v any) []byte {
	t.Helper()
	b, err := json.Marshal(v)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func TestQueueConfigRoundTrip(t *testing.T) {
	empty, text := "", "größer & mehr"
	for name, q := range map[string]domain.NewQueue{
		"plain":             {Name: "orders", Mode: domain.Normal},
		"empty description": {Name: "orders", Mode: domain.Normal, Description: &empty},
		"all":               {Name: "Or-de_rs", Mode: domain.FIFO, Description: &text, MaxConsumeCount: 100},
	} {
		ref := domain.QueueRef{Project: "0123456789abcdef0123456789abcdef", Queue: queueA}
		stored := QueueConfig(queueA, q, epoch)
		// The server adds keys of its own and returns the configuration as JSON.
		stored.Metadata["_nats.level"] = "1"
		var back jetstream.StreamConfig
		if err := json.Unmarshal(asJSON(t, stored), &back); err != nil {
			t.Fatal(err)
		}
		got, err := ParseQueueConfig(ref, back)
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if d := cmp.Diff(domain.Queue{NewQueue: q, Ref: ref, Created: epoch, Retention: domain.Retention}, got); d != "" {
			t.Errorf("%s (-want +got):\n%s", name, d)
		}
	}
}

func TestParseQueueConfigRejectsMissingAttributes(t *testing.T) {
	for name, change := range map[string]func(map[string]string){
		"no creation time":          func(m map[string]string) { delete(m, metaCreated) },
		"creation time of words":    func(m map[string]string) { m[metaCreated] = "today" },
		"consume count of words":    func(m map[string]string) { m[metaMaxConsume] = "many" },
		"consume count left empty":  func(m map[string]string) { m[metaMaxConsume] = "" },
		"nothing there at all":      func(m map[string]string) { clear(m) },
		"creation time out of line": func(m map[string]string) { m[metaCreated] = "99999999999999999999" },
	} {
		c := QueueConfig(queueA, domain.NewQueue{Name: "orders", Mode: domain.Normal}, epoch)
		change(c.Metadata)
		if got, err := ParseQueueConfig(domain.QueueRef{Queue: queueA}, c); err == nil {
			t.Errorf("%s: read as %+v", name, got)
		}
	}
}
