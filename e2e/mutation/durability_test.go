package mutation

func durabilityFaults() []fault {
	return []fault{{
		name: "delayed messages expire with the retention of their queue",
		patch: insert("mapping/store/outgoing.go", "o.setOptionalHeaders(m)",
			"if o.Delayed { o.Message.Header.Set(jetstream.MsgTTLHeader, time.Duration(q.KeptFor.Load()).String()) }"),
		test: "TestDelayedMessagesAndGroupStateOutliveRetention",
		want: "the delayed message (-want +got)",
	}, {
		name:  "a gap in the sequences of a replica is ignored",
		patch: swap("mapping/store/fillgaps.go", "f.Seq == from+uint64(i)", "true"),
		test:  "TestAReaderIsNotFooledByADamagedReplica/in_the_middle",
		want:  "have come",
	}, {
		name:  "a backup omits the first message of each queue",
		patch: insert("mapping/backup/read.go", "var gapEnd uint64", "if isQueue { info.State.FirstSeq++ }"),
		test:  "TestABackupUnderLoadBringsADestroyedClusterBack",
		want:  "message 0 comes 0 times",
	}, {
		name: "a follower's pass begins one message late",
		patch: insert("mapping/backup/changes.go", "c.last[name] = copied.Last",
			"copied.Last = min(copied.Last+1, infos[name].State.LastSeq)"),
		test: "TestAFollowedSiteIsLost",
		want: "messages were lost",
	}, {
		name:  "a restore drops the copies of unsettled messages",
		patch: insert("deploy/backup/rewrite.go", "return r.rewriteCopy(m)", "return false"),
		test:  "TestBackupsOfEarlierFormatsAreRestoredWhole/format_2",
		want:  `want ["copied"]`,
	}, {
		name:  "a backup does not follow messages that have moved",
		patch: swap("mapping/backup/backup.go", "!missed", "true"),
		test:  "TestBackupOfMovingMessages/set_aside_meanwhile",
		want:  "lost: [",
	}, {
		name: "a restore replaces the current access keys",
		patch: insert("deploy/backupservice/restoreplan/plan.go", "return registry.Kept{Limits: true, Settings: true",
			"return registry.Kept{Limits: true, Trail: true}"),
		test: "TestRestore/existing_project_keeps_its_state",
		want: "access keys changed",
	}, {
		name:  "the migration drops failure counts",
		patch: insert("mapping/groupstate/legacy.go", "for _, f := range p.Failed", "p.Failed = nil"),
		test:  "TestConsumersAndCursorsAreImported/FIFO",
		want:  "what was left, and how often it has come",
	}, {
		name: "versions are compared as text",
		patch: swap("deploy/upgrade/migration.go", `semver.Compare("v"+version, "v"+previousRelease) >= 0`,
			"version >= previousRelease"),
		test: "TestOnlyThePreviousReleaseIsAccepted",
		want: `version "0.10.0"`,
	}, {
		name:  "receipt handles are not bound to their project",
		patch: swap("mapping/schema/handle.go", "append([]byte(project), 0)", "[]byte{0}"),
		test:  "TestAForeignProjectsHandleAndIDsAreUnknown",
		want:  "want code handle_invalid",
	}, {
		name:  "a grant needs no statement that names the account",
		patch: swap("mapping/policy/grants.go", "!st.namesAccountOf(r)", "false"),
		test:  "TestNoPolicyGrantsToAProjectThatItDoesNotName",
		want:  "but admits it",
	}, {
		name:  "a long poll does not check its credential again",
		patch: insert("facade/middleware/access.go", "caller, err := g.reauthenticate(c)", "return c.Caller(), nil"),
		test:  "TestPermissionsAlarmsAndAudit/an_open_poll_ends_with_its_credential",
		want:  "got 200, want 401",
	}, {
		name:  "the receipt handle of another queue is accepted",
		patch: swap("mapping/ack.go", "r.Ref != ref", "false"),
		test:  "TestTenThousandForgedHandlesHaveNoEffect",
		want:  "want handle_of_other_group",
	}}
}
