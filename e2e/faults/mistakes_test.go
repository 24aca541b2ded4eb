package faults

import (
	"testing"

	"dms/e2e/overlay"
)

// mistakes are the faults of a planted build. Which of them a process has is said by its environment.
func mistakes() []overlay.Change {
	return []overlay.Change{
		// A send is answered before it is stored.
		overlay.Before("mapping/store/storeeach.go", "	err := o.call.Committed(ctx, &ack)\n",
			`if planted.Now("answer-early") { o.result.Stored = true; return }`),
		overlay.Before("mapping/store/atomicbatch.go", "	return b.call.Committed(ctx, ",
			`if planted.Now("answer-early") { return nil }`),
		// A message of a batch is left out.
		overlay.Before("mapping/store/atomicbatch.go", "	if err := b.put(all)",
			`if planted.Unlucky("skip-one") { all = all[1:] }`),
		// A delivery ends before its time.
		overlay.Before("mapping/coordinator/serving.go", "	buf.Tick(now.UnixMilli(), reasonExpired)\n",
			`if planted.Unlucky("lease-overlap") { buf.Tick(now.Add(time.Hour).UnixMilli(), reasonExpired) }`),
		// An acknowledgement is answered, and the node dies before it is committed.
		overlay.Before("mapping/coordinator/settle.go", "	g := c.group(request.Group)\n",
			`if planted.Unlucky("ack-unawaited") { respond(settleResults{Settled: len(request.All), Rejected: make([]rejection, len(request.All))}, nil); return }`),
		// A message is settled and does not become a dead letter.
		overlay.Before("mapping/coordinator/deadletterround.go", "	got, err := r.readExhausted(ctx, seq)\n",
			`if planted.Unlucky("settle-first") { return groupstate.DeadLettered, nil }`),
		// Deadline and use of a handle are not looked at.
		overlay.Before("mapping/ack.go", "now.After(r.Deadline.Add(coordinator.ClocksApart))",
			`!planted.Now("handle-unchecked") &&`),
		overlay.Before("mapping/coordinator/settle.go", "	if o.Until <= requested.UnixMilli() {\n",
			`if planted.Now("handle-unchecked") { return buf.Fate(o.Batch.number(), o.Seq) == groupstate.Held, accepted }`),
		// All projects share the first one's account.
		overlay.Before("mapping/broker.go", "	if b.closed {\n		b.mu.Unlock()\n		return nil, nil, coordinator.ErrStopping\n",
			`if planted.Now("tenant-shared") { for shared := range b.sessions { id = shared } }`),
	}
}

// plantedFlags are the compiler's flags for a build with all mistakes.
func plantedFlags(t *testing.T) []string {
	t.Helper()
	flags, err := overlay.Flags(t.Context(), t.TempDir(), mistakes())
	if err != nil {
		t.Fatal(err)
	}
	return flags
}

// This one is quick, so that whoever changes a place where a fault is planted hears of it from "make test".
func TestChangedBuildsDifferFromTheProduct(t *testing.T) {
	if len(plantedFlags(t)) == 0 {
		t.Error("no fault is planted")
	}
}
