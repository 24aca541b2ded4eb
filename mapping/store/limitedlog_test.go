package store

import (
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestRecurringWarningIsLoggedAgainAfterInterval(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := &strings.Builder{}
		s := newLimitedLog(slog.New(slog.NewTextHandler(log, nil)))
		for range 2 * int(repeatAfter/time.Second) {
			s.Warn(t.Context(), "full")
			s.Warn(t.Context(), "late")
			time.Sleep(time.Second)
		}
		if n, more := strings.Count(log.String(), "\n"), strings.Count(log.String(), "more_since_last_time=599"); n != 4 || more != 2 {
			t.Errorf("%d lines, of which %d tell of 599 more; want 4 and 2:\n%s", n, more, log)
		}
	})
}
