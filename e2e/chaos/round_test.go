//go:build durability || soak || chaos

package chaos

import (
	"math/rand/v2"
	"testing"
	"time"
)

const (
	shortDisk = 2 << 30 // bytes, sparse
	// leastStored is below what any working service stores in a short run: one with less
	// proves nothing.
	leastStored = 2000
)

// newSeed takes the seed of the command line, or a new one.
func newSeed(t *testing.T) uint64 {
	t.Helper()
	s := *seed
	if s == 0 {
		s = rand.Uint64() >> 1 // reads well in a table
	}
	t.Logf("seed %d", s)
	return s
}

// playShort plays a short round and judges it.
func playShort(t *testing.T, c *cluster, r round) {
	t.Helper()
	r.rate, r.section, r.minStored = 150, 20*time.Second, leastStored
	p, err := c.play(t.Context(), r, t.Logf)
	if err != nil {
		t.Fatalf("repeat with -chaos.seed=%d: %v", r.seed, err)
	}
	sum := newTally(r.seed, time.Minute, "")
	if err := sum.add(p); err != nil {
		t.Fatal(err)
	}
	t.Logf("\n%v\n%v", p.Outcome, sum)
	if !sum.ok() {
		t.Errorf("this is not a correct service; repeat with -chaos.seed=%d", r.seed)
	}
	if p.Stored < leastStored || p.Settled < leastStored {
		t.Errorf("void: %d messages were stored and %d settled, which proves nothing; want %d", p.Stored, p.Settled, leastStored)
	}
}
