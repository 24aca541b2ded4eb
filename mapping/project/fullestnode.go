package project

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"dms/mapping/layout"
)

// fullestWithin bounds how long a send waits for nodes to tell what they store.
const fullestWithin = 300 * time.Millisecond

// fullest is how many bytes of a project the nodes store, by the replicas that have most of them. Nodes are asked when the usage
// that JetStream tells may be too low.
type fullest struct {
	s *Project

	mu     sync.Mutex // held while nodes are asked, so that many sends ask once
	stored int64
	told   bool      // enough have answered before, so they know the question
	until  time.Time // when they are asked again
}

// mayMissReplica reports whether the nodes may store more than a third of the usage that JetStream tells, by so much
// that it matters. JetStream leaves out a node that is down, and takes the figure of one that has just come back
// and stores little yet. Then this node's own figure is not a third either, if each node has a replica of everything.
func mayMissReplica(all, own, limit int64, nodes int) bool {
	differs := all/layout.Replicas - own
	return all/(layout.Replicas-1) > limit/2 && (nodes > layout.Replicas || max(differs, -differs) > limit/16)
}

// ask returns what the nodes tell. Nodes of an earlier version do not know the question, and sends must
// not wait for them each time.
func (f *fullest) ask() int64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	if time.Now().Before(f.until) {
		return f.stored
	}
	ctx, cancel := context.WithTimeout(f.s.Base, fullestWithin)
	defer cancel()
	stored, err := f.s.Host.Fullest(ctx, f.s.ID)
	f.told = f.told || err == nil
	again := usageAge
	if err != nil {
		if !f.told {
			again = usageTrusted
		}
		f.s.Log.LogAttrs(ctx, slog.LevelDebug, "too few nodes reported their storage usage", slog.Any("err", err))
	}
	f.stored, f.until = stored, time.Now().Add(again)
	return stored
}
