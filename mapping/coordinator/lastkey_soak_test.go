//go:build soak

package coordinator

import (
	"slices"
	"testing"
)

func TestSuccessorFindsKeyMissingFromJournal(t *testing.T) {
	t.Parallel()
	for name, behind := range map[string]int{"at the end": 0, "in a gap": messagesPerRead, "in a gap larger than what is known": 2 * announcedBacklog} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a, b, inFlight := withAnnouncedBacklog(t, "")
			a.settle(t, inFlight, 0)
			a.await(t, 1)
			a.sendKeyed(t, "", 2*messagesPerRead)
			a.sendKeyed(t, "quiet", 1)
			a.sendKeyed(t, "", behind)
			b.takeOver(t)
			if got := b.await(t, 10).bodies(); !slices.Equal(got, []string{"quiet"}) {
				t.Errorf("%q was received", got)
			}
		})
	}
}

// The successor gets no announcements here, and the journal lacks the last messages.
func TestSuccessorDoesNotScanAnnouncedBacklog(t *testing.T) {
	t.Parallel()
	for _, key := range []string{"", "noisy"} {
		a, b, inFlight := withAnnouncedBacklog(t, key)
		a.settle(t, inFlight, 0)
		a.await(t, 1)
		a.sendKeyed(t, key, 3*messagesPerRead)
		b.takeOver(t)
		b.pollWithoutScan(t, key)
	}
}
