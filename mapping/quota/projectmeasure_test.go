package quota

import (
	"testing"
	"time"
)

// After pressedFor, a coordinator does not announce that a consumer has made room, so the node must measure again.
func TestRejectionDoesNotRelyOnAMeasurementAfterThePressure(t *testing.T) {
	t.Parallel()
	ended := time.Now().Add(time.Hour) // the test's own duration must not age the measurement
	for began, want := range map[time.Time]bool{ended: true, time.Now().Add(-pressedFor): false} {
		if got := (measurement{reclaimed: true, began: began, ended: ended}).current(); got != want {
			t.Errorf("a measurement that took %s is current: %t, want %t", ended.Sub(began), got, want)
		}
	}
}
