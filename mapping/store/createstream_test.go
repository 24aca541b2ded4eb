package store

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"dms/mapping/domain"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/tick"
	"dms/tenancy/storage/jsclient"

	"golang.org/x/sync/semaphore"
)

func TestStreamCreationIsFairAcrossProjects(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const takes, crowds = 100 * time.Millisecond, 4
		node := semaphore.NewWeighted(nodeCreateSlots)
		var all sync.WaitGroup
		for range crowds {
			project := semaphore.NewWeighted(projectCreateSlots)
			for range 100 {
				all.Go(func() {
					done, err := acquireCreateSlot(t.Context(), project, node, false)
					if err != nil {
						t.Error(err)
						return
					}
					defer done()
					time.Sleep(takes)
				})
			}
		}
		synctest.Wait()
		begin := time.Now()
		done, err := acquireCreateSlot(t.Context(), semaphore.NewWeighted(projectCreateSlots), node, false)
		if waited := time.Since(begin); err != nil || waited > crowds*projectCreateSlots/nodeCreateSlots*takes {
			t.Fatalf("another project has its turn after %v: %v", waited, err)
		}
		done()
		all.Wait()
		if took := time.Since(begin); took < crowds*100/nodeCreateSlots*takes {
			t.Errorf("all had their turn within %v, so more than %d at a time", took, nodeCreateSlots)
		}
	})
}

func TestAnOverloadedNodeResumesFewQueuesAtATime(t *testing.T) {
	for _, row := range []struct {
		overloaded     bool
		projects, want int
	}{{false, 1, projectCreateSlots}, {false, 4, nodeCreateSlots}, {true, 1, 1}, {true, 4, overloadedCreateSlots}} {
		synctest.Test(t, func(t *testing.T) {
			node := semaphore.NewWeighted(nodeCreateSlots)
			var started atomic.Int64
			var all sync.WaitGroup
			for range row.projects {
				project := semaphore.NewWeighted(projectCreateSlots)
				for range 10 {
					all.Go(func() {
						done, err := acquireCreateSlot(t.Context(), project, node, row.overloaded)
						if err != nil {
							t.Error(err)
							return
						}
						defer done()
						started.Add(1)
						time.Sleep(100 * time.Millisecond)
					})
				}
			}
			if synctest.Wait(); started.Load() != int64(row.want) {
				t.Errorf("%+v: %d at a time", row, started.Load())
			}
			if all.Wait(); !node.TryAcquire(nodeCreateSlots) {
				t.Errorf("%+v: turns are lost", row)
			}
		})
	}
}

func TestCreateSlotsAndWaitsTimeOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		project, node := semaphore.NewWeighted(projectCreateSlots), semaphore.NewWeighted(nodeCreateSlots)
		errs := make([]error, 100)
		begin := time.Now()
		var all sync.WaitGroup
		for i := range errs {
			all.Go(func() { _, errs[i] = acquireCreateSlot(t.Context(), project, node, false) }) // no caller releases its slot
		}
		all.Wait()
		rejected := slices.DeleteFunc(errs, func(err error) bool { return err == nil })
		if had := 100 - len(rejected); had < projectCreateSlots*int(jsclient.FailoverTimeout/slotTimeout) || len(rejected) == 0 || time.Since(begin) > jsclient.FailoverTimeout {
			t.Fatalf("%d had a turn, and the others have waited for %v", had, time.Since(begin))
		}
		if !Has(rejected[0], errcode.Unavailable) {
			t.Errorf("who gets no turn hears %v", rejected[0])
		}
		time.Sleep(2 * slotTimeout)
		if !project.TryAcquire(projectCreateSlots) || !node.TryAcquire(nodeCreateSlots) {
			t.Error("turns are lost")
		}
	})
}

func TestLazyStreamWaitersShareOneFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		unled := errors.New("nobody leads")
		outcome := unled
		stream := lazyStream{create: func(ctx context.Context) error {
			if !tick.Sleep(ctx, jsclient.FailoverTimeout) {
				return ctx.Err()
			}
			return outcome
		}}
		begin := time.Now()
		var all sync.WaitGroup
		for range 10 {
			all.Go(func() {
				if err := stream.Ensure(t.Context()); !errors.Is(err, unled) || time.Since(begin) > jsclient.FailoverTimeout {
					t.Errorf("after %v: %v", time.Since(begin), err)
				}
			})
		}
		all.Wait()

		// A caller that times out must not fail the other callers.
		outcome = nil
		hasty, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		all.Go(func() {
			if stream.Ensure(hasty) == nil {
				t.Error("the stream is there too soon")
			}
		})
		synctest.Wait()
		if err := stream.Ensure(t.Context()); err != nil {
			t.Error(err)
		}
		all.Wait()
	})
}

func TestAProjectWithoutCoordinatorsReportsADeletedQueue(t *testing.T) {
	s, _ := open(t, domain.NewQueue{Mode: domain.Normal})
	if _, err := s.Streams.PresentInfo(t.Context(), domain.NewQueueID()); !jsclient.NoStream(err) {
		t.Errorf("got %v, want a missing stream", err)
	}
}
