//go:build durability

package slowdisk

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"testing"
	"time"

	"dms/e2e"
	"dms/e2e/cluster"
	"dms/e2e/history"
	"dms/e2e/workload"
	"dms/tenancy/base/testkit"
)

var (
	program = flag.String("slowdisk.binary", "", "test this program instead of building one")
	keep    = flag.Bool("slowdisk.keep", false, "keep the node logs and the history of a test that passes, too")
	crashes = flag.Int("slowdisk.crashes", 1, "crashes in each test of a crash")
	loadFor = flag.Duration("slowdisk.for", 0, "load before each crash beside a slower disk; 0 is each row's own duration")
)

const (
	recoveryLimit = 3 * time.Minute
	settle        = 10 * time.Second // after a recovery, until a fault has left no trace
	afterCrash    = 3 * time.Second  // that a node stays down at least, so that late pauses are seen too
)

// site is a cluster on delayed disks, with its clients.
type site struct {
	t       *testing.T
	cluster *cluster.Cluster
	folder  string
	disks   [cluster.Size]Disk
	world   *workload.World
	queues  [][]string // by project
	faults  []history.Window
	stop    func() // ends the load
}

// load is what the clients of one project do.
type load struct {
	workload.Steady
	sqsFIFO bool
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// evidenceDir returns a directory that stays if the test fails, because its timing cannot be repeated.
func evidenceDir(t *testing.T) string {
	dir, err := os.MkdirTemp("", "dms-slowdisk-")
	must(t, err)
	t.Cleanup(func() {
		if t.Failed() || *keep {
			t.Logf("the node logs and the history are in %s", dir)
		} else {
			must(t, os.RemoveAll(dir))
		}
	})
	return dir
}

// newSite starts a cluster without any delay, and a project for each load.
func newSite(t *testing.T, loads []load) *site {
	s := &site{t: t, folder: t.TempDir()}
	evidence := evidenceDir(t)
	var logs [cluster.Size]*os.File
	for i := range logs {
		log, err := os.Create(filepath.Join(evidence, fmt.Sprintf("n%d.log", i+1)))
		must(t, err)
		t.Cleanup(func() { must(t, log.Close()) })
		logs[i] = log
	}
	c, err := cluster.Start(t.Context(), cluster.Options{
		Folder: s.folder, Binary: *program, Network: fmt.Sprintf("127.%d.%d", 100+rand.IntN(150), rand.IntN(256)),
		Projects: len(loads), Queues: 30, Operator: true, SampleEvery: time.Second,
		Launch: func(node int, cmd *exec.Cmd) (*e2e.Process, error) { return s.disks[node].Launch(cmd, logs[node]) },
	})
	must(t, err)
	t.Cleanup(func() { must(t, c.Close()) })
	plan := workload.Plan{Seed: 1, Patience: time.Minute, Drain: recoveryLimit}
	w, err := workload.New(plan, filepath.Join(evidence, "history.jsonl"))
	must(t, err)
	t.Cleanup(func() { must(t, w.Close()) })
	s.cluster, s.world = c, w
	for i, n := range c.Nodes {
		w.Place(i, "http://"+n.Address)
	}
	for i, l := range loads {
		p := c.Projects[i]
		w.Admit(p.ID, p.Token, fmt.Sprintf("tenant%d-marked", i+1))
		var queues []string
		if l.sqsFIFO {
			queues, err = w.AddSteadySQS(t.Context(), i, p.Key, c.Secret, true, l.Steady)
		} else {
			queues, err = w.AddSteady(t.Context(), i, l.Steady)
		}
		must(t, err)
		s.queues = append(s.queues, queues)
	}
	s.stop = w.StartSteady(t.Context())
	t.Cleanup(s.stop)
	s.awaitService(0)
	s.awaitCanLose(1)
	return s
}

// setDelays gives one node its own delay, and the others a common one.
func (s *site) setDelays(others time.Duration, node int, own time.Duration) {
	for i := range s.disks {
		s.disks[i].SetDelay(others)
	}
	s.disks[node].SetDelay(own)
}

func (s *site) await(check func() error) {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.t.Context(), recoveryLimit)
	defer cancel()
	must(s.t, testkit.Poll(ctx, func() error {
		err := check()
		if err != nil {
			workload.Pause(ctx, 200*time.Millisecond) // the checks are expensive
		}
		return err
	}))
}

// awaitService waits until each queue has completed an acknowledgement that began after a time.
func (s *site) awaitService(after time.Duration) {
	s.t.Helper()
	s.await(func() error {
		served := make(map[string]bool)
		for _, o := range s.world.Operations() {
			served[o.Queue] = served[o.Queue] || acknowledged(o) && o.Start > after
		}
		for _, q := range slices.Concat(s.queues...) {
			if !served[q] {
				return fmt.Errorf("queue %s has had no acknowledgement since %v", q, after)
			}
		}
		return nil
	})
}

func acknowledged(o workload.Operation) bool { return o.Op == history.Ack && o.Status == http.StatusOK }

