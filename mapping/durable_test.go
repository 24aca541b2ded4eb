package mapping

import (
	"fmt"
	"maps"
	"testing"
	"time"

	"dms/deploy/engine/enginetest"
	"dms/mapping/domain"
	"dms/mapping/schema"
)

// awaitDurables waits until JetStream lists exactly one durable consumer for each group, each with the given
// acknowledgement floor.
func (f fixture) awaitDurables(t *testing.T, floor uint64, groups ...domain.GroupRef) {
	t.Helper()
	s, _ := f.opened(t)
	want := make(map[string]uint64)
	for _, g := range groups {
		want["r_"+schema.GroupToken(g.Group)] = floor
	}
	enginetest.Wait(t, func() string {
		stream, err := s.store.JS.Stream(t.Context(), s.store.Streams.PresentStream(f.queue.Queue))
		if err != nil {
			return err.Error()
		}
		for _, g := range groups {
			receive(t, f.b, g, live(1, 10*time.Millisecond))
		}
		got, list := make(map[string]uint64), stream.ListConsumers(t.Context())
		for c := range list.Info() {
			got[c.Config.Durable] = c.AckFloor.Stream
		}
		if list.Err() != nil || !maps.Equal(got, want) {
			return fmt.Sprintf("the floors are %v, %v; want %v", got, list.Err(), want)
		}
		return ""
	})
}

func TestEachActiveGroupHasOneDurableConsumer(t *testing.T) {
	t.Parallel()
	modes(t, func(t *testing.T, mode domain.Mode) {
		f := newFixture(t, domain.NewQueue{Mode: mode})
		sqs, err := f.b.CreateSQSGroup(t.Context(), f.queue)
		if err != nil {
			t.Fatal(err)
		}
		groups := []domain.GroupRef{f.group, {QueueRef: f.queue, Group: sqs}}
		f.awaitDurables(t, 0)
		var floor uint64
		for range 3 {
			send(t, f.b, f.queue, "a")
			for _, g := range groups {
				got := receiveExactly(t, f.b, g, 1)
				acknowledge(t, f.b, g, domain.Live, acks(got, true), 1)
			}
			floor++
			f.awaitDurables(t, floor, groups...)
		}
		for i, g := range groups {
			if err := f.b.DeleteGroup(t.Context(), g); err != nil {
				t.Fatal(err)
			}
			f.awaitDurables(t, floor, groups[i+1:]...)
		}
	})
}
