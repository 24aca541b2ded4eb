package mutation

func sendingFaults() []fault {
	return []fault{{
		name:  "a send to a stream without a leader is confirmed",
		patch: insert("mapping/store/publish.go", "if errors.Is(err, nats.ErrNoResponders) {", "if Has(ToError(err), errcode.Unavailable) { return nil }"),
		test:  "TestSendsSurviveLeaderChanges",
		want:  "of 200 messages arrived",
		flags: untilFailure,
	}, {
		name:  "a cancelled send is reported as failed",
		patch: swap("mapping/store/storeeach.go", "errors.Is(err, context.Cause(ctx))", "false"),
		test:  "TestUnconfirmedSendIsNotReportedAsFailed",
		want:  "they have failed with",
	}, {
		name:  "retries ignore the measured response times",
		patch: insert("tenancy/storage/jsclient/responsetimes.go", "return min(p.mean+4*p.spread", "return 0"),
		test:  "TestSlowStorageIsNotAskedAgain",
		want:  "times in the end",
	}, {
		name:  "message IDs do not derive from the idempotency key",
		patch: swap("mapping/store/outgoing.go", `key == ""`, "true"),
		test:  "TestIdempotencyKeyDeduplicatesRetries",
		want:  "the repeated request",
	}, {
		name:  "consumed messages are purged within the deduplication window",
		patch: insert("mapping/coordinator/freespace.go", "if last >= max(info.State.FirstSeq, 1)", "last, tight = retained.Removed, true"),
		test:  "TestConsumedMessagesAreDeduplicatedAcrossRestarts",
		want:  "its messages have been purged",
	}, {
		name:  "a request's fingerprint omits the delays",
		patch: insert("mapping/store/idempotency.go", "fmt.Fprintf(h, ", "m.Delay = 0"),
		test:  "TestIdempotencyKeyRejectsADifferentRequest",
		want:  "under the key of",
	}, {
		name:  "a delay is halved",
		patch: insert("mapping/schema/delayed.go", "due := now.Add(m.Delay)", "m.Delay /= 2"),
		test:  "TestADelayedMessageAppearsWhenItIsDue",
		want:  "the message came",
		flags: untilFailure,
	}, {
		name:  "a mover ignores tombstones",
		patch: swap("mapping/delay/cancel.go", "c.cancelled[schema.CancelKey(d.Message)]", "false"),
		test:  "TestMoverPublishesMessagesWhenDue",
		want:  "unless they have a tombstone",
	}, {
		name:  "a bucket is purged although one of its messages is unknown",
		patch: swap("mapping/delay/buckets.go", "len(ids) == len(members)", "len(ids) > 0"),
		test:  "TestAPurgeSparesADelayedMessageThatTheMoverHasNotSeen",
		want:  "3 purges and",
	}, {
		name:  "a due message is moved without a deduplication ID",
		patch: insert("mapping/schema/delayed.go", "past := LineageOf(d.Message)", "m.Header.Del(jetstream.MsgIDHeader)"),
		test:  "TestDelayedMessageMovedTwiceIsStoredOnce",
		want:  "produced (-want +got)",
	}}
}
