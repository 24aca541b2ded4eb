package groupstate

import "testing"

func TestARedrivenMessageJournaledWithoutItsKeyBlocksThatKey(t *testing.T) {
	live, redriven := drive(true, false, "ab"), drive(true, false, "")
	redriven.Apply(Op{Do: opLease, Batch: firstKnownBatch, Until: twelveHours, Seqs: []uint64{1}})
	Link(live.State, redriven.State)
	redriven.Read(1, 'a', true, 0)
	live.want(t, 10, "b")
	redriven.settle(1)
	live.want(t, 10, "a")
}

func TestSeekingFreesTheKeysThatRedrivenMessagesWaitFor(t *testing.T) {
	live, redriven := drive(true, false, "a"), drive(true, false, "a")
	live.poll(1)
	Link(live.State, redriven.State)
	redriven.want(t, 1, "")
	live.Begin(1, 2)
	redriven.want(t, 1, "a")
}

func TestFullRedrivenStateBlocksLiveMessages(t *testing.T) {
	live, redriven := drive(true, true, "b"), drive(true, true, "a")
	Link(live.State, redriven.State)
	redriven.want(t, 1, "a")
	redriven.fail(1)
	redriven.want(t, 1, "") // a fresh live message precedes the retry
	if redriven.SetCapacity(1); !redriven.BlocksPeer() {
		t.Error("a full line does not block the live line")
	}
	redriven.want(t, 1, "a")
	if redriven.settle(1); redriven.BlocksPeer() {
		t.Error("an empty line blocks the live line")
	}
	live.want(t, 1, "b")
}
