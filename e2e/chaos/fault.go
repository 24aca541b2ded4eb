package chaos

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"dms/e2e/workload"
)

// fault is one way to break things, named as in the fault plan of the design.
type fault struct {
	name  string
	title string
	cuts  int  // nodes that lose their power
	death bool // one node dies, and nothing else happens
	// weight is how often it comes in a deck; 0 is once.
	weight int
	// damages tells that a replica's files are changed behind the node's back.
	damages bool
	rots    bool          // while the node runs, so that it has to look by itself
	acks    bool          // messages can be consumed and acknowledged meanwhile
	clocks  time.Duration // by so much may those of serving nodes differ
	floods  bool          // it leaves more to read than the plan's clients get read in time
	// longestGap is for how long a queue may serve nobody; 0 is no limit.
	longestGap time.Duration
	strike     func(context.Context, *field) error
}

// faults lists all of them.
func faults() []fault {
	all := []fault{
		{name: "N01", title: "kill -9 of a follower", death: true, strike: killFollower},
		{name: "N02", title: "kill -9 of a queue's leader", weight: 6, death: true, strike: killLeader},
		{name: "N03", title: "kill -9 of the cluster's leader", death: true, strike: killMetaLeader},
		{name: "N04", title: "kill -9 of all nodes", strike: killAll},
		{name: "N05", title: "rolling restart", weight: 2, strike: rollingRestart},
		{name: "N06", title: "power cut of all nodes", weight: 4, cuts: size, strike: cutAll},
		{name: "N07", title: "power cut of one node", cuts: 1, death: true, strike: cutOne},
		{name: "N10", title: "pause of a queue's leader", strike: pauseLeader},
		{name: "N11", title: "partition", strike: partition},
		{name: "N12", title: "a node that hears and is not heard", strike: muteNode},
		{name: "N13", title: "clients cut off from one node", strike: cutClients},
		{name: "N15", title: "disk full on one node", acks: true, strike: fillOne},
		{name: "N15-all", title: "disk full on all nodes", acks: true, strike: fillAll},
		{name: "N16", title: "bit flip in a block of one replica", weight: 3, damages: true, strike: flipBit},
		{name: "N16-up", title: "bit flip under a running node", weight: 2, damages: true, rots: true, strike: rot},
		{name: "N16-seq", title: "bit flip in a sequence under a running node", damages: true, strike: loseSequence},
		{name: "N16-file", title: "bit flip in another file of a node", weight: 2, damages: true, strike: flipAny},
		{name: "N17", title: "truncation of a file of one replica", weight: 2, damages: true, strike: truncate},
		{name: "N18", title: "an old copy of a node's disk comes back", damages: true, strike: stale},
		{name: "N19", title: "a node's disk is lost", damages: true, strike: lose},
		{name: "N20", title: "every write of a node fails", strike: failDisk},
		{name: "N22", title: "a node's clock is wrong", clocks: littleWrong * time.Second, strike: skewClock},
		{name: "N25", title: "crash in the middle of a send", weight: 2, strike: crashAt(sendPoints)},
		{name: "N26", title: "crash in the middle of consuming", weight: 2, strike: crashAt(consumePoints)},
		{name: "N27", title: "clients that break off in a request", strike: breakOff},
		{name: "N32", title: "a node of another name takes a lost one's place", damages: true, strike: replaceMember},
		{name: "N34", title: "queues made and deleted under one name", strike: storm},
		{name: "N39", title: "queues fall asleep and wake", strike: doze},
		{name: "N42", title: "kill -9 of all nodes, and one stays away", strike: startWithoutOne},
		{name: "N43", title: "forced coordinator handovers, outside any fault window", weight: 2, acks: true, strike: forceHandovers},
		{name: "N44", title: "one slow disk, then a crash", weight: 2, acks: true, longestGap: slowDiskGap, strike: slowDiskThenCrash},
		{name: "5x", title: "five times the load of the peak", floods: true, strike: overload},
	}
	if size > 3 {
		all = append(all,
			fault{name: "N37", title: "kill -9 of two nodes", weight: 2, strike: killTwo},
			fault{name: "N38", title: "a node leaves, and another one comes", damages: true, strike: leaveAndCome},
			fault{name: "N40", title: "a node comes while another one dies", damages: true, strike: comeWhileOneDies},
		)
	}
	if zoned {
		all = append(all, fault{name: "N41", title: "power cut of a zone", weight: 2, acks: true, longestGap: zoneDownLeast / 2, strike: cutZone})
	}
	return all
}

// named finds faults by their names.
func named(names ...string) ([]fault, error) {
	var found []fault
	for _, name := range names {
		n := len(found)
		for _, f := range faults() {
			if f.name == name {
				found = append(found, f)
			}
		}
		if len(found) == n {
			return nil, fmt.Errorf("no fault is named %q", name)
		}
	}
	return found, nil
}

// field is what a fault strikes.
type field struct {
	cluster *cluster
	world   *workload.World
	rng     *rand.Rand // of the round, so that its seed repeats the choices
	// victim is the only node whose files are ever damaged: two damaged replicas are more
	// than three copies can bear.
	victim  *node
	damaged map[string]bool // streams of the victim

	seen       []string // of the fault that strikes
	complaints []string // what a correct service would not have done
	slow       []string
	// recovered is set by a fault that goes on after the service has recovered. Its fault window ends then.
	recovered time.Duration
}

// note keeps what was seen.
func (f *field) note(format string, args ...any) {
	f.seen = append(f.seen, fmt.Sprintf(format, args...))
}

func (f *field) complain(format string, args ...any) {
	f.complaints = append(f.complaints, fmt.Sprintf(format, args...))
}

// between is a random time in a range.
func (f *field) between(least, most time.Duration) time.Duration {
	return least + time.Duration(f.rng.Int64N(int64(most-least)+1))
}

// hold lets the broken state last.
func (f *field) hold(ctx context.Context, least, most time.Duration) {
	workload.Pause(ctx, f.between(least, most))
}

func (f *field) anyNode() *node { return f.cluster.nodes[f.rng.IntN(size)] }

// others are the nodes beside one.
func (f *field) others(not *node) []*node {
	var all []*node
	for _, n := range f.cluster.nodes {
		if n != not {
			all = append(all, n)
		}
	}
	return all
}

// leader picks a queue and returns the node that leads it; one at random when no log
// says who that is.
func (f *field) leader() *node {
	queues := f.world.Queues()
	q := queues[f.rng.IntN(len(queues))]
	i, ok := f.cluster.leaders.leads(stream(q))
	if !ok {
		f.note("leader not known")
		return f.anyNode()
	}
	return f.cluster.nodes[i]
}

// led is how many queues a node leads.
func (f *field) led(n *node) (count int) {
	for _, q := range f.world.Queues() {
		if i, ok := f.cluster.leaders.leads(stream(q)); ok && i == n.index {
			count++
		}
	}
	return count
}

// served is back, and tells how long that took.
func (f *field) served(ctx context.Context, nodes ...*node) error {
	begin := time.Now()
	err := f.back(ctx, nodes...)
	f.note("all serve %.1fs after the start", time.Since(begin).Seconds())
	return err
}

// back starts nodes that are down and waits until all serve.
func (f *field) back(ctx context.Context, nodes ...*node) error {
	for _, n := range nodes {
		if err := n.start(); err != nil {
			return err
		}
	}
	return f.whole(ctx)
}

// reportSlow records a missed speed bound, which fails a run only with the perf build tag.
func (f *field) reportSlow(format string, args ...any) {
	f.slow = append(f.slow, fmt.Sprintf(format, args...))
}
