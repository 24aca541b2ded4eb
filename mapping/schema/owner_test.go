package schema

import (
	"testing"
	"time"

	"dms/mapping/domain"
)

func TestARestoredCopyHasNoOwner(t *testing.T) {
	t.Parallel()
	id, copied := domain.NewQueueID(), domain.NewQueueID()
	c := QueueConfig(id, domain.NewQueue{Name: "q", Owner: "creator"}, time.Now())
	adopted := Attributes{Owner: new(NewOwner(id, "adopter"))}
	for queue, want := range map[domain.QueueID][2]string{id: {"creator", "adopter"}, copied: {}} {
		q, err := ParseQueueConfig(domain.QueueRef{Queue: queue}, RestoredConfig(c, queue, "q"))
		created := q.Owner
		if adopted.Apply(&q); err != nil || [2]string{created, q.Owner} != want {
			t.Errorf("got %q and %q, %v; want %q", created, q.Owner, err, want)
		}
	}
}
