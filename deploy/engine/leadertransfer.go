package engine

import (
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"time"

	"dms/tenancy/base/tick"

	"github.com/nats-io/nats-server/v2/server"
)

const (
	// transferTimeout is how long a stopping server waits for new leaders. nats-server waits one second, whatever the result.
	transferTimeout = busyAfter + 4*time.Second
	// The pause between polls of a leadership transfer is four times the duration of a poll, within these bounds.
	minTransferPause = 5 * time.Millisecond
	maxTransferPause = 50 * time.Millisecond
	// busyAfter is how long a transfer waits for a group's writes to pause, while the server keeps serving. A pause must last for
	// 1/quietShare of the remaining wait, initially 100 ms.
	busyAfter  = 5 * time.Second
	quietShare = 50

	// Concurrent transfers slow each other down. A batch has at least minTransferBatch groups, and grows to fit maxTransferBatches.
	minTransferBatch   = 4
	maxTransferBatches = 20
)

// HandOver transfers all leaderships of streams and consumers, and waits for the new leaders. This server may be elected again.
func (m *Server) HandOver(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, transferTimeout)
	defer cancel()
	all, err := m.replicated()
	if err != nil {
		return err
	}
	h := leaderTransfer{member: m, all: all, steppedDown: make(map[string]bool), ends: make(map[string]logEnd), busyFrom: time.Now().Add(busyAfter)}
	for {
		begin := time.Now()
		left, err := h.poll()
		if err != nil || left == 0 || m.server.NumRoutes() == 0 { // without connections to peers, no peer can take over
			return err
		}
		if !tick.Sleep(ctx, min(max(4*time.Since(begin), minTransferPause), maxTransferPause)) {
			return fmt.Errorf("transfer leadership: %w: streams and consumers without a new leader: %d", context.Cause(ctx), left)
		}
	}
}

type raftGroup struct {
	name     string
	stepDown func() error
}

type leaderTransfer struct {
	member      *Server
	all         map[string][]raftGroup // the local Raft groups, by account
	steppedDown map[string]bool        // names of the Raft groups in which this server has stepped down
	ends        map[string]logEnd      // last observed log position, by group name
	busyFrom    time.Time
}

type logEnd struct {
	index uint64
	since time.Time
}

// poll steps down in the next batch of groups. It returns how many still lack a new leader.
func (h *leaderTransfer) poll() (left int, err error) {
	var ready []raftGroup
	own, inProgress := 0, 0 // groups that this server still leads, and transfers in progress
	for account, of := range h.all {
		states, err := h.member.Raftz(account)
		if err != nil {
			return 0, err
		}
		for _, g := range of {
			switch state, known := states[account][g.name]; {
			case !known: // the group has been deleted
			case state.State == server.Leader.String():
				own++
				if h.shouldTransfer(g.name, state, time.Now()) {
					ready = append(ready, g)
				}
			case state.Leader == "" && h.steppedDown[g.name]:
				inProgress++
			}
		}
	}
	turn := max(minTransferBatch, (own+len(h.steppedDown))/maxTransferBatches) - inProgress
	// Shuffle, so that groups with slow followers cannot block the others on every poll.
	rand.Shuffle(len(ready), func(i, j int) { ready[i], ready[j] = ready[j], ready[i] })
	for _, g := range ready[:min(max(turn, 0), len(ready))] {
		h.stepDown(g)
	}
	return own + inProgress, nil
}

func (h *leaderTransfer) stepDown(g raftGroup) {
	h.steppedDown[g.name] = true
	if err := g.stepDown(); err != nil { // the group has just changed its leader, or is being deleted
		h.member.log.LogAttrs(context.Background(), slog.LevelDebug, "failed to step down", slog.String("group", g.name), slog.Any("err", err))
	}
}

// shouldTransfer reports whether the group's log is idle and fully replicated, or the wait for that has expired. The successor tries to
// campaign after 10 ms, and then every 100 ms until it has applied the log.
// Source: nats-server v2.15.4, server/raft.go, xferCampaign and switchToCandidate.
func (h *leaderTransfer) shouldTransfer(group string, state server.RaftzGroup, now time.Time) bool {
	left := h.busyFrom.Sub(now)
	if left <= 0 {
		return true
	}
	before, seen := h.ends[group]
	if !seen || before.index != state.PIndex {
		h.ends[group] = logEnd{state.PIndex, now}
		return false
	}
	if now.Sub(before.since) < left/quietShare || state.Committed != state.PIndex {
		return false
	}
	for _, peer := range state.Peers {
		if peer.LastReplicatedIndex != state.PIndex {
			return false
		}
	}
	return true
}

// replicated lists the Raft groups of the server's replicated streams and consumers, by account.
func (m *Server) replicated() (map[string][]raftGroup, error) {
	found, err := m.replicas(server.JSzOptions{Accounts: true, Consumer: true, RaftGroups: true})
	all := make(map[string][]raftGroup)
	for _, s := range found {
		all[s.account] = append(all[s.account], raftGroup{s.RaftGroup, func() error { return m.StepDown(s.account, s.Name) }})
		for _, c := range s.ConsumerRaftGroups {
			all[s.account] = append(all[s.account], raftGroup{c.RaftGroup, func() error { return m.StepDownConsumer(s.account, s.Name, c.Name) }})
		}
	}
	return all, err
}
