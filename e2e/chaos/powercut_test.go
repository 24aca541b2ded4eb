//go:build durability

package chaos

import (
	"path/filepath"
	"testing"
)

// Acknowledged messages survive the kill of a leader, a power cut of all nodes and a
// flipped bit of one replica.
func TestAcknowledgedMessagesSurvive(t *testing.T) {
	t.Parallel()
	s, dir := newSeed(t), folder(t)
	c, err := newCluster(t, clusterOptions{number: 1, build: shipped, disk: shortDisk, logs: dir})
	if err != nil {
		t.Fatal(err)
	}
	deck, err := named("N02", "N06", "N16")
	if err != nil {
		t.Fatal(err)
	}
	playShort(t, c, round{seed: s, deck: deck, victim: victimOf(s), file: filepath.Join(dir, "short.jsonl")})
}
