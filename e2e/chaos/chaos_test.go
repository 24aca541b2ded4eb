//go:build chaos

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

	"dms/tenancy/base/testkit"
)

// A long run is made by make chaos.
func TestChaos(t *testing.T) {
	if *loadFor == 0 {
		t.Fatal("set the duration with -chaos.for")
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
	defer func() { // also after t.Fatal
		if t.Failed() && sum.result() == passed {
			sum.Complaints = append(sum.Complaints, "the test failed")
		}
		t.Logf("\n%v", sum)
		if *booked {
			if err := sum.book(ledgerFile, b, time.Now()); err != nil {
				t.Error(err)
			}
		}
	}()
	end := time.Now().Add(*loadFor)
	rng := rand.New(rand.NewPCG(s, 0))
	var deck []fault // a round goes on where the one before has ended, so that each fault has its turn
	for number := 1; time.Now().Before(end); number++ {
		r := round{
			number: number, seed: s + uint64(number), rate: *rate, section: *section, until: earlier(end, time.Now().Add(roundLimit)),
			victim: victimOf(s), file: filepath.Join(dir, fmt.Sprintf("round%d.jsonl", number)), delivery: true, sleepers: true,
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
		for _, s := range p.Strikes {
			for _, missed := range s.Slow {
				testkit.Slow(t, "%s: %s", s.Fault.name, missed)
			}
		}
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
		testkit.Slow(t, "%d single-node failures paused a queue for more than %v, at worst %v", late, deathGap, longest)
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
