package gate

import (
	"fmt"
	"testing"
	"time"
)

func TestRejectionsAreLoggedAtABoundedRate(t *testing.T) {
	var l rejectionLog
	now, lines := time.Now(), 0
	for _, tt := range []struct {
		name string
		next func(i int) rejection
		want int
	}{
		{"one reason", func(int) rejection { return rejection{"a", "expired"} }, 1},
		{"many reasons", func(i int) rejection { return rejection{"b", fmt.Sprint(i)} }, rejectionsPerAddress},
		{"many addresses", func(i int) rejection { return rejection{fmt.Sprint(i), "expired"} }, rejectionsPerNode - rejectionsPerAddress - 1},
	} {
		lines = 0
		for i := range 1000 {
			if _, ok := l.admit(tt.next(i), now); ok {
				lines++
			}
		}
		if lines != tt.want {
			t.Errorf("%s: %d lines, want %d", tt.name, lines, tt.want)
		}
	}
	if suppressed, ok := l.admit(rejection{"a", "expired"}, now.Add(rejectionWindow)); !ok || suppressed != 1000-lines {
		t.Errorf("in the next window: logged %v with %d suppressed, want %d", ok, suppressed, 1000-lines)
	}
}
