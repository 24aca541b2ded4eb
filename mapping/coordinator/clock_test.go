package coordinator

import (
	"errors"
	"testing"

	"dms/mapping/domain"
	"dms/tenancy/base/testkit"
)

func TestNodeWithAWrongClockCoordinatesNothing(t *testing.T) {
	t.Parallel()
	a, b := twoNodes(t, domain.NewQueue{Mode: domain.Normal})
	ctx := t.Context()
	a.consume(t, 1, 0)
	if a.CoordinatorOf(a.q.Ref.Queue) == nil {
		t.Fatal("the first node to get a request is not the coordinator")
	}
	a.node.SetClockWrong(true)
	err := testkit.Poll(ctx, func() error {
		if a.CoordinatorOf(a.q.Ref.Queue) != nil {
			return errors.New("the node still coordinates the queue")
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	if _, _, err := a.locate(ctx, a.q); !errors.Is(err, errClockWrong) {
		t.Fatalf("a takeover with a wrong clock returned %v", err)
	}
	b.consume(t, 1, 0)
	if b.CoordinatorOf(b.q.Ref.Queue) == nil {
		t.Fatal("the other node did not take over")
	}
}
