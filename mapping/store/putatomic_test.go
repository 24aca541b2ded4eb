package store

import (
	"errors"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"

	"dms/mapping/domain"
)

// JetStream also rejects a batch while it processes another write to one of its records. That is not a conflict yet.
func TestAtomicConflictMeansThatARecordHasChanged(t *testing.T) {
	s, _ := open(t, domain.NewQueue{Mode: domain.Normal})
	for round := 0; round < 50 && !t.Failed(); round++ {
		key := "contended." + strconv.Itoa(round)
		var stored atomic.Int64
		var writers sync.WaitGroup
		for writer := range 4 {
			writers.Go(func() {
				own := write{key + "." + strconv.Itoa(writer), []byte("{}"), 0}
				switch err := s.Records.putAtomic(t.Context(), own, write{key, []byte("{}"), 0}); {
				case errors.Is(err, ErrConflict):
					if _, revision, err := s.Records.Get(t.Context(), key); err != nil || revision == 0 {
						t.Errorf("after a conflict, %s has revision %d (error: %v)", key, revision, err)
					}
				case err != nil:
					t.Errorf("create %s: %v", key, err)
				default:
					stored.Add(1)
				}
			})
		}
		if writers.Wait(); stored.Load() != 1 {
			t.Errorf("%d writers created %s", stored.Load(), key)
		}
	}
}
