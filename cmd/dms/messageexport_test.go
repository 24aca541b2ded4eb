package main

import (
	"path/filepath"
	"testing"
)

// A queue that removes consumed messages can end before the original sequence of a redriven one.
func TestExportIncludesRedrivenMessagesBeyondTheEndOfTheQueue(t *testing.T) {
	cannedService(t, map[string]string{"messages": `{"last_sequence":3,"messages":[
		{"sequence":3,"sent":"2001-01-01T00:00:00Z","body":"newest in the queue"},
		{"sequence":10,"sent":"2001-01-01T00:00:01Z","body":"redriven"},
		{"sequence":11,"sent":"2201-01-01T00:00:00Z","body":"sent during the export"}]}`})
	succeeds(t, "2 exported", "message export --group g q", filepath.Join(t.TempDir(), "out.jsonl"))
}
