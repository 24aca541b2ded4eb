// Package incidents causes the incidents of the runbook and of Troubleshooting on three nodes under traffic. Its tests check that health,
// a project's alarms and the example Prometheus rules name each one, and that a healthy twin stays quiet.
//
// The nodes sample every two seconds, and the rules wait for seconds instead of minutes. Only the soak tier runs Prometheus.
//
// # Groups
//
// Each incident is a subtest of TestAllIncidentsOfGroupsWithPrometheus. TestIncidentsOfGroups runs those without a star, and checks no alert.
//
//	Health          Alert                      Subtest
//	stuck           DMSGrowingWithoutConsumer  no-consumer
//	stuck           DMSConsumerStuck           timeout-too-short, hung-with-a-backlog, hung-with-all-messages*, hung-after-an-extension*,
//	                                           hung-beside-others*, hung-among-long-jobs*, hung-again*
//	blocked         DMSKeyBlocked              blocked-key
//	blocked         DMSMessageKeepsFailing     failing-message
//	falling_behind  DMSFallingBehind           slow-consumer
//	dead_letters    DMSDeadLetters             dead-letters, dead-letter-queue
//	failing         DMSConsumerStuck           failing-webhook
//	discarding      DMSMessagesDiscarded       discarding
//	expires_soon    DMSBacklogOld              expires-soon*
//	expires_soon    DMSMessagesAboutToExpire   expires-soon*
//	expiring        DMSMessagesExpired         expiring*
//	paused                                     paused
//	suspended                                  suspended
//	unconfirmed                                unconfirmed
//
// # Nodes and projects
//
// Each incident is a subtest of TestIncidentsOfNodesWithPrometheus, which first checks that its alerts are quiet.
//
//	Subtest                                   Alerts
//	a node dies                               DMSNodeDown
//	two nodes die                             DMSNodeDown, DMSNodeNotReady, DMSNoQuorum, DMSNobodyWatches
//	a project exceeds its rate                DMSProjectRateLimited
//	a node sheds requests                     DMSRequestsShed
//	the backup omits a project                DMSBackupMissing
//	the backup stops                          DMSBackupOld, for a continuous backup
//	a record is corrupt                       DMSRecordUnreadable, DMSErrorRatio
//	a project is frozen                       none: its REST clients do not cause DMSErrorRatio
//	two nodes rotate their keys               DMSKeysDiffer
//	one disk is slow                          DMSDiskSlow, DMSReplicaLag, DMSReplicasBehind
//	all disks are slow                        DMSDiskSlow, DMSSendsSlow
//	an alarm's webhook fails                  DMSNotificationsGivenUp; the test raises the stored number of attempts
//	the cluster starts held                   DMSProjectsHeld, with the health "held"
//	too many groups                           DMSSeriesDropped
//	too many queues                           DMSLogsNearlyUsed
//	projects fill their quotas and the disks  DMSQuotaNearlyUsed, DMSQuotasOvercommitted, DMSStoreNearlyFull
//
// Other packages cause these incidents and check the alert's metric, but do not evaluate its rule:
//
//	DMSGapSkipped              e2e/outage   TestAStreamThatNoMemberCouldLeadGoesOn
//	DMSPanicRecovered          e2e/cluster  TestPanicFailsOnlyItsOwnWork
//	DMSMemoryPressure          e2e/cluster  TestMemoryPressureThrottlesTheLargestProjectOnEveryNode
//	DMSProjectMemoryThrottled  e2e/cluster  the same
//
// Other packages cause these incidents, but check neither the alert nor its metric:
//
//	DMSReplicaDamaged  e2e/outage    TestADamagedReplicaIsFoundAndRebuilt
//	DMSDiskNearlyFull  e2e/outage    TestFullDisksRefuseSendsAndRecover
//	DMSCPUStarved      e2e/overload  TestTheClusterRecoversFromCPUStarvation
//
// # Not caused with their alerts
//
// No test causes these alerts on a node. Like all rules, they are tested on synthetic series, in
// deploy/examples/monitoring/prometheus/rules_test.yml.
//
//   - DMSClockWrong: the nodes run in one process, and so have one clock.
//   - DMSSamplesStale: the monitoring leader must keep its lease while its samples fail. No test tool stops only the samples.
//   - DMSBackupOld for a nightly backup: with shorter times, the condition for a continuous backup would also hold.
//
// This package also omits a target without its secret, and Troubleshooting's duplicates and failed requests. A caller sees the last two,
// and they have no health.
package incidents
