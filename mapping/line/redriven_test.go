package line

import "testing"

func TestARedrivenMessageJournaledWithoutItsKeyBlocksThatKey(t *testing.T) {
	live, redriven := drive(true, false, "ab"), drive(true, false, "")
	redriven.Apply(Op{Do: lease, Batch: firstKnownBatch, Until: twelveHours, Seqs: []uint64{1}})
	Link(live.Line, redriven.Line)
	redriven.Read(1, 'a', true)
	live.want(t, 10, "b")
	redriven.settle(1)
	live.want(t, 10, "a")
}

func TestSeekingFreesTheKeysThatRedrivenMessagesWaitFor(t *testing.T) {
	live, redriven := drive(true, false, "a"), drive(true, false, "a")
	live.poll(1)
	Link(live.Line, redriven.Line)
	redriven.want(t, 1, "")
	live.Begin(1, 2)
	redriven.want(t, 1, "a")
}
