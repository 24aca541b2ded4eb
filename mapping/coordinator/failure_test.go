package coordinator

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"dms/deploy/engine/enginetest"
	"dms/mapping/domain"
)

func TestPanicUnderTheLockJournalsNothing(t *testing.T) {
	t.Parallel()
	a, b := twoNodes(t, domain.NewQueue{Mode: domain.Normal})
	a.send(t, "a", "b", "c")
	a.settle(t, a.consume(t, 1, 5*time.Second), 0)
	c, written := a.CoordinatorOf(a.q.Ref.Queue), make(chan error, 2)
	c.try(func() {
		defer func() { // the writer runs before the panic is recovered
			if err := <-written; err == nil {
				t.Error("the half-applied change was journaled")
			}
		}()
		c.locked(func() {
			buf := c.group(a.group).buffer(domain.Live)
			buf.Purged(3)
			c.recordChange(buf)
			c.whenJournaled(func(err error) { written <- err })
			panic("planted")
		})
		t.Error("the caller continued")
	})
	<-c.writerDone
	if cached := a.node.cached.Load(); cached != 0 {
		t.Errorf("%d bytes are still charged", cached)
	}
	if got := b.consume(t, 10, 5*time.Second).bodies(); !slices.Equal(got, []string{"b", "c"}) {
		t.Errorf("the successor delivered %v", got)
	}
}

func TestPanicInTheWriterReleasesAllWaiters(t *testing.T) {
	t.Parallel()
	a, b := twoNodes(t, domain.NewQueue{Mode: domain.Normal})
	a.consume(t, 1, 0)
	c, polled, written := a.CoordinatorOf(a.q.Ref.Queue), make(chan []string, 2), make(chan error, 2)
	for _, n := range []testNode{a, b} {
		go func() { polled <- n.consume(t, 1, 30*time.Second).bodies() }()
	}
	enginetest.Wait(t, func() string {
		c.mu.Lock()
		defer c.unlock()
		if c.group(a.group).waitingConsumers() < 2 {
			return "the polls do not wait yet"
		}
		c.whenJournaled(func(error) { panic("planted") })
		c.whenJournaled(func(err error) { written <- err })
		return ""
	})
	if <-c.writerDone; len(written) != 1 {
		t.Errorf("the second waiter was called %d times", len(written))
	}
	b.send(t, "a", "b")
	if got := append(<-polled, <-polled...); len(got) != 2 {
		t.Errorf("the polls got %v", got)
	}
}

func TestFailedCoordinatorRestartsWithoutRequests(t *testing.T) {
	t.Parallel()
	a, _ := twoNodes(t, domain.NewQueue{Mode: domain.Normal})
	var failed []*Coordinator
	explode := method[int, int]{handle: func(c *Coordinator, _ int, _ func(int, error)) {
		failed = append(failed, c)
		panic("planted")
	}}
	if _, err := Call(t.Context(), a.Manager, a.q, explode, 0); !errors.Is(err, errPanicked) || len(failed) != 1 {
		t.Fatalf("got %v after %d attempts", err, len(failed))
	}
	enginetest.Wait(t, func() string {
		if c := a.CoordinatorOf(a.q.Ref.Queue); c == nil || c == failed[0] {
			return "there is no successor"
		}
		return ""
	})
}

func TestSourceFollowsThePanicRules(t *testing.T) {
	t.Parallel()
	forbidden := regexp.MustCompile(`(?m)\b(c|coord|s)\.mu\.Unlock\(|^\s*[\w.]+\.(unlock|contain)\(\)|\b(c|coord)\.(manager|store)\.Spawn\(|errgroup\.|^\s*go .*|time\.AfterFunc\(.*`)
	files, _ := filepath.Glob("*.go")
	for _, file := range files {
		if file == "failure.go" || strings.HasSuffix(file, "_test.go") {
			continue
		}
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, found := range forbidden.FindAllString(string(text), -1) {
			if !strings.Contains(found, "go c.try(") && !strings.Contains(found, "{ cancel(") {
				t.Errorf("%s has %q; use the functions of failure.go", file, found)
			}
		}
	}
}
