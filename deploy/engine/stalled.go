package engine

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"time"

	"dms/deploy/engine/internal/natspriv"

	"github.com/nats-io/nats-server/v2/server"
)

// Stalled is a replica whose Raft snapshot ends after its last message, and that has no leader to send the missing ones.
type Stalled struct {
	Account  string `json:"account"`
	Stream   string `json:"stream"`
	Last     uint64 `json:"last"`     // last sequence that the replica stores
	Snapshot uint64 `json:"snapshot"` // last sequence that the replica's Raft snapshot covers
}

// stallTTL is how long Server.Stalled keeps searching after nats-server logs noLeaderLine.
const stallTTL = 30 * time.Second

// Stalled lists the stalled replicas. That reads snapshots, so it searches only if a catch-up recently found no leader.
func (m *Server) Stalled() ([]Stalled, error) {
	if time.Since(time.Unix(0, m.lastStall.Load())) > stallTTL {
		return nil, nil
	}
	stalled, _, err := m.Leaderless()
	return stalled, err
}

// Whole is an intact replica of a leaderless stream: it holds every message that its Raft snapshot covers. It cannot win an
// election while replicas that lack messages have longer Raft logs.
type Whole struct {
	Account string `json:"account"`
	Stream  string `json:"stream"`
	First   uint64 `json:"first"` // sequence of the oldest message; greater than Last if the replica is empty
	Last    uint64 `json:"last"`
}

// Leaderless lists the local replicas whose streams have no leader. It reads their snapshots from disk.
func (m *Server) Leaderless() (stalled []Stalled, whole []Whole, err error) {
	found, err := m.replicas(server.JSzOptions{Accounts: true, RaftGroups: true})
	if err != nil {
		return nil, nil, err
	}
	raftDirs, err := m.opts.raftDirs()
	if err != nil {
		return nil, nil, err
	}
	for _, s := range found {
		if s.Cluster.Leader != "" {
			continue
		}
		last, err := snapshotLast(raftDirs, s.RaftGroup)
		if err != nil {
			return nil, nil, err
		}
		if last > s.State.LastSeq {
			stalled = append(stalled, Stalled{Account: s.account, Stream: s.Name, Last: s.State.LastSeq, Snapshot: last})
		} else {
			whole = append(whole, Whole{Account: s.account, Stream: s.Name, First: s.State.FirstSeq, Last: s.State.LastSeq})
		}
	}
	return stalled, whole, nil
}

// raftDirs lists the directories that hold Raft logs. It visits every account, so call it once for many groups.
func (o Options) raftDirs() ([]string, error) {
	dirs, err := filepath.Glob(filepath.Join(o.storeDir(), "jetstream", "*", "_js_"))
	if err != nil {
		return nil, fmt.Errorf("look for Raft logs: %w", err)
	}
	return dirs, nil
}

// snapshotLast returns the last sequence in the newest snapshot of a stream's Raft log, or 0 if there is none.
func snapshotLast(raftDirs []string, group string) (uint64, error) {
	var all []string
	for _, dir := range raftDirs {
		found, err := filepath.Glob(filepath.Join(dir, group, "snapshots", "snap.*"))
		if err != nil {
			return 0, fmt.Errorf("look for snapshots: %w", err)
		}
		all = append(all, found...)
	}
	var last uint64
	for _, path := range all {
		text, err := os.ReadFile(path)
		if errors.Is(err, fs.ErrNotExist) {
			continue // a newer snapshot has replaced this one
		}
		if err != nil {
			return 0, fmt.Errorf("read a snapshot: %w", err)
		}
		if !validSnapshot(group, text) {
			continue
		}
		const head = 8 + 8 + 4 // term, index, length of the list of peers
		peers, end := uint64(binary.LittleEndian.Uint32(text[16:])), uint64(len(text)-8)
		if head+peers > end {
			continue
		}
		state, err := server.DecodeStreamState(text[head+peers : end])
		if err != nil {
			return 0, fmt.Errorf("read the snapshot of %s: %w", group, err)
		}
		last = max(last, state.LastSeq)
	}
	return last, nil
}

// After sets First to the replica's first message after the sequence, or to Last+1. If the stream is unreadable, w is unchanged.
func (m *Server) After(w Whole, sequence uint64) Whole {
	s, err := natspriv.OpenStream(m.server, w.Account, w.Stream)
	if err != nil {
		return w
	}
	switch next, err := s.Next(sequence); {
	case err == nil:
		w.First, w.Last = next, max(w.Last, next)
	case errors.Is(err, server.ErrStoreEOF):
		w.First = w.Last + 1
	}
	return w
}

// PeersOf returns the PeerID of every server that may hold messages of a stream, including this one: the peers of its Raft group, and the
// servers assigned to it. These differ while a replica moves.
func (m *Server) PeersOf(account, stream string) ([]string, error) {
	all, err := m.replicas(server.JSzOptions{Account: account})
	if err != nil {
		return nil, err
	}
	s, err := natspriv.OpenStream(m.server, account, stream)
	if err != nil {
		return nil, err
	}
	node := s.Node()
	if node == nil {
		return nil, fmt.Errorf("stream %s has no Raft node on member %s", stream, m.opts.Name)
	}
	peers := append(node.PeerNames(), node.ID())
	for _, r := range all {
		if r.Name != stream {
			continue
		}
		for _, p := range r.Cluster.Replicas {
			peers = append(peers, p.Peer)
		}
	}
	slices.Sort(peers)
	return slices.Compact(peers), nil
}

// ErrNotStalled means that a replica has gained a leader or more messages since it was reported as stalled.
var ErrNotStalled = errors.New("the replica is no longer stalled")

// Forward unblocks stalled replicas by marking their missing messages as deleted. Call it only if no other replica holds any.
func (s *Supervisor) Forward(ctx context.Context, all []Stalled) error {
	m := s.Server()
	if m == nil {
		return wrapf(ErrStopped, "member %s is down", s.opts.Name)
	}
	var errs []error
	for _, one := range all {
		if err := m.skipGap(one); err != nil {
			errs = append(errs, fmt.Errorf("stream %s: %w", one.Stream, err))
			continue
		}
		s.log.LogAttrs(ctx, slog.LevelError, "skipped a gap that no replica could fill; the stalled stream resumes", slog.String("account", one.Account),
			slog.String("stream", one.Stream), slog.Uint64("from", one.Last), slog.Uint64("to", one.Snapshot))
	}
	return errors.Join(errs...)
}

// skipGap marks a replica's missing sequences as deleted, as nats-server does when a leader reports a deleted range.
// Within 5 s the server rechecks the snapshot, finds nothing missing, and syncs the store.
// Source: nats-server v2.15.4, server/jetstream_cluster.go, processCatchupMsg and processSnapshot.
func (m *Server) skipGap(one Stalled) error {
	s, err := natspriv.OpenStream(m.server, one.Account, one.Stream)
	if err != nil {
		return err
	}
	skipped, err := s.Skip(one.Last, one.Snapshot)
	if err == nil && !skipped {
		return ErrNotStalled
	}
	return err
}
