//go:build soak

package chaos

import (
	"path/filepath"
	"testing"
)

// A storage that does not end costs a process and nothing else, whether the engine waits for
// itself or reads a damaged file for ever.
func TestANodeWhoseStorageDoesNotEndStartsItselfAgain(t *testing.T) {
	s, dir := newSeed(t), folder(t)
	c, err := newCluster(t, clusterOptions{number: 5, build: shipped, disk: shortDisk, logs: dir})
	if err != nil {
		t.Fatal(err)
	}
	deck, err := named("N16-seq")
	if err != nil {
		t.Fatal(err)
	}
	deck = append(deck, fault{name: "stuck", title: "a storage that does not end", strike: stick})
	playShort(t, c, round{seed: s, deck: deck, file: filepath.Join(dir, "stuck.jsonl")})
}
