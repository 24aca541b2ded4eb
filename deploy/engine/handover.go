package engine

import (
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"time"

	"github.com/nats-io/nats-server/v2/server"
)

const (
	// handOverWithin is how long a member that stops waits for other leaders. The server itself
	// waits for one second, whether there are new leaders or not. A group without a leader then
	// needs an election, which takes 4 to 9 s.
	handOverWithin = busyAfter + 4*time.Second
	// The pause between two looks is four times as long as a look takes, within these limits.
	leastPause = 5 * time.Millisecond
	mostPause  = 50 * time.Millisecond
	// busyAfter is when groups that are always busy are handed over, too. Before that, a group must
	// be quiet: nothing was written to its log for the quietShare of the time that is left until
	// then, at first 100 ms. The member serves while it waits, so waiting delays nobody.
	busyAfter  = 5 * time.Second
	quietShare = 50

	// Only some groups are handed over at a time, because all that are under way slow each other
	// down. If there are many, they go in at most mostTurns turns.
	fewAtOnce = 4
	mostTurns = 20
)

// HandOver gives up the lead of all streams and consumers, and waits some seconds until other
// members have it. The member may lead again later.
func (m *Member) HandOver(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, handOverWithin)
	defer cancel()
	all, err := m.replicated()
	if err != nil {
		return err
	}
	h := handover{member: m, all: all, given: make(map[string]bool), ends: make(map[string]logEnd), busyFrom: time.Now().Add(busyAfter)}
	for {
		begin := time.Now()
		left, err := h.look()
		if err != nil || left == 0 || m.server.NumRoutes() == 0 { // no member is there to take the lead
			return err
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("transfer leadership: %w: streams and consumers without a new leader: %d", context.Cause(ctx), left)
		case <-time.After(min(max(4*time.Since(begin), leastPause), mostPause)):
		}
	}
}

// raftGroup is the Raft group of a stream or consumer that other members could lead.
type raftGroup struct {
	account  string
	name     string
	stepDown func() error
}

// handover hands the member's streams and consumers to other leaders.
type handover struct {
	member   *Member
	all      map[string][]raftGroup // by account
	given    map[string]bool        // by group
	ends     map[string]logEnd      // by group
	busyFrom time.Time
}

// logEnd is the end of a Raft log when it was looked at, and since when it has been there.
type logEnd struct {
	index uint64
	since time.Time
}

// look hands over some of the groups. It returns how many the member still leads, or has given up
// and nobody leads yet.
func (h *handover) look() (left int, err error) {
	var ready []raftGroup
	own, under := 0, 0 // led by the member, and by nobody
	for account, of := range h.all {
		states, err := h.member.Raftz(account)
		if err != nil {
			return 0, err
		}
		for _, g := range of {
			switch state, known := states[account][g.name]; {
			case !known: // deleted meanwhile
			case state.State == server.Leader.String():
				own++
				if h.isTime(g.name, state, time.Now()) {
					ready = append(ready, g)
				}
			case state.Leader == "" && h.given[g.name]:
				under++
			}
		}
	}
	turn := max(fewAtOnce, (own+len(h.given))/mostTurns) - under
	// In a fixed order, groups with slow followers could keep back the rest.
	rand.Shuffle(len(ready), func(i, j int) { ready[i], ready[j] = ready[j], ready[i] })
	for _, g := range ready[:min(max(turn, 0), len(ready))] {
		h.give(g)
	}
	return own + under, nil
}

func (h *handover) give(g raftGroup) {
	h.given[g.name] = true
	if err := g.stepDown(); err != nil { // it has just lost the lead, or is being deleted
		h.member.log.LogAttrs(context.Background(), slog.LevelDebug, "failed to step down", slog.String("group", g.name), slog.Any("err", err))
	}
}

// isTime notes the end of a group's log. It reports whether the group should be handed over: either
// nothing was written for a while and all members have the whole log, or time is short. The new
// leader asks for votes after 10 ms, and then each 100 ms until it has applied the log.
// Source: nats-server v2.15.3, server/raft.go, xferCampaign and switchToCandidate.
func (h *handover) isTime(group string, state server.RaftzGroup, now time.Time) bool {
	left := h.busyFrom.Sub(now)
	if left <= 0 {
		return true
	}
	before, looked := h.ends[group]
	if !looked || before.index != state.PIndex {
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

// replicated lists by account the groups that others could lead.
func (m *Member) replicated() (map[string][]raftGroup, error) {
	found, err := m.replicas(server.JSzOptions{Accounts: true, Consumer: true, RaftGroups: true})
	all := make(map[string][]raftGroup)
	for _, s := range found {
		all[s.account] = append(all[s.account], raftGroup{s.account, s.RaftGroup, func() error { return m.StepDown(s.account, s.Name) }})
		for _, c := range s.ConsumerRaftGroups {
			all[s.account] = append(all[s.account], raftGroup{s.account, c.RaftGroup, func() error { return m.StepDownConsumer(s.account, s.Name, c.Name) }})
		}
	}
	return all, err
}
