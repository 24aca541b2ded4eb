package enginetest

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"dms/deploy/engine"
)

// A power cut leaves the index of a stream as it was last written, and may leave zeros behind the
// last record.
func TestAStreamThatWasEmptyHasItsMessagesAfterAPowerCut(t *testing.T) {
	t.Parallel()
	c, _, js := startWithStream(t)
	const victim, messages = 2, 50
	stop := func() {
		t.Helper()
		if err := c.StopServer(t.Context(), victim); err != nil {
			t.Fatal(err)
		}
	}
	wantStored := func(want uint64) {
		t.Helper()
		Wait(t, func() string {
			info, err := c.Local().Server(victim).Jsz(nil)
			if err != nil {
				return err.Error()
			}
			if info.Streams != 1 || info.Messages != want {
				return fmt.Sprintf("the member has %d messages in %d streams, want %d in one", info.Messages, info.Streams, want)
			}
			return ""
		})
	}
	wantStored(0)
	stop()
	found, err := filepath.Glob(filepath.Join(c.dir, engine.LocalName(victim), "store", "jetstream", "*", "streams", "q_1", "msgs", "index.db"))
	if err != nil || len(found) != 1 {
		t.Fatalf("the stream has the indexes %v, %v; want one", found, err)
	}
	index, block := found[0], filepath.Join(filepath.Dir(found[0]), "1.blk")
	empty, err := os.ReadFile(index)
	if err != nil {
		t.Fatal(err)
	}
	c.Restart(t, victim)
	publish(t, js, messages)
	wantStored(messages)
	stop()
	records, err := os.ReadFile(block)
	if err != nil {
		t.Fatal(err)
	}
	for path, text := range map[string][]byte{index: empty, block: append(records, make([]byte, 592)...)} {
		if err := os.WriteFile(path, text, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for i := range victim {
		c.Kill(i) // no peer may supply the lost messages
	}
	if err := c.Local().Restart(victim); err != nil {
		t.Fatal(err)
	}
	wantStored(messages)
}
