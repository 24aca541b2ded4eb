package mutation

func orderingFaults() []fault {
	return []fault{{
		name:  "a FIFO queue is scheduled like a standard queue",
		patch: insert("mapping/groupstate/state.go", "s := &State{", "ordered = false"),
		test:  "TestFIFOOrderHoldsForCompetingConsumersOnTwoNodes",
		want:  "order (-want +got)",
		flags: untilFailure,
	}, {
		name:  "an in-flight batch does not block its key",
		patch: swap("mapping/groupstate/state.go", "len(k.inFlight) == 0", "true"),
		test:  "TestFIFOHasOneBatchOutstanding",
		want:  "while a batch was outstanding",
	}, {
		name:  "an out-of-order FIFO failure counts",
		patch: insert("mapping/coordinator/settle.go", "for i, o := range rest {\n\t\tif isNext", "isNext = true"),
		test:  "TestOutOfOrderFIFOFailureIsNotCounted",
		want:  "received 2 messages, want 3",
	}, {
		name:  "one key may use up the limit of tracked messages",
		patch: insert("mapping/groupstate/backlog.go", "return s.backlogs.byKey[key] != nil", "return false"),
		test:  "TestBlockedKeyWithLargeBacklogDoesNotBlockOtherKeys",
		want:  "the line is full after",
	}, {
		name:  "shed messages are not read again",
		patch: insert("mapping/groupstate/capacity.go", "s.read, s.window.scanned = ", "return"),
		test:  "TestGroupsShedTheirLookAheadAndDeliverEverything",
		want:  "delivered:",
	}, {
		name:  "memory pressure stops forwarding",
		patch: insert("mapping/coordinator/forwarder.go", "b.Messages = nil", "wait = time.Hour"),
		test:  "TestTargetsProgressUnderMemoryPressure",
		want:  "the queue has [",
	}, {
		name:  "a repeated receive finds no batch",
		patch: swap("mapping/groupstate/attempts.go", "b.delivered <= since", "true"),
		test:  "TestReceiveAttemptSurvivesCoordinatorFailover",
		want:  "retry through the other node",
	}, {
		name:  "a deleted group's consumer is left behind",
		patch: insert("mapping/coordinator/feed.go", "m.Store.Spawn(func() { m.durableOf(ref).Delete", "return"),
		test:  "TestEachActiveGroupHasOneDurableConsumer",
		want:  "the floors are",
	}, {
		name:  "a gap in the consumer's deliveries is ignored",
		patch: swap("mapping/coordinator/feed.go", "m.Seq != want", "false"),
		test:  "TestAConsumerOnACorruptReplicaLosesNothing",
		want:  "got message",
		flags: untilFailure,
	}, {
		name:  "a single-key backlog is scanned",
		patch: insert("mapping/coordinator/lastkey.go", "known := k.Ranges.Count(from)", "return false"),
		test:  "TestSingleKeyFIFOBacklogIsNotScanned",
		want:  "the coordinator has read",
	}}
}
