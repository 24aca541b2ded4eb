//go:build soak

package cluster_test

import (
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"dms/e2e"
	"dms/e2e/cluster"
	"dms/tenancy/base/testkit"
)

// smallNodes is a cluster whose nodes have the smallest memory budget.
type smallNodes struct {
	*testing.T
	*cluster.Cluster
}

const busyProject, otherProject = 0, 1

func startSmallNodes(t *testing.T, network string) smallNodes {
	c, err := cluster.Start(t.Context(), cluster.Options{Network: network, Projects: 2, Queues: 1500, Stored: 2 << 30, MemoryBudget: 256 << 20, Profiles: true})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if t.Failed() {
			for i, n := range c.Nodes {
				t.Logf("the log of node %d ends with:\n%s", i+1, n.Process.Log())
			}
		}
		if err := c.Close(); err != nil {
			t.Error(err)
		}
	})
	return smallNodes{t, c}
}

func (s smallNodes) must(project, want int, method, path, body string, into any) {
	s.Helper()
	if err := s.Do(s.Context(), 0, project, method, "/v2/"+s.Projects[project].ID+path, body, want, into); err != nil {
		s.Fatal(err)
	}
}

func (s smallNodes) createQueue(project int, name string) (id string) {
	var made struct{ ID string }
	s.must(project, 201, "POST", "/queues", fmt.Sprintf(`{"name":%q}`, name), &made)
	return made.ID
}

func (s smallNodes) createTargets(source, target string, n int) {
	for i := range n {
		group := fmt.Sprintf(`{"groups":[{"name":"t%d","position":{"to":"begin"},"target":{"queue_id":%q}}]}`, i, target)
		s.must(busyProject, 201, "POST", "/queues/"+source+"/groups", group, nil)
	}
}

func (s smallNodes) stored(queue string) int {
	var q struct {
		Messages int `json:"produced_messages"`
	}
	s.must(busyProject, 200, "GET", "/queues/"+queue, "", &q)
	return q.Messages
}

func (s smallNodes) send(node, project int, queue string) e2e.Answer {
	s.Helper()
	a, err := s.At(node, project).Do(s.Context(), "POST", "/v2/"+s.Projects[project].ID+"/queues/"+queue+"/messages", `{"messages":[{"body":"m"}]}`)
	if err != nil {
		s.Fatal(err)
	}
	return a
}

// wantUnthrottled sends for the other project. It allows a 503 that a slow machine causes.
func (s smallNodes) wantUnthrottled(node int, queue string) {
	s.Helper()
	if a := s.send(node, otherProject, queue); a.Status != http.StatusCreated && (a.Status != http.StatusServiceUnavailable || strings.Contains(string(a.Body), "memory")) {
		s.Fatalf("the other project's send: %v", a)
	}
}

// highest returns, for each pattern, the highest value of the matching series on any node.
func (s smallNodes) highest(patterns ...string) []float64 {
	most := make([]float64, len(patterns))
	for _, n := range s.Nodes {
		page, err := e2e.NewClient(n.AdminURL(), "", nil).Do(s.Context(), http.MethodGet, "/metrics", "")
		if err != nil {
			s.Fatal(err)
		}
		for i, pattern := range patterns {
			for _, m := range regexp.MustCompile(`(?m)^`+pattern+`\S* (\S+)$`).FindAllSubmatch(page.Body, -1) {
				value, _ := strconv.ParseFloat(string(m[1]), 64)
				most[i] = max(most[i], value)
			}
		}
	}
	return most
}

// On a fast machine the copies' deduplication IDs cause memory pressure, and the nodes must slow down the right project.
func TestAKeyedBacklogForManyTargetsDrainsBesideAnotherProject(t *testing.T) {
	const messages, targets, patience = 120_000, 10, 2 * time.Minute
	s := startSmallNodes(t, "127.84.0")
	source, target, own := s.createQueue(busyProject, "source"), s.createQueue(busyProject, "target"), s.createQueue(otherProject, "own")
	for first := 0; first < messages; first += 1000 {
		var batch []string
		for i := range 1000 {
			batch = append(batch, fmt.Sprintf(`{"body":"m","group_key":"k%d"}`, first+i))
		}
		s.must(busyProject, 201, "POST", "/queues/"+source+"/bulk/messages", `{"messages":[`+strings.Join(batch, ",")+`]}`, nil)
	}
	s.createTargets(source, target, targets)

	began, advanced, copies := time.Now(), time.Now(), 0
	for round, tick := 0, time.Tick(time.Second); copies < messages*targets; round++ {
		<-tick
		s.wantUnthrottled(round%len(s.Nodes), own)
		if now := s.stored(target); now > copies {
			copies, advanced = now, time.Now()
		} else if time.Since(advanced) > patience {
			t.Fatalf("delivery has stopped at %d copies", copies)
		}
		if round%10 != 0 {
			continue
		}
		m := s.highest("dms_node_memory_live_bytes", `dms_project_memory_bytes\S*use="groups"`, `dms_project_memory_bytes\S*use="storage"`,
			`dms_project_memory_throttled\S*`+s.Projects[busyProject].ID, "dms_node_memory_throttling_all")
		t.Logf("%3.0f s: %7d copies; live %.0f MiB, groups %.1f MiB, storage %.0f MiB; throttled: %v", time.Since(began).Seconds(), copies, m[0]/(1<<20), m[1]/(1<<20), m[2]/(1<<20), m[3])
		if m[1] > 4<<20 || m[4] > 0 {
			t.Fatalf("the groups hold %.0f bytes; all projects are throttled: %v", m[1], m[4])
		}
	}
	t.Logf("%d copies took %v", copies, time.Since(began).Round(time.Second))
	if err := s.StopAll(t.Context()); err != nil {
		t.Error(err)
	}
}

