package membership

import (
	"testing"
	"time"
)

func TestAPeerCannotThrottleTheClusterForever(t *testing.T) {
	var p peerPressure
	now := time.Now()
	if p.observe("n2", true, now); !p.active(now) || p.active(now.Add(pressureValidFor)) {
		t.Error("a report must count only while it is recent")
	}
	now = now.Add(longestPressure)
	if p.observe("n2", true, now); p.active(now) {
		t.Error("permanent pressure still throttles")
	}
	p.observe("n2", false, now)
	if p.observe("n2", true, now); !p.active(now) {
		t.Error("new pressure does not throttle")
	}
}
