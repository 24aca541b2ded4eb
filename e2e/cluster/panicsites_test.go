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

// skipAll settles all messages of the group state buf, and asks for a write.
const skipAll = "buf.Purged(1 << 30); buf.group.coord.recordChange(buf); buf.group.coord.wakeWriter()"

// coordinatorSites panic again on each node that takes over.
var coordinatorSites = []panicSite{
	{"delivery", "mapping/coordinator/deliver.go", "	out := g.grantBatch(buf, p, deadline)\n", "g.ref.Project", skipAll},
	{"acknowledgement", "mapping/coordinator/settle.go", "	g := c.group(request.Group)\n", "c.store.ID", "buf := c.group(request.Group).buffer(domain.Live); " + skipAll},
	{"read", "mapping/coordinator/read.go", "	buf.cacheMessages(got)\n	if buf.cache.refillFrom != 0 {", "g.ref.Project", skipAll},
	{"timer", "mapping/coordinator/writer.go", "			c.lazyTimer = nil\n", "c.store.ID", "for _, buf := range c.liveBuffers { " + skipAll + " }"},
	{"writer", "mapping/coordinator/writer.go", "			err = c.journal.Write(more, states, pageHeader)\n", "c.store.ID", ""},
	{"takeover", "mapping/coordinator/coordinator.go", "		pages, err = c.journal.TakeOver(", "c.store.ID", ""},
	{"consumer-callback", "mapping/coordinator/feed.go", "	evaluated, verdicts, err := f.buffer.filterRead(got.Messages)\n", "f.buffer.group.ref.Project", ""},
	{"push", "mapping/coordinator/pushrequest.go", "	result := c.node.Targets.Pushing.Pusher.Push(", "c.store.ID", ""},
	{"forwarding", "mapping/coordinator/forwarder.go", "	if err := f.target.Deliver(", "f.group.ref.Project", ""},
	{"delay", "mapping/delay/mover.go", "		next, err := t.move(ctx)\n", "m.config.Queue.Ref.Project", ""},
	{"dead-letter", "mapping/coordinator/deadletterround.go", "	got, err := r.readExhausted(ctx, seq)\n", "g.ref.Project", ""},
	{"summary", "mapping/coordinator/contents.go", "	if !c.space.countsExpired && c.needsExpiryCount(", "c.store.ID", ""},
}

var backgroundSites = []panicSite{
	{"sampling", "mapping/stats.go", "	f.ageReads = maxAgeReads\n", "f.s.store.ID", ""},
	{"history", "monitor/leader/watcher.go", "	f := t.Advance(", "p.ID", ""},
	{"alarm", "monitor/leader/watcher.go", "		next, changes := a.state.Evaluate(", "a.project", ""},
	{"webhook", "monitor/leader/notify.go", "	return r.w.o.Sender.Send(", "project", ""},
	{"job", "mapping/redrive.go", "			moved, err = r.step(ctx)\n", "r.s.store.ID", ""},
	{"delivery-scan", "mapping/targets.go", "	caughtUp = true\n", "ref.Project", ""},
	{"orphan-scan", "mapping/coordinator/orphans.go", "	ids, end, err := journal.Queues(", "m.Store.ID", ""},
	{"memory-scan", "mapping/coordinator/memory.go", "	m.Store.TrimCaches()\n", "m.Store.ID", ""},
	{"hibernation", "mapping/hibernate.go", "	info, hibernated, err := s.store.Streams.FindStream(ctx, ref.Queue, nil)\n", "ref.Project", ""},
	{"notification", "mapping/session.go", "	switch {\n	case strings.HasPrefix(m.Subject, schema.WakeQueue):", "s.store.ID", ""},
	{"response", "deploy/stats/queues.go", "		account, err := c.Accounts.ID(", "project", ""},
}

// endFirst causes a takeover.
var endFirst = panicSite{"end-first", "mapping/coordinator/poll.go", "	g := c.group(request.Group)\n", "c.store.ID", ""}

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
