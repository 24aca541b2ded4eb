package readiness

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"dms/deploy/engine"
)

func TestHealthToleratesElectionsButNotLostStorage(t *testing.T) {
	start := time.Now()
	at := func(s time.Duration) time.Time { return start.Add(s * time.Second) }
	leaderless := errors.New("no leader")
	lost := fmt.Errorf("%w: disk full", engine.ErrStorageLost)
	var h Health
	for _, step := range []struct {
		second time.Duration
		cause  error
		want   bool
	}{
		{0, nil, false}, {1, leaderless, false}, {9, leaderless, false}, {10, nil, false},
		{20, leaderless, false}, {31, leaderless, false}, {32, leaderless, true}, {60, leaderless, true}, {61, nil, false},
		{70, lost, true}, {71, leaderless, false}, {82, leaderless, true}, {83, nil, false},
		{90, engine.ErrAlone, false}, {91, nil, false}, {92, engine.ErrAlone, false}, {94, engine.ErrAlone, true}, {95, nil, false},
	} {
		h.Observe(step.cause, at(step.second))
		if err := h.Err(at(step.second)); (err != nil) != step.want {
			t.Errorf("second %d, %v: trouble %v, want %v", step.second, step.cause, err, step.want)
		}
	}
}
