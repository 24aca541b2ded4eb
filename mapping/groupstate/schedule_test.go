package groupstate

import (
	"encoding/json"
	"slices"
	"testing"
)

// driver simulates the coordinator of one Line. Each byte of keys is the group key of one message.
type driver struct {
	*State
	keys  string
	batch uint64
}

const twelveHours = 12 * 3600 * 1000

func drive(ordered, each bool, keys string) *driver {
	d := &driver{State: New(ordered), keys: keys, batch: firstKnownBatch}
	if each {
		d.CountEach()
	}
	d.Begin(0, 1)
	d.readAll()
	return d
}

func (d *driver) readAll() {
	for i, key := range d.keys {
		d.Read(uint64(i+1), uint64(key), true, 0)
	}
}

// poll leases the next batch and returns its keys.
func (d *driver) poll(limit int) (keys string) {
	seqs := d.Next(0, limit)
	if len(seqs) > 0 {
		d.batch++
		d.Lease(0, d.batch, 0, twelveHours, seqs)
	}
	for _, seq := range seqs {
		keys += d.keys[seq-1 : seq]
	}
	return keys
}

func (d *driver) want(t *testing.T, limit int, want string) {
	t.Helper()
	if got := d.poll(limit); got != want {
		t.Fatalf("received keys %q, want %q", got, want)
	}
}

func (d *driver) fail(seq uint64)   { d.Fail(d.tracked[seq].batch.id, seq, 0, "") }
func (d *driver) settle(seq uint64) { d.Settle(d.tracked[seq].batch.id, seq) }

// replay builds a Line from serialized operations, as a new coordinator does.
func replay(t *testing.T, ordered bool, ops []Op) *State {
	t.Helper()
	var stored []Op
	text, err := json.Marshal(ops)
	if err == nil {
		err = json.Unmarshal(text, &stored)
	}
	if err != nil {
		t.Fatal(err)
	}
	s := New(ordered)
	for _, o := range stored {
		s.Apply(o)
	}
	return s
}

// successors returns d and two drivers that simulate a failover: one rebuilt from d's journal, and one from its
// snapshot.
func (d *driver) successors(t *testing.T) []*driver {
	t.Helper()
	all := []*driver{d}
	for _, ops := range [][]Op{d.Unsaved(), d.Snapshot()} {
		next := &driver{replay(t, d.ordered, ops), d.keys, d.batch}
		next.readAll()
		all = append(all, next)
	}
	return all
}

func TestFIFOOrderMatchesAmazonSQS(t *testing.T) {
	for _, c := range []struct {
		sent              string
		polls             []int
		released, deleted []uint64
		want              string
	}{
		{"1211", nil, nil, nil, "1112"},
		{"111123", []int{2, 1}, []uint64{1, 2, 5}, nil, "311112"},
		{"12231", []int{3}, []uint64{1, 5, 2}, nil, "31122"},
		{"112", []int{2}, []uint64{1}, nil, "21"},
		{"1212113", []int{2}, nil, []uint64{1, 3}, "22113"},
		{"1212113", []int{2}, nil, []uint64{1}, "223"},
		{"111", []int{5}, []uint64{2, 3}, nil, ""},
		{"111", []int{5}, []uint64{1, 3}, nil, "1"},
		{"111", []int{5}, []uint64{1, 2}, nil, "11"},
	} {
		d := drive(true, true, c.sent)
		for _, limit := range c.polls {
			d.poll(limit)
		}
		for _, seq := range c.released {
			d.fail(seq)
		}
		for _, seq := range c.deleted {
			d.settle(seq)
		}
		if got := d.poll(10); got != c.want {
			t.Errorf("%+v: received %q", c, got)
		}
	}
}

func TestRepeatedlyFailingMessageAlternatesWithNewOnes(t *testing.T) {
	for name, strike := range map[string]func(*driver){
		"failure": func(d *driver) { d.fail(1) },
		"release": func(d *driver) { d.Release(d.batch, 1, 0) },
		"timeout": func(d *driver) { d.Extend(d.batch, 1, 1); d.Tick(1, "") },
	} {
		t.Run(name, func(t *testing.T) {
			for each, want := range map[bool]string{false: "xxxxaxbxx", true: "xaxbxx"} {
				for _, ordered := range []bool{false, true} {
					d := drive(ordered, each, "xab")
					for _, key := range want {
						if d.want(t, 1, string(key)); key == 'x' {
							strike(d)
						}
					}
				}
			}
		})
	}
}

func TestNewKeysDoNotStarveEarlierMessages(t *testing.T) {
	const backlog = 50
	d := drive(false, false, "xaabb")
	d.poll(1)
	d.fail(1)
	for delivered := 0; d.Floor() < 5; delivered++ {
		if delivered > 2*backlog {
			t.Fatalf("message %d still waits after two rounds", d.Floor()+1)
		}
		for len(d.tracked) < backlog {
			d.Read(d.ReadFrom(), 1000+d.ReadFrom(), true, 0)
		}
		seqs := d.Next(0, 1)
		d.batch++
		d.Lease(0, d.batch, 0, 1, seqs)
		d.settle(seqs[0])
	}
}

func TestAPurgedMessageFreesItsKeyAcrossTakeovers(t *testing.T) {
	first := drive(true, false, "aaaa")
	first.poll(2)
	held := first.batch
	first.Purged(2)
	for _, d := range first.successors(t) {
		d.want(t, 1, "a")
		if d.Fate(held, 1) != Held {
			t.Error("the receipt handle of a purged message is no longer valid")
		}
		d.settle(1)
		d.fail(2)
		d.want(t, 1, "")
		if d.Floor() != 2 {
			t.Errorf("the floor is %d, want 2", d.Floor())
		}
	}
}

func TestFailuresBeforeDeadLetteringWasEnabledDoNotCount(t *testing.T) {
	for _, enabledBeforeTakeover := range []bool{false, true} {
		first := drive(false, false, "x")
		first.SetLimit(0)
		for range 3 {
			first.poll(1)
			first.fail(1)
		}
		if enabledBeforeTakeover {
			first.SetLimit(2)
		}
		for _, d := range first.successors(t) {
			d.SetLimit(2)
			for range 2 {
				d.want(t, 1, "x")
				d.fail(1)
			}
			if got := d.FirstDying(MaxKnown); !slices.Equal(got, []Dying{{Seq: 1, Failures: 5}}) {
				t.Errorf("to be dead-lettered: %v", got)
			}
		}
	}
}

func TestEndedBatchesAreBounded(t *testing.T) {
	d := drive(false, false, "x")
	for range 25_000 {
		d.poll(1)
		d.fail(1)
		d.Tick(0, "")
		d.Unsaved()
	}
	if len(d.batches) > 10_000 {
		t.Errorf("%d batches are remembered", len(d.batches))
	}
	if d.Tick(keepEnded, ""); len(d.Snapshot()) > 300 {
		t.Errorf("a minute later the snapshot has %d operations", len(d.Snapshot()))
	}
	if d.Fate(d.batch, 1) != Failed {
		t.Error("the latest failure is forgotten")
	}
}

func TestExtensionsDoNotAccumulate(t *testing.T) {
	d := drive(false, false, "x")
	d.poll(1)
	for now := range int64(5 * minTimersToPrune) {
		d.Extend(d.batch, 1, now+twelveHours)
		d.Tick(now, "")
	}
	if len(d.timers) > 2*minTimersToPrune {
		t.Errorf("one delivery has %d timers", len(d.timers))
	}
}
