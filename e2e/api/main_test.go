package api

import (
	"sync"
	"testing"

	"dms/deploy/engine/enginetest"

	"go.uber.org/goleak"
)

// TestMain fails if a test leaks a goroutine.
func TestMain(m *testing.M) {
	enginetest.RunBeside(3)
	goleak.VerifyTestMain(m)
}

// subtestGroup runs a few subtests of a parallel test at a time. Subtests that call t.Parallel would instead wait behind all
// other tests, while their cluster keeps running.
type subtestGroup struct {
	t       *testing.T
	slots   chan struct{}
	running sync.WaitGroup
}

// concurrently returns an empty group. The test must call wait before it returns.
func concurrently(t *testing.T) *subtestGroup {
	return &subtestGroup{t: t, slots: make(chan struct{}, 4)}
}

func (g *subtestGroup) run(name string, test func(*testing.T)) {
	g.slots <- struct{}{}
	g.running.Go(func() {
		defer func() { <-g.slots }()
		g.t.Run(name, test)
	})
}

func (g *subtestGroup) wait() { g.running.Wait() }
