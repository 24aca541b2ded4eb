package console

import (
	"testing"
	"time"
)

func TestKeySignInsAreLimitedPerProject(t *testing.T) {
	t.Parallel()
	var s signInCounter
	now := time.Now()
	for i := range keySignInsPerMinute + 1 {
		if got := s.allow("a", now); got != (i < keySignInsPerMinute) {
			t.Fatalf("sign-in %d: allowed = %v", i+1, got)
		}
	}
	if !s.allow("b", now) || !s.allow("a", now.Add(time.Minute)) {
		t.Error("the limit affects another project or the next minute")
	}
}
