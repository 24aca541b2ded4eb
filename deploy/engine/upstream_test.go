package engine

import (
	"errors"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
)

// This test pins the nats-server source text that each workaround depends on. If a text is gone, read the new code,
// then adapt or delete the workaround. A workaround that breaks unnoticed could lose confirmed messages or stall queues
// in cases that no other test covers.
func TestWorkaroundsMatchUpstreamSource(t *testing.T) {
	out, err := exec.CommandContext(t.Context(), "go", "list", "-m", "-f", "{{.Dir}}", "github.com/nats-io/nats-server/v2").Output()
	if err != nil {
		t.Fatal(err)
	}
	source := func(t *testing.T, name string) string {
		text, err := os.ReadFile(filepath.Join(strings.TrimSpace(string(out)), "server", name))
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	for file, domains := range map[string][]struct{ file, text string }{
		"raftlogguard.go": {
			{"jetstream.go", `resources, will be DISABLED")`},
			{"jetstream.go", `s.Noticef("Initiating JetStream Shutdown...")`},
			{"jetstream.go", "delete(js.accounts, jsa.account.Name)"},
			{"jetstream_cluster.go", `s.Errorf("Error applying stream entries to '%s > %s': %v"`},
			{"jetstream_cluster.go", "if js != nil && js.isShuttingDown() {\n\t\ts.Debugf(\"Will not reset stream"},
			{"stream.go", `errLastSeqMismatch   = errors.New("last sequence mismatch")`},
		},
		"assignments.go": { // TestShutdownWhileOpeningStreamsClosesAllRaftLogs covers the private fields
			{"jetstream_cluster.go", "s.Debugf(\"Error creating raft group: %v\", err)\n\t\t\treturn nil, err"},
			{"ipqueue.go", "atomic.AddInt64(&q.inprogress, int64(len(elts)))\n\tq.Unlock()"},
		},
		"runawayscan.go": {
			{"filestore.go", "func (mb *msgBlock) indexCacheBuf(buf []byte) error {"},
			{"filestore.go", "for dseq := mbFirstSeq + uint64(len(idx)); dseq < seq; dseq++ {"},
		},
		"server.go": { // Compact holds the lock that rebuildState takes, and so deadlocks
			{"filestore.go", "if err = lmb.flushPendingMsgs(); err != nil {"},
			{"filestore.go", "\t\t// Rebuild fs state too.\n\t\tfs.rebuildState(fsLostData)"},
		},
		"placement.go": {
			{"server.go", "return ni.cfg != nil && ni.stats != nil"},
			{"jetstream_cluster.go", "// If we've never heard from a server, don't consider."},
			{"events.go", "oldInfo, _ := s.nodeToInfo.Swap(node, newInfo)"},

			{"route.go", "cfg:             nil,\n\t\t\t\t\tstats:           nil,"},
			{"events.go", "// No reply is a signal that we should use our normal broadcast subject."},
		},
		"stuckrecovery.go": {
			{"raft.go", "n.warn(\"Draining and replaying snapshot\")\n\tn.pauseApplyLocked()\n\tn.apply.drain()"},
			{"raft.go", "// Only set commit, applied moves up once the snapshot is applied."},
			{"jetstream_cluster.go", `s.Errorf("Error applying stream entries to '%s > %s': %v", accName, sa.Config.Name, err)`},
			{"jetstream_cluster.go", "if mset == nil || isRecovering || isRestore {"},
			{"jetstream_cluster.go", "if isClientReq && isLeader && !isRecovering {"},
		},
		"newgroups.go": {
			{"raft.go", "raftVoteSubj       = \"$NRG.V.%s\"\n\traftAppendSubj     = \"$NRG.AE.%s\""},
			{"raft.go", "n.resetInitializing()\n\treturn n.campaign(minCampaignTimeout / 2)"},
			{"jetstream_cluster.go", "bb.WriteByte(byte(assignStreamOp))\n\tjson.NewEncoder(&bb).Encode(csa)"},
			{"jetstream_cluster.go", "type streamAssignment struct {\n\tClient     *ClientInfo     `json:\"client,omitempty\"`"},
			{"jetstream_cluster.go", "Preferred string      `json:\"preferred,omitempty\"`"},
			{"jetstream_cluster.go", `return syncSubject("$JSC.SYNC")`},
			{"jetstream_cluster.go", `clusterStreamInfoT   = "$JSC.SI.%s.%s"`},
			{"jetstream_cluster.go", "if mset.hasCatchupPeers() {\n\t\tmset.checkClusterInfo(si.Cluster)"},
			{"jetstream_cluster.go", "// in createRaftGroup.\n\trg.ScaleUp = true"},
			{"jetstream_cluster.go", "if index >= sreq.MinApplied && applied < sreq.MinApplied {\n\t\t\treturn"},
			{"jetstream_cluster.go", "// Cancel if there was a previous catchup for this peer."},
		},
		"divergedlogs.go": {
			{"raft.go", `n.warn("Expected first catchup entry to be a snapshot and peerstate, will retry")`},
			{"raft.go", `nf := fmt.Sprintf("RAFT [%s - %s] %s", n.id, n.group, format)`},
			{"raft.go", "if pr.success && pr.peer == peer {"},
			{"raft.go", "return time.Since(n.catchup.active) > 2*time.Second"},
		},
		"reelection.go": {
			{"raft.go", "n.vote = noVote\n\t\t\tn.writeTermVote()\n\t\t\tn.warn(\"Detected another leader with higher term, will stepdown\")"},
		},
		"pacing.go": { // a candidate retries only when its election timer fires
			{"raft.go", "case <-elect.C:\n\t\t\tn.switchToCandidate()\n\t\t\treturn"},
			{"raft.go", "minElectionTimeoutDefault       = 4 * time.Second\n\tmaxElectionTimeoutDefault       = 9 * time.Second"},
		},
		"routes.go": {
			{"route.go", `c.Errorf("Remote server has a duplicate name: %q", info.Name)`},
			{"client.go", `c.Errorf("TLS %s handshake error: %v%s", typ, err, detail)`},
		},
		"leadertransfer.go": {
			{"server.go", "// They will transfer leadership quickly, but wait here for a second."},
		},
		"corruptfiles.go": {
			{"raft.go", "} else if err := n.setupLastSnapshot(); err != nil && err != errNoSnapAvailable {"},

			{"jetstream_cluster.go", `s.Warnf("Stream create failed for '%s > %s': %v"`},
			{"filestore.go", `errors.New("corrupt state file")`},
			{"filestore.go", `streamStreamStateFile = "index.db"`},

			{"filestore.go", "if mb.rbytes < checksumSize {\n\t\treturn lchk[:]"},
			{"filestore.go", "buf = binary.AppendUvarint(buf, uint64(lbi))\n\tbuf = append(buf, lchk[:]...)"},
		},
		"stalled.go": { // TestAGapIsSkippedOnlyInAReplicaThatIsStillStalled covers the private fields
			{"jetstream_cluster.go", "mset.store.SkipMsgs(dr.First, dr.Num); err != nil {\n\t\t\tmset.mu.Unlock()\n\t\t\treturn 0, errCatchupWrongSeqForSkip"},
			{"jetstream_cluster.go", "mset.clearAllPreAcksInRange(dr.First, lseq)\n\t\tmset.lseq = lseq\n\t\tmset.mu.Unlock()"},
			{"jetstream_cluster.go", "\n\tif sreq == nil {\n\t\treturn mset.flushAllPending()"},

			{"jetstream_cluster.go", `errors.New("` + noLeaderLine + `")`},
		},
		"serverlog.go": {
			{"consumer.go", `s.Errorf("Received an error looking up message for consumer '%s > %s > %s': %v"`},
			{"filestore.go", `"malformed or corrupt message in %s"`},
			{"filestore.go", `fs.error("` + cannotWrite + `%v", err)`},
			{"raft.go", `n.error("` + cannotWrite + `%v", err)`},
			{"raft.go", "n.s.Errorf(nf, args...)"},
		},
		"options.go": { // a stream's files are synced before its Raft log is compacted
			{"stream.go", "if fsCfg.SyncAlways && config.Replicas > 1 {\n\t\tfsCfg.SyncOnFlush = true"},
			{"filestore.go", "if fs.syncOnFlush.Load() {\n\t\tfs.mu.Unlock()\n\t\tfs.syncBlocks()"},
			{"jetstream_cluster.go", "// Make sure all pending data is flushed before allowing snapshots."},
		},
		"filesystem_linux.go": {
			{"filestore.go", "if needDirSync && canFsyncDirectories {"},

			{"dirstore.go", "os.WriteFile(path, []byte(theJWT), defaultFilePerms)"},
		},
		"lostaccounts.go": {
			{"jetstream_cluster.go", `"Account [%s] lookup for stream create failed: %v"`},
		},
		"resolver.go": {
			{"jetstream_cluster.go", "acc, _ := js.srv.LookupAccount(result.Account)"},
			{"jetstream_cluster.go", "acc, err := s.lookupOrFetchAccount(accName, isMember)"},
			{"dirstore.go", `deletedSuffix = ".deleted"`},
			{"dirstore.go", "existingJWT.IssuedAt > newJWT.IssuedAt"},
		},
		"testdata/race.supp": {
			{"monitor.go", "id := name\n\tif acc.nameTag != _EMPTY_ {"},
		},
		"heartbeats.go": {
			{"raft.go", "// Ignore new while catching up or replaying."},
			{"raft.go", "// Only new entries are allowed to provide quorum"},

			{"raft.go", "case <-hb.C:\n\t\t\tif n.notActive() {\n\t\t\t\tn.sendHeartbeat()"},
			{"raft.go", "return time.Since(n.active) > hbInterval"},
			{"raft.go", "so contact can be nearly two intervals apart"},
		},
		"learners.go": { // TestStreamSurvivesLeaderFailureWhileMovingToASlowServer covers the private fields
			{"jetstream_cluster.go", `"` + moveSubject + `"`},
			{"jetstream_cluster.go", "if ts := n.LastHeardFromFollower(peer); online(peer) && withinLiveWindow(ts) {"},
			{"jetstream_cluster.go", "live >= quorum {\n\t\treturn candidates[0], false"},
		},
		"internal/natspriv/heartbeat.go": { // TestContactIsRecordedOnlyAtTheSameLogPosition covers the private fields
			{"raft.go", "if !n.lxfer {\n\t\tn.resetElectionTimeout()"},
			{"raft.go", "if ps := n.peers[ae.leader]; ps != nil {\n\t\t\tps.ts = time.Now()"},
			{"raft.go", "if ps := n.peers[peer]; ps != nil {\n\t\tps.ts = time.Now()"},
			{"raft.go", "maxElectionTimeoutDefault       = 9 * time.Second"},
		},
		"raftnodes.go": { // TestPrivateRaftFieldsAreAccessible covers the private fields
			{"raft.go", "if n.State() == Leader {\n\t\treturn errAlreadyLeader\n\t}\n\tn.resetElect(et)\n\treturn nil"},
			{"raft.go", "minElectionTimeoutDefault       = 4 * time.Second"},
			{"raft.go", "return n.campaign(randCampaignTimeout())"},
			{"raft.go", "if n.catchup.pindex == n.pindex {\n\t\treturn time.Since(n.catchup.active) > 2*time.Second"},
			{"raft.go", "if n.catchupStalled() {\n\t\t\t\t\tn.cancelCatchup()"},
		},
		"failover.go": { // a node that denied its vote has no recorded vote
			{"raft.go", "n.vote == noVote && n.State() != Candidate {\n"},
		},
		"ready.go": {
			{"jetstream_cluster.go", "s.bootstrapRaftNode(cfg, peers, false)"},
		},
	} {
		t.Run(filepath.Base(file), func(t *testing.T) {
			if _, err := os.Stat(file); err != nil {
				t.Error(err)
			}
			for _, p := range domains {
				if !strings.Contains(source(t, p.file), p.text) {
					t.Errorf("%s has no %s", p.file, p.text)
				}
			}
		})
	}
}

// If this test fails because nats-server now delivers the error, delete asyncHandshakeConn.
func TestUpstreamLosesInProcessAuthErrors(t *testing.T) {
	s, err := server.NewServer(&server.Options{DontListen: true, NoSigs: true, Username: "user", Password: "right", WriteDeadline: 100 * time.Millisecond})
	if err != nil {
		t.Fatal(err)
	}
	s.Start()
	defer func() {
		s.Shutdown()
		s.WaitForShutdown()
	}()
	if !s.ReadyForConnections(waitTimeout) {
		t.Fatal("the server is not ready")
	}
	for name, c := range map[string]struct {
		through nats.InProcessConnProvider
		told    bool
	}{
		"as the server has it":                {s, false},
		"with the greeting in the background": {&Server{server: s}, true},
	} {
		conn, err := nats.Connect("", nats.InProcessServer(c.through), nats.UserInfo("user", "wrong"))
		if err == nil {
			conn.Close()
		}
		if told := errors.Is(err, nats.ErrAuthorization); told != c.told {
			t.Errorf("%s: the client hears %v", name, err)
		}
	}
}

// If this test fails, nats-server now exits after fatal errors, and the failure detection in storagehealth.go and
// serverlog.go can be deleted.
func TestUpstreamKeepsRunningAfterFatalErrors(t *testing.T) {
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close() //nolint:errcheck // the test has ended
	s, err := server.NewServer(&server.Options{
		Host: "127.0.0.1", Port: server.RANDOM_PORT, NoSigs: true, JetStream: true, StoreDir: t.TempDir(),
		HTTPHost: "127.0.0.1", HTTPPort: taken.Addr().(*net.TCPAddr).Port,
	})
	if err != nil {
		t.Fatal(err)
	}
	fatal := make(chan error, 8)
	s.SetLoggerV2(serverLogger{log: discard(), fatal: func(err error) { fatal <- err }}, false, false, false)
	s.Start()
	defer func() {
		s.Shutdown()
		s.WaitForShutdown()
	}()
	select {
	case <-fatal:
	case <-time.After(waitTimeout):
		t.Fatal("it does not say that its port is taken")
	}
	if !s.Running() {
		t.Error("it has ended by itself after a fatal line")
	}
	if err := s.DisableJetStream(); err != nil {
		t.Fatal(err)
	}
	if !s.Running() {
		t.Error("it has ended by itself without storage")
	}
}
