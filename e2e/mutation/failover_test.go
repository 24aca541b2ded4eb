package mutation

func failoverFaults() []fault {
	return []fault{{
		name: "a journal write does not expect the previous page",
		patch: insert("mapping/journal/writer.go", "seq, err := w.store(ctx, all)",
			"all[0].Header.Del(jetstream.ExpectedLastSubjSeqHeader)"),
		test: "TestReplacedCoordinatorCannotWrite",
		want: "the first node is still the coordinator",
	}, {
		name:  "a retried internal request is applied again",
		patch: swap("mapping/coordinator/peer/server.go", "in.id == \"\" {\n\t\treturn false", "true {\n\t\treturn false"),
		test:  "TestRetriedRequestIsAppliedOnce",
		want:  "after the seek and one acknowledgement",
	}, {
		name:  "deliveries precede the journal during a rebuild",
		patch: swap("mapping/coordinator/writer.go", "c.node.writeThrough.Load() > 0", "false"),
		test:  "TestWriteThroughPreventsRedelivery",
		want:  "was received while a client held",
		flags: untilFailure,
	}}
}
