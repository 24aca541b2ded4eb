package coordinator

import (
	"math/rand/v2"
	"testing"
	"time"

	"dms/mapping/domain"
	"dms/mapping/groupstate"
	"dms/tenancy"
)

func TestRecentOutcomesAreCorrectOrMissing(t *testing.T) {
	t.Parallel()
	random, account := rand.New(rand.NewPCG(1, 2)), tenancy.NewMemoryLedger(8<<20).Account("p")
	var buffer recentOutcomes
	want := make([]Result, 200_000)
	for range 500 {
		first := random.Uint64N(150_000)
		last := first + random.Uint64N([]uint64{1, 1000, 3 * maxOutcomeRun}[random.IntN(3)])
		r := Result{Outcome: domain.OutcomeSkipped, Gen: random.Uint32N(blockResults + 2)}
		buffer.record(account, "g", domain.Live, groupstate.Run{first, last}, r)
		for seq := first; seq <= last; seq++ {
			want[seq] = r
		}
		for range 200 {
			seq := random.Uint64N(uint64(len(want)))
			if got := buffer.lookup("g", domain.Live, seq); got != want[seq] && got != (Result{}) {
				t.Fatalf("sequence %d: got %+v, want %+v or nothing", seq, got, want[seq])
			}
		}
	}
}

func TestRecentOutcomesShareTheProjectsMemory(t *testing.T) {
	t.Parallel()
	for _, budget := range []int64{8 << 20, 1 << 40} {
		ledger := tenancy.NewMemoryLedger(budget)
		account, r := ledger.Account("p"), Result{Outcome: domain.OutcomeFiltered}
		queues := make([]recentOutcomes, 10)
		for i := range queues {
			const last = 2 * maxBlocks * blockSequences
			for seq := uint64(blockSequences); seq <= last; seq += blockSequences {
				queues[i%3].record(account, "g", domain.Live, groupstate.Run{seq, seq}, r)
			}
			queues[i].record(account, "g", domain.Live, groupstate.Run{last + 1, 1 << 50}, r)
			if queues[i].lookup("g", domain.Live, 1<<50) != r || queues[i].lookup("other", domain.Live, 1<<50) != (Result{}) {
				t.Fatalf("budget %d: queue %d lacks its latest outcome, or has it for another group", budget, i)
			}
			if account.Free(tenancy.MemoryCaches) < 0 || len(queues[i].blocks) > maxBlocks {
				t.Fatalf("budget %d: %d bytes are held", budget, account.Held(tenancy.MemoryCaches))
			}
		}
		ledger.SetPressure(true)
		for i := range queues {
			queues[i].record(account, "new", domain.Live, groupstate.Run{1, 1}, r)
		}
		if inFlight := account.Held(tenancy.MemoryCaches); inFlight != 0 {
			t.Errorf("budget %d: %d bytes are held under pressure", budget, inFlight)
		}
	}
}

func TestRemovedMessagesStayForTheWindow(t *testing.T) {
	t.Parallel()
	var r removals
	for _, step := range []struct{ second, removed, want uint64 }{{0, 5, 0}, {60, 9, 0}, {119, 9, 0}, {120, 9, 5}, {179, 12, 5}, {180, 12, 9}, {999, 13, 12}} {
		if got := r.olderThan(2*time.Minute, step.removed, time.Unix(int64(step.second), 0)); got != step.want {
			t.Errorf("after %d s: got %d, want %d", step.second, got, step.want)
		}
	}
}
