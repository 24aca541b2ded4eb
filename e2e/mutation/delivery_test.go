package mutation

func deliveryFaults() []fault {
	return []fault{{
		name:  "a read skips its first message",
		patch: insert("mapping/coordinator/read.go", "buf.skipUnconfirmed(got, verdicts)", "if len(got) > 1 { got = got[1:] }"),
		test:  "TestSentMessagesAreConsumedAndSettled",
		want:  "messages, want",
	}, {
		name: "a long poll waits for a full batch",
		patch: insert("mapping/coordinator/choose.go", "if g.awaitsEarlyWrite(buf, now)",
			"if len(seqs) < p.request.limit() && now.Before(p.until) { return nil, nil }"),
		test: "TestLongPollReturnsOnFirstMessage",
		want: "the poll returned only when its wait had ended",
	}, {
		name:  "a poll gets only one message",
		patch: insert("mapping/coordinator/deliver.go", "g.ackSpeed.prompt = false", "seqs = seqs[:1]"),
		test:  "TestABacklogFillsEveryBatch/small",
		want:  "0 of 300 polls",
	}, {
		name:  "the polls of a failed node keep waiting",
		patch: swap("mapping/coordinator/serving.go", "p.request.sender.Err() != nil", "false"),
		test:  "TestPollsOfFailedNodeTakeNoMessages",
		want:  "the next poll gets []",
	}, {
		name:  "a group at its limit looks empty",
		patch: insert("mapping/coordinator/serving.go", "return errcode.Errorf(errcode.ConsumeFailed", "return nil"),
		test:  "TestPollFailsAtInFlightLimit",
		want:  "the poll ends with <nil>",
	}, {
		name:  "a poll may use a different tag filter",
		patch: insert("mapping/schema/record.go", "return g.CheckMessageTags(tags, match)", "return nil"),
		test:  "TestTagsSelectMessages/NORMAL",
		want:  "error is <nil>, want code consume_failed",
	}, {
		name:  "an expired receipt handle is accepted",
		patch: insert("mapping/coordinator/settle.go", "return false, handleExpired", "return false, accepted"),
		test:  "TestExpiredHandleIsRejectedAndMessageRedelivered",
		want:  "error is <nil>, want code handle_invalid",
		flags: untilFailure,
	}, {
		name:  "an extension is confirmed but not applied",
		patch: insert("mapping/coordinator/extend.go", "buf.Extend(", "continue"),
		test:  "TestADeliveryIsExtended",
		want:  "no longer in flight",
	}, {
		name:  "a release counts as a failure",
		patch: swap("mapping/coordinator/settle.go", "o.Release", "false"),
		test:  "TestReleaseDoesNotCountAsFailure",
		want:  "received 0 messages, want 1",
	}, {
		name:  "only the first failure of a request counts",
		patch: insert("mapping/coordinator/settle.go", "now, random := ", "all = all[:min(len(all), 1)]"),
		test:  "TestEveryReportedFailureCounts",
		want:  "dead letters when the failures are answered",
	}, {
		name:  "a message is removed once any group has settled it",
		patch: insert("mapping/coordinator/removesettled.go", "all = all.Intersect(own)", "all = all.Union(own); continue"),
		test:  "TestConsumedMessagesAreDeletedIfConfigured",
		want:  "0 messages are stored, want 1",
	}}
}
