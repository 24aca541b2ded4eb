package mutation

func progressFaults() []fault {
	return []fault{{
		name:  "an SQS delete is confirmed but not applied",
		patch: insert("mapping/coordinator/sqs.go", "buf.Settle(id, u.Seq)", "return accepted"),
		test:  "TestAPIModel",
		want:  "VIOLATION of",
		flags: "-model.seed=2 -model.patience=20s",
	}, {
		name:  "a message that always fails keeps its priority",
		patch: swap("mapping/groupstate/schedule.go", "m.strikes <= promptStrikes", "true"),
		test:  "TestSchedulerInvariants",
		want:  "comes before",
		flags: "-test.failfast",
	}, {
		name:  "a purged message in flight keeps its key",
		patch: swap("mapping/groupstate/expiry.go", "seq <= last && m.batch != nil", "false"),
		test:  "TestAPurgeFreesAFIFOKey",
		want:  `want "a2"`,
	}, {
		name:  "messages that were read ahead are never evicted",
		patch: insert("mapping/coordinator/cache.go", "largestFirst := ", "return"),
		test:  "TestABlockedKeyStaysWithinTheGroupBudget",
		want:  "bytes are cached",
	}, {
		name:  "sequential reads skip the copies of unsettled messages",
		patch: insert("mapping/coordinator/readcopies.go", "got, err := copyReader(c.readCopy).scan(", "retained.Copies = nil"),
		test:  "TestCopiedMessagesAreDeliveredAfterAFailover",
		want:  "received [d]",
	}, {
		name:  "dead letters may fill the whole reserve",
		patch: insert("mapping/store/deadletter.go", "settle, err := s.Quota.", "_, err := s.Account.Publish(ctx, m, id); return err"),
		test:  "TestDeadLettersLeaveRoomToConsumePurgeAndRedrive",
		want:  "dead letters fill the reserve",
	}}
}
