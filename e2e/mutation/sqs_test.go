package mutation

func sqsFaults() []fault {
	return []fault{{
		name:  "a change of visibility is confirmed but not applied",
		patch: insert("mapping/coordinator/sqs.go", "buf.Extend(id, u.Seq, until)", "return accepted"),
		test:  "TestSQSVisibilityIsExact",
		want:  "the message came back after",
	}, {
		name:  "a message overtakes the in-flight messages of its group",
		patch: swap("mapping/groupstate/state.go", "seq < k.inFlight[0]", "true"),
		test:  "TestKeyIsDeliverableUpToItsFirstInFlightMessage",
		want:  "are next, want",
	}, {
		name:  "a released SQS message keeps its priority",
		patch: swap("mapping/groupstate/schedule.go", "!s.perMessage", "true"),
		test:  "TestFIFOOrderMatchesAmazonSQS",
		want:  `want:21}: received "12"`,
	}, {
		name:  "deduplication is always limited to a message group",
		patch: swap("facade/service/deduplication.go", "q.DeduplicatesPerGroup()", "true"),
		test:  "TestSQSFIFOQueuesTakeAMessageOnce",
		want:  "a message that is sent twice",
	}, {
		name:  "SQS FIFO queues get the default deduplication window",
		patch: swap("mapping/schema/config.go", "c.Metadata[metaMode] == string(domain.FIFO)", "false"),
		test:  "TestTheDeduplicationWindowFollowsTheRetentionBothWays",
		want:  "the window is 2m0s, want 5m0s",
	}}
}
