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
