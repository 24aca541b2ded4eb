package mapping

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/mapping/store"

	"github.com/google/go-cmp/cmp"
)

// Many callers send concurrently, some with invalid messages. Each gets its own results, and accepted messages are
// stored once, in each caller's order.
func TestCombinedSendsGetSeparateResults(t *testing.T) {
	t.Parallel()
	modes(t, func(t *testing.T, mode domain.Mode) {
		f := newFixture(t, domain.NewQueue{Mode: mode})
		s, q := f.opened(t)
		const callers, each = 20, 10
		var all sync.WaitGroup
		for c := range callers {
			all.Go(func() {
				for i := range each {
					body := fmt.Sprintf("%d.%d", c, i)
					large := c == 7 && i%3 == 0
					if large {
						body += strings.Repeat(".", schema.MaxStored)
					}
					batch := store.NewBatch(q, domain.Send{Messages: []domain.Message{{Payload: payload(body)}}}, "") // Send would check the size
					if results, err := s.store.Publisher.Publish(t.Context(), q, batch); err != nil || (results[0].Err != nil) != large {
						t.Errorf("message %d of caller %d: %v, %v", i, c, err, results[0].Err)
					}
				}
			})
		}
		all.Wait()
		got := make(map[string][]string)
		for range callers*each - 4 {
			ds := receiveExactly(t, f.b, f.group, 1)
			acknowledge(t, f.b, f.group, domain.Live, acks(ds), 1)
			c, i, _ := strings.Cut(bodies(ds)[0], ".")
			got[c] = append(got[c], i)
		}
		for c, is := range got {
			want := []string{"0", "1", "2", "3", "4", "5", "6", "7", "8", "9"}
			if c == "7" {
				want = []string{"1", "2", "4", "5", "7", "8"}
			}
			if d := cmp.Diff(want, is); d != "" {
				t.Errorf("of caller %s came (-want +got):\n%s", c, d)
			}
		}
		if ds := receive(t, f.b, f.group, live(10, time.Second)); len(ds) > 0 {
			t.Errorf("%v came twice", bodies(ds))
		}
	})
}
