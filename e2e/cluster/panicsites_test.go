package cluster_test

import (
	"fmt"
	"testing"

	"dms/e2e/overlay"
)

// A panicSite is a place where a test build panics, while a file with the site's name and the project's ID exists.
type panicSite struct {
	name, file string
	before     string // the source text that follows the panic
	project    string // an expression for the project that the work is for
	damage     string // a half-applied change, which would lose messages if it were journaled
}

// skipAll settles all messages of the line v, and asks for a write.
const skipAll = "v.Purged(1 << 30); v.g.h.recordChange(v); v.g.h.wakeWriter()"

// coordinatorSites panic again on each node that takes over.
var coordinatorSites = []panicSite{
	{"delivery", "mapping/coordinator/serving.go", "		out := g.grantBatch(v, p, deadline)\n", "g.ref.Project", skipAll},
	{"acknowledgement", "mapping/coordinator/settle.go", "	g := h.group(w.Group)\n", "h.s.Store.ID", "v := h.group(w.Group).buffer(domain.Live); " + skipAll},
	{"read", "mapping/coordinator/read.go", "	v.cache(got)\n	if v.refillFrom != 0 {", "g.ref.Project", skipAll},
	{"timer", "mapping/coordinator/writer.go", "			h.lazyTimer = nil\n", "h.s.Store.ID", "for _, v := range h.liveBuffers { " + skipAll + " }"},
	{"writer", "mapping/coordinator/writer.go", "			err = h.journal.Write(more, lines, pageHeader)\n", "h.s.Store.ID", ""},
	{"takeover", "mapping/coordinator/coordinator.go", "		pages, err = h.journal.TakeOver(", "h.s.Store.ID", ""},
	{"consumer-callback", "mapping/coordinator/feed.go", "	evaluated, verdicts, err := f.v.filterRead(got.Messages)\n", "f.v.g.ref.Project", ""},
	{"push", "mapping/coordinator/pushrequest.go", "	result := h.s.n.Targets.Pushing.Pusher.Push(", "h.s.Store.ID", ""},
	{"forwarding", "mapping/coordinator/forwarder.go", "	if err := f.target.Deliver(", "f.g.ref.Project", ""},
	{"delay", "mapping/delay/mover.go", "		next, err := t.move(ctx)\n", "m.config.Queue.Ref.Project", ""},
	{"dead-letter", "mapping/coordinator/deadletters.go", "	got, err := g.readExhausted(ctx, v, seq)\n", "g.ref.Project", ""},
	{"summary", "mapping/coordinator/contents.go", "	if !h.space.countsExpired && h.needsExpiryCount(", "h.s.Store.ID", ""},
}

var backgroundSites = []panicSite{
	{"sampling", "mapping/stats.go", "	f.ageReads = maxAgeReads\n", "f.s.store.ID", ""},
	{"history", "monitor/leader/watcher.go", "	f := t.Advance(", "p.ID", ""},
	{"alarm", "monitor/leader/watcher.go", "		next, changes := a.state.Evaluate(", "a.project", ""},
	{"webhook", "monitor/leader/notify.go", "	return r.w.o.Sender.Send(", "project", ""},
	{"job", "mapping/redrive.go", "			moved, err = r.step(ctx)\n", "r.s.store.ID", ""},
	{"delivery-scan", "mapping/targets.go", "	caughtUp = true\n", "ref.Project", ""},
	{"orphan-scan", "mapping/coordinator/orphans.go", "	ids, end, err := journal.Queues(", "s.Store.ID", ""},
	{"memory-scan", "mapping/coordinator/memory.go", "	s.Store.TrimCaches()\n", "s.Store.ID", ""},
	{"hibernation", "mapping/hibernate.go", "	info, hibernated, err := s.store.FindStream(ctx, ref.Queue, nil)\n", "ref.Project", ""},
	{"notification", "mapping/session.go", "	switch {\n	case strings.HasPrefix(m.Subject, schema.WakeQueue):", "s.store.ID", ""},
	{"response", "deploy/stats/queues.go", "		account, err := c.Accounts.ID(", "project", ""},
}

// endFirst causes a takeover.
var endFirst = panicSite{"end-first", "mapping/coordinator/poll.go", "	g := h.group(request.Group)\n", "h.s.Store.ID", ""}

func panicFlags(t *testing.T) []string {
	t.Helper()
	var changes []overlay.Change
	for _, sites := range [][]panicSite{coordinatorSites, backgroundSites, {endFirst}} {
		for _, s := range sites {
			line := fmt.Sprintf("if planted.Exists(%q + string(%s)) { %s; panic(%q) }", s.name, s.project, s.damage, "planted in "+s.name+".")
			changes = append(changes, overlay.Before(s.file, s.before, line))
		}
	}
	flags, err := overlay.Flags(t.Context(), t.TempDir(), changes)
	if err != nil {
		t.Fatal(err)
	}
	return flags
}

func TestChangedBuildsDifferFromTheProduct(t *testing.T) {
	if len(panicFlags(t)) == 0 {
		t.Error("no panic is planted")
	}
}
