package mutation

func deadLetterFaults() []fault {
	return []fault{{
		name:  "a message gets one attempt too many",
		patch: swap("mapping/groupstate/state.go", "m.failures-m.exempt >= s.limit", "m.failures-m.exempt > s.limit"),
		test:  "TestFailedMessageIsRedeliveredThenDeadLettered",
		want:  "dead letters (-want +got)",
	}, {
		name:  "visibility timeouts expire only while a poll waits",
		patch: swap("mapping/coordinator/serving.go", "at > 0", "at > 0 && g.hasPolls()"),
		test:  "TestTimeoutsDeadLetterWithoutAPoll",
		want:  "the message was not dead-lettered",
	}, {
		name:  "the last timeout leaves no time for a late delete",
		patch: swap("mapping/groupstate/grace.go", "s.limit == 0", "true"),
		test:  "TestGracePeriodEndsByTime",
		want:  "dying",
	}, {
		name:  "dead letters always expire after 72 hours",
		patch: swap("mapping/store/retention.go", "info.Config.MaxAge >= domain.MaxRetention", "true"),
		test:  "TestDeadLettersAreKeptAsLongAsTheirQueueKeepsMessages",
		want:  "dead letters are kept for",
	}, {
		name:  "redriven messages stay in the dead-letter queue",
		patch: insert("mapping/deadqueue.go", "var all panics.Group", "return nil"),
		test:  "TestInterruptedRedriveFromADeadLetterQueueMovesOnce",
		want:  "messages are left and",
	}, {
		name:  "a job's next node does not count the removed dead letters",
		patch: swap("mapping/redrivestore.go", "len(uncounted) > 0", "false"),
		test:  "TestAJobCountsWhatItsFailedNodeHasMoved",
		want:  "want it done with 3 moved",
	}, {
		name:  "a dead letter gets a new send time",
		patch: insert("mapping/forward/http.go", "l.Lineage = ", "l.Sent = l.Sent.AddDate(0, 0, 1)"),
		test:  "TestDeadLetterKeepsSendTimeAndTags",
		want:  "it is consumed as a dead letter with",
	}, {
		name:  "a redrive moves acknowledged dead letters",
		patch: swap("mapping/redrive.go", "c.Settled(f.Seq)", "false"),
		test:  "TestAcknowledgedDeadLettersAreExcluded",
		want:  "a job that had begun before moves",
	}, {
		name:  "a redrive to a group goes to its queue",
		patch: insert("mapping/redrive.go", "return r.s.markRedriven(", "r.target = r.q"),
		test:  "TestRedriveToGroupAffectsOnlyThatGroup",
		want:  "the other group got",
	}, {
		name:  "redriven messages ignore the keys in flight",
		patch: swap("mapping/groupstate/redriven.go", "s.peer == nil", "true"),
		test:  "TestARedrivenMessageBlocksOnlyItsKey",
		want:  `received "a1", want ""`,
	}, {
		name: "a peek at a group's backlog receives a message",
		patch: insert("mapping/browse.go", "page, err := s.reader.Peek(",
			"_, _ = b.receive(ctx, domain.GroupRef{QueueRef: ref, Group: p.Group}, domain.Receive{Kind: domain.Live, Max: 1, AckWait: domain.DefaultAckWait})"),
		test:  "TestLookingChangesNothing",
		want:  "[rapid] failed after",
		flags: "-model.worlds=1 -rapid.shrinktime=1s",
	}, {
		name: "a purge also removes the messages that arrive while it runs",
		patch: insert("mapping/visible.go", "if err := s.store.Account.PurgeFront(",
			"if now, err := s.visibleInfo(ctx, q); err == nil { last = now.State.LastSeq }"),
		test:  "TestPurgeKeepsMessagesSentMeanwhile",
		want:  "messages are left after the purges",
		flags: untilFailure,
	}, {
		name:  "a seek ends one message after its preview",
		patch: insert("mapping/seek.go", "return m, s.seekTo(", "seq++"),
		test:  "TestSeekRedeliversOrSkipsMessages",
		want:  "received 3 messages, want 4",
	}}
}
