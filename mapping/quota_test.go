package mapping

import (
	"errors"
	"strings"
	"testing"

	"dms/deploy/engine/enginetest"
	"dms/mapping/domain"
	"dms/mapping/store"
	"dms/tenancy/base/errcode"
)

// JetStream's usage omits the storage of a node that is down or has just restarted.
func TestAQuotaHoldsWhileANodeIsDown(t *testing.T) {
	t.Parallel()
	own := enginetest.Start(t)
	p := enginetest.NewProject()
	p.Limits.StoredBytes = 6 << 20
	own.Provision(t, p)
	b := newBrokerOf(t, own, p, 0, 1)
	queue, _ := newQueue(t, b, p, domain.NewQueue{})
	req := domain.Send{Messages: []domain.Message{{Payload: payload(strings.Repeat("x", 200_000))}}}
	stored := 0
	fill := func(b *Broker) {
		t.Helper()
		for {
			switch _, err := b.Send(t.Context(), queue, req); {
			case err == nil:
				stored++
			case store.Has(err, errcode.QuotaExceeded):
				return
			case !errors.Is(err, errcode.ErrNoSpaceYet):
				t.Fatal(err)
			}
		}
	}
	down := 1
	if own.Local().Server(down).IsClusterLeader() {
		down = 2
	}
	if err := own.StopServer(t.Context(), down); err != nil {
		t.Fatal(err)
	}
	if fill(b); stored != 31 {
		t.Errorf("%d messages of 200 kB fitted in 6 MiB with a node down", stored)
	}
	if fill(newBrokerOf(t, own, p, 0, 1)); stored != 31 { // it has sent nothing itself, so it knows only the reported usage
		t.Errorf("%d messages of 200 kB fitted in 6 MiB through another broker", stored)
	}
	own.Restart(t, down)
	if fill(newBrokerOf(t, own, p, down, 1)); stored > 31 {
		t.Errorf("%d messages of 200 kB fitted in 6 MiB once the node was back", stored)
	}
}
