package stats

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestASlowProjectLeavesTimeForTheSample(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sample, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		forEachProject(sample, 10, func(ctx context.Context, i int) {
			if i == 0 {
				<-ctx.Done()
			} else if ctx.Err() != nil {
				t.Errorf("project %d had no time", i)
			}
		})
		if sample.Err() != nil {
			t.Error("no time is left to store the sample")
		}
	})
}
