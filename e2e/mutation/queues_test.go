package mutation

func queueFaults() []fault {
	return []fault{{
		name:  "a queue's stream does not reserve its name",
		patch: insert("mapping/schema/config.go", "c = WithRetention(c, cmp.Or(", "c.Subjects = c.Subjects[:1]"),
		test:  "TestOneOfTwoNodesCreatesAName",
		want:  "2 created",
	}, {
		name:  "a node keeps a queue's record after another node has changed it",
		patch: insert("mapping/store/queue.go", "s.Records.announcements.add(", "return"),
		test:  "TestStateIsSharedBetweenNodes",
		want:  "a node still has the retention",
	}, {
		name:  "a resumed queue reuses its last sequence",
		patch: insert("mapping/hibernate.go", "r.Stream.Hibernate(", "seq = max(seq, 1) - 1"),
		test:  "TestHibernatedQueueIsVisibleAndResumes",
		want:  "after 1 hibernations, only",
	}, {
		name:  "the quota ignores the size of a send",
		patch: insert("mapping/admitsend.go", "size := store.StoredSize", "out = nil"),
		test:  "TestFullProjectRejectsSendsAndStillDelivers",
		want:  "fitted in 2 MiB",
	}, {
		name:  "the quota trusts a total that omits a node",
		patch: insert("mapping/quota/project.go", "q.used = used", "used = all / schema.Replicas"),
		test:  "TestAQuotaHoldsWhileANodeIsDown",
		want:  "fitted in 6 MiB",
	}, {
		name:  "a full cluster is taken for a transient error",
		patch: insert("mapping/store/createstream.go", "return s.project.Host.Coordinators.AwaitRoom(", "return errcode.Wrap(errcode.Unavailable, errNoPeers)"),
		test:  "TestFullClusterRejectsNewQueues",
		want:  "want a quota error",
	}}
}
