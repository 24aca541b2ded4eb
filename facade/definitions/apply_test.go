package definitions

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestRunStopsAtBudgetOrError(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var p plan
		var ran []string
		broken := errors.New("broken")
		add := func(name string, when phase, err error) {
			p.newItem("queue", name, position{}).do(when, func(context.Context) error {
				<-time.After(time.Minute)
				ran = append(ran, name)
				return err
			})
		}
		add("c", putAlarms, nil)
		add("b", linkQueues, broken)
		add("a", putQueues, nil)
		if _, err := p.run(t.Context(), time.Second); err != nil || !slices.Equal(ran, []string{"a"}) {
			t.Fatalf("with a budget: ran %v, %v", ran, err)
		}
		if _, err := p.run(t.Context(), 0); !errors.Is(err, broken) || err.Error() != `queue "b": broken` || !slices.Equal(ran, []string{"a", "b"}) {
			t.Fatalf("without a budget: ran %v, %v", ran, err)
		}
	})
}

func TestRunLeavesALongObjectUnfinished(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var p plan
		topic := p.newItem("topic", "t", position{})
		for range 10 {
			topic.do(linkQueues, func(context.Context) error { <-time.After(2 * time.Second); return nil })
		}
		topic.do(putAlarms, func(context.Context) error { return nil })
		for _, want := range []int{3, 0} {
			_, err := p.run(t.Context(), 5*time.Second)
			if _, steps := p.pending(); err != nil || steps != want {
				t.Fatalf("%d steps remain, %v; want %d", steps, err, want)
			}
		}
	})
}