// awaitCanLose waits until the cluster reports that it can lose so many nodes.
func (s *site) awaitCanLose(want int) {
	s.t.Helper()
	s.await(func() error {
		a, err := s.cluster.At(0, 0).Do(s.t.Context(), http.MethodGet, "/admin/v1/cluster", "")
		if err != nil {
			return err
		}
		var state struct {
			Verdict string
			CanLose int `json:"can_lose"`
		}
		if json.Unmarshal(a.Body, &state) != nil || state.Verdict == "" || state.CanLose != want {
			return fmt.Errorf("want can_lose %d: %v", want, a)
		}
		return nil
	})
}

var lagMetric = regexp.MustCompile(`(?m)^dms_node_replica_lag_seconds\{[^}]*replica="n(\d)"[^}]*\} (\S+)$`)

// reportedLag returns the highest lag that any node exports for each replica.
func (s *site) reportedLag() map[int]time.Duration {
	lags := make(map[int]time.Duration)
	for _, n := range s.cluster.Nodes {
		page, err := e2e.NewClient(n.AdminURL(), "", nil).Do(s.t.Context(), http.MethodGet, "/metrics", "")
		must(s.t, err)
		for _, m := range lagMetric.FindAllSubmatch(page.Body, -1) {
			seconds, err := strconv.ParseFloat(string(m[2]), 64)
			must(s.t, err)
			node := int(m[1][0] - '1')
			lags[node] = max(lags[node], time.Duration(seconds*float64(time.Second)))
		}
	}
	return lags
}

// backlog is the part of a Raft log that a node lacks.
type backlog struct {
	work    time.Duration // the entries times the node's delay, because a follower syncs each entry
	entries uint64
	node    int
	log     string
}

func (b backlog) String() string {
	if b.entries == 0 {
		return "none"
	}
	return fmt.Sprintf("%v (n%d lacks %d entries of %s)", b.work, b.node+1, b.entries, b.log)
}

// largestBacklog compares the logs on the disks. Each node is read again after the others, so that entries which arrive
// meanwhile do not count.
func (s *site) largestBacklog() (largest backlog) {
	s.t.Helper()
	read := func(node int) map[string]logEnd { return logEnds(filepath.Join(s.folder, fmt.Sprint("n", node+1))) }
	newest := make(map[string]logEnd)
	for node := range s.disks {
		for group, end := range read(node) {
			if end.index > newest[group].index {
				newest[group] = end
			}
		}
	}
	if queues := len(slices.Concat(s.queues...)); len(newest) < queues {
		s.t.Fatalf("found %d Raft logs for %d queues in %s", len(newest), queues, s.folder)
	}
	for node := range s.disks {
		for group, end := range read(node) {
			entries := newest[group].index - min(end.index, newest[group].index)
			if work := time.Duration(entries) * s.disks[node].Delay(); work > largest.work {
				largest = backlog{work, entries, node, group + " " + newest[group].subject}
			}
		}
	}
	return largest
}

// crash kills a node, logs each project's pause, and starts the node again. It returns the longest pause when the node is ready.
func (s *site) crash(node int) (longest time.Duration) {
	s.t.Helper()
	n, now, from := s.cluster.Nodes[node], time.Now(), s.world.Now()
	must(s.t, n.Process.Kill())
	n.Process = nil
	s.world.NoteCrash(node, now)
	s.awaitService(from + afterCrash)
	var pauses []time.Duration
	for _, queues := range s.queues {
		pauses = append(pauses, s.pause(queues, from).Round(10*time.Millisecond))
	}
	took, err := s.cluster.Run(s.t.Context())
	must(s.t, err)
	s.t.Logf("crash of n%d at %s: pauses by project %v; ready %.1fs after its start", node+1, now.Format("15:04:05.000"), pauses, took.Seconds())
	s.faults = append(s.faults, history.Window{Name: "crash", Start: from, End: s.world.Now() + settle})
	return slices.Max(pauses)
}

// pause is the longest gap of any of these queues since a time, or the longest time without an acknowledgement on all of them
// if that is longer. The latter also covers stalled sends and deliveries.
func (s *site) pause(queues []string, from time.Duration) time.Duration {
	own := slices.DeleteFunc(s.world.Operations(), func(o workload.Operation) bool { return o.End < from || !slices.Contains(queues, o.Queue) })
	longest, _ := workload.Gap(from, own)
	for _, o := range own {
		if acknowledged(o) {
			longest, from = max(longest, o.End-from), o.End
		}
	}
	return longest
}

// ackTime returns the median duration and the number of the acknowledgements since a time.
func (s *site) ackTime(from time.Duration) (median time.Duration, count int) {
	var all []time.Duration
	for _, o := range s.world.Operations() {
		if acknowledged(o) && o.End > from {
			all = append(all, o.Took())
		}
	}
	if slices.Sort(all); len(all) == 0 {
		return 0, 0
	}
	return all[len(all)/2].Round(time.Millisecond), len(all)
}

// finish ends the load, reads every queue to its end, and checks the history.
func (s *site) finish() {
	s.t.Helper()
	s.setDelays(0, 0, 0)
	s.stop()
	out, err := s.world.Finish(s.t.Context(), s.faults)
	must(s.t, err)
	if !out.OK() {
		s.t.Fatalf("the history has violations:\n%v", out)
	}
	s.t.Logf("%d messages stored and %d acknowledged, without a violation", out.Stored, out.Settled)
}
