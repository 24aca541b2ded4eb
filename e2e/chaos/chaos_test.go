package chaos

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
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

// Acknowledged messages survive the kill of a leader, a power cut of all nodes and a
// flipped bit of one replica.
func TestAcknowledgedMessagesSurvive(t *testing.T) {
	if notRun(t) || *loadFor > 0 {
		return
	}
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

// playShort plays a short round and judges it.
func playShort(t *testing.T, c *cluster, r round) {
	t.Helper()
	r.rate, r.section = 150, 20*time.Second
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

// A storage that does not end costs a process and nothing else, whether the engine waits for
// itself or reads a damaged file for ever.
func TestANodeWhoseStorageDoesNotEndStartsItselfAgain(t *testing.T) {
	if notRun(t) || *loadFor > 0 {
		return
	}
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

// A long run is made by make chaos.
func TestChaos(t *testing.T) {
	if notRun(t) || *loadFor == 0 {
		t.Log("not run: -chaos.for is not given")
		return
	}
	s, dir := newSeed(t), folder(t)
	all := faults()
	if *only != "" {
		var err error
		if all, err = named(strings.Split(*only, ",")...); err != nil {
			t.Fatal(err)
		}
	}
	b, err := builtFrom(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	o := clusterOptions{number: 1, build: shipped, disk: *diskSize, logs: dir}
	if slices.ContainsFunc(all, func(f fault) bool { return f.rots }) {
		o.readEvery = rotReadEvery
	}
	c, err := newCluster(t, o)
	if err != nil {
		t.Fatal(err)
	}
	sum := newTally(s, *loadFor, flags())
	defer func() { t.Logf("\n%v", sum) }()
	end := time.Now().Add(*loadFor)
	rng := rand.New(rand.NewPCG(s, 0))
	var deck []fault // a round goes on where the one before has ended, so that each fault has its turn
	for number := 1; time.Now().Before(end); number++ {
		r := round{
			number: number, seed: s + uint64(number), rate: *rate, section: *section, until: earlier(end, time.Now().Add(roundLimit)),
			victim: victimOf(s), file: filepath.Join(dir, fmt.Sprintf("round%d.jsonl", number)),
		}
		for more := true; more; more = time.Duration(len(deck))*r.section < roundLimit { // all kinds, and more than a round has time for
			deck = append(deck, shuffled(all, rng)...)
		}
		r.deck = deck
		p, err := c.play(t.Context(), r, t.Logf)
		if err != nil {
			sum.Complaints = append(sum.Complaints, fmt.Sprintf("round %d: %v", number, err))
			if p != nil {
				sum.Strikes = append(sum.Strikes, p.Strikes...)
			}
			sum.For -= max(time.Until(end), 0).Round(time.Minute) // it ends early
			break
		}
		deck = deck[len(p.Strikes):]
		if err := sum.add(p); err != nil {
			t.Fatal(err)
		}
		t.Logf("round %d\n%v", number, p.Outcome)
		if sum.ok() && !slices.ContainsFunc(p.Strikes, strike.late) {
			if err := os.Remove(p.History); err != nil { // only what shows something is kept
				t.Error(err)
			}
		}
	}
	if !sum.ok() {
		t.Errorf("this is not a correct service; repeat with -chaos.seed=%d", s)
	}
	if _, late, longest := sum.deaths(); late > 0 {
		t.Errorf("%d deaths of one node have a gap above %v, the longest %v; repeat with -chaos.seed=%d", late, deathGap, longest, s)
	}
	if *booked {
		if err := sum.book(ledgerFile, b, time.Now()); err != nil {
			t.Error(err)
		}
	}
}

// roundLimit is when a round begins no further fault: a history must fit into memory.
const roundLimit = 5 * time.Minute

func earlier(a, b time.Time) time.Time {
	if a.Before(b) {
		return a
	}
	return b
}
