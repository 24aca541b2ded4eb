package maintenance

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"dms/mapping/domain"
)

func TestSlowQueuesDelayOnlyTheScanOfTheirProject(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		led := append(slices.Repeat([]ledStream{{queue: domain.QueueRef{Project: "slow"}}}, 100), ledStream{})
		begin, waited := time.Now(), time.Duration(-1)
		forEachByProject(t.Context(), led, func(ctx context.Context, i int) {
			if led[i].queue.Project == "slow" {
				<-ctx.Done()
			} else {
				waited = time.Since(begin)
			}
		})
		if waited != 0 || time.Since(begin) != deliveryTurn {
			t.Errorf("the other project waited %v, and the scan took %v", waited, time.Since(begin))
		}
	})
}
