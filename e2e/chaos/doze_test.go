//go:build soak

package chaos

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestPollsOnHibernatingQueuesAreWoken(t *testing.T) {
	for i, build := range []string{shipped, deaf} {
		t.Run(build, func(t *testing.T) {
			s, dir := newSeed(t), folder(t)
			c, err := newCluster(t, clusterOptions{number: 6 + i, build: build, disk: shortDisk, logs: dir})
			if err != nil {
				t.Fatal(err)
			}
			deck, err := named("N39")
			if err != nil {
				t.Fatal(err)
			}
			r := round{seed: s, deck: deck, file: filepath.Join(dir, "doze.jsonl"), rate: 150, section: 20 * time.Second}
			if build == shipped {
				playShort(t, c, r)
				return
			}
			p, err := c.play(t.Context(), r, t.Logf)
			if err != nil {
				t.Fatal(err)
			}
			if !slices.ContainsFunc(p.Complaints, func(text string) bool { return strings.Contains(text, lostWakeUp) }) {
				t.Errorf("the planted lost wake-up was not found: %q", p.Complaints)
			}
		})
	}
}

// The round has no fault, because a failed poll would excuse the next one.
func TestSleepersCatchALostWakeUp(t *testing.T) {
	dir := folder(t)
	c, err := newCluster(t, clusterOptions{number: 8, build: deaf, disk: shortDisk, logs: dir})
	if err != nil {
		t.Fatal(err)
	}
	p, err := c.play(t.Context(), round{seed: newSeed(t), file: filepath.Join(dir, "sleepers.jsonl"), rate: 150, sleepers: true}, t.Logf)
	if err != nil {
		t.Fatal(err)
	}
	if !slices.ContainsFunc(p.Complaints, func(text string) bool { return strings.Contains(text, lostWakeUp) }) {
		t.Errorf("the planted lost wake-up was not found: %q", p.Complaints)
	}
}