func TestMemoryPressureThrottlesTheLargestProjectOnEveryNode(t *testing.T) {
	s := startSmallNodes(t, "127.85.0")
	own := s.createQueue(otherProject, "own")
	var queues []string
	// Each active queue takes memory on every node. Reading the metrics of hundreds is slow, so the first ones are added in steps of 25.
	for s.highest("dms_node_memory_live_bytes")[0] < 112<<20 {
		for range 25 {
			queues = append(queues, s.createQueue(busyProject, fmt.Sprint("q", len(queues))))
			s.send(0, busyProject, queues[len(queues)-1])
		}
	}
	// The pressure can end by itself, so queues are added until every node has throttled.
	for node := range s.Nodes {
		for throttled := false; !throttled; {
			queue := s.createQueue(busyProject, fmt.Sprint("q", len(queues)))
			queues = append(queues, queue)
			a := s.send(node, busyProject, queue)
			s.wantUnthrottled(len(queues)%len(s.Nodes), own)
			m := s.highest("dms_node_memory_pressure", `dms_project_memory_throttled\S*`+s.Projects[busyProject].ID, `dms_project_memory_throttled\S*`+s.Projects[otherProject].ID)
			if m[2] != 0 {
				t.Fatal("the metric says that the other project is throttled")
			}
			throttled = a.Status == http.StatusTooManyRequests && a.Header.Get("Retry-After") != "" && m[1] == 1
			if m[0] > 0 {
				<-time.After(time.Second) // a pace at which throttling comes before the last resort
			}
		}
		t.Logf("node %d throttled at %d queues; live and charged bytes: %.0f", node+1, len(queues), s.highest("dms_node_memory_live_bytes", "dms_project_memory_bytes"))
	}
	for _, queue := range queues[len(queues)/2:] {
		s.must(busyProject, 204, "DELETE", "/queues/"+queue, "", nil)
	}
	s.must(busyProject, 201, "POST", "/queues/"+queues[0]+"/messages", `{"messages":[{"body":"m"}]}`, nil)
}

func TestIdleTargetGroupsCostLittleOnEveryNode(t *testing.T) {
	const sources, targets = 8, 100
	s := startSmallNodes(t, "127.86.0")
	target := s.createQueue(busyProject, "target")
	var queues []string
	for i := range sources {
		queues = append(queues, s.createQueue(busyProject, fmt.Sprint("q", i)))
	}
	sendToAll := func() {
		for _, queue := range queues {
			s.must(busyProject, 201, "POST", "/queues/"+queue+"/messages", `{"messages":[{"body":"m"}]}`, nil)
		}
	}
	sendToAll()
	s.must(busyProject, 201, "POST", "/queues/"+target+"/messages", `{"messages":[{"body":"m"}]}`, nil)
	before := s.heaps()
	for _, queue := range queues {
		s.createTargets(queue, target, targets)
	}
	sendToAll()
	testkit.WaitWithin(t, 5*time.Minute, func() (string, bool) {
		copies := s.stored(target) - 1
		return fmt.Sprint(copies, " copies"), copies == 2*sources*targets
	})
	testkit.Eventually(t, func() (string, bool) {
		grown := s.heaps()
		for i := range grown {
			grown[i] -= before[i]
		}
		state := fmt.Sprintf("the heaps have grown by %.1f MiB; charged bytes: %.0f", grown, s.highest(`dms_project_memory_bytes\S*use="groups"`))
		t.Log(state)
		return state, slices.Max(grown) < 20
	})
}

// heaps returns the MiB that each node's heap has after the collections that free block caches.
func (s smallNodes) heaps() (all []float64) {
	for _, n := range s.Nodes {
		var page e2e.Answer
		for range 4 {
			var err error
			if page, err = e2e.NewClient(n.AdminURL(), "", nil).Do(s.Context(), http.MethodGet, "/debug/pprof/heap?gc=1&debug=1", ""); err != nil {
				s.Fatal(err)
			}
		}
		m := regexp.MustCompile(`# HeapAlloc = (\d+)`).FindSubmatch(page.Body)
		if m == nil {
			s.Fatalf("no heap profile: %d", page.Status)
		}
		bytes, _ := strconv.ParseFloat(string(m[1]), 64)
		all = append(all, bytes/(1<<20))
	}
	return all
}
