package home

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestOnlyUrgentAnnouncementsTriggerAScanOfDelayedMessages(t *testing.T) {
	for name, tt := range map[string]struct {
		due, wantWait time.Duration
		purged        bool
	}{
		"due after the next scan":  {due: 24 * time.Hour, wantWait: time.Minute},
		"due before the next scan": {due: time.Second},
		"purge":                    {due: 24 * time.Hour, purged: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			begin := time.Now()
			h := &Home{movesDelayed: true, dueFrom: begin.Add(time.Hour), dueBell: make(chan struct{}, 1), purged: tt.purged}
			h.moveFrom(begin.Add(tt.due))
			h.awaitDue(t.Context(), begin.Add(time.Minute), false)
			if got := time.Since(begin); got != tt.wantWait {
				t.Errorf("%s: the scan starts after %v, want %v", name, got, tt.wantWait)
			}
		})
	}
}
