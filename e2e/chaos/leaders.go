package chaos

import (
	"bytes"
	"fmt"
	"io"
	"regexp"
	"sync"
)

// leaders knows who leads what, from what the nodes log when they begin to lead, and what
// they say of damage. It is late by as much as the log is.
type leaders struct {
	mu     sync.Mutex
	of     map[string]int  // node by stream without its number, or metaGroup
	woken  map[string]bool // streams of queues that have slept
	health map[int]health  // by node
	// shortLived has the streams whose damage is not counted: a node does not report that a corrupt replica was deleted.
	shortLived sync.Map
	// bad are lines of a program that broke down.
	bad []string
}

// metaGroup is the log that decides where streams are.
const metaGroup = "meta"

// health is what a node has said of its replicas.
type health struct {
	readings    int // of its messages after a start, to the end
	found, made int // replicas that are damaged, and those that were rebuilt
	again       int // times that it has put another process in its own place
}

func newLeaders() *leaders {
	return &leaders{of: make(map[string]int), woken: make(map[string]bool), health: make(map[int]health)}
}

var (
	newStreamLeader = regexp.MustCompile(`new stream leader for '\S+ > (q_[^\s'_]+|[^\s']+?)(_\d{1,10})?'`)
	queueStream     = regexp.MustCompile(`q_[0-9a-f]{32}`)
	// firstStream ends the name of the stream that a queue gets when it is first used.
	firstStream   = "_1"
	newMetaLeader = []byte("Self is new JetStream cluster metadata leader")

	wasRead    = []byte(`"startup scrub complete"`)
	isDamaged  = []byte(`"replica is corrupt; preventing it from leading and rebuilding it"`)
	wasRebuilt = []byte(`"replica rebuilt from its peers"`)
	isReplaced = []byte(`"re-executing the process"`)
)

// breakdown matches the Go runtime's report of a crash, and a node's report of a recovered panic.
var breakdown = regexp.MustCompile(`^(panic: |fatal error: |WARNING: DATA RACE|SIG[A-Z]+: )|recovered from a panic`)

// alarms returns what nodes said when they broke down, once.
func (l *leaders) alarms() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	bad := l.bad
	l.bad = nil
	return bad
}

func (l *leaders) read(node int, line []byte) {
	if breakdown.Match(line) {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.bad = append(l.bad, fmt.Sprintf("n%d: %s", node+1, line))
		return
	}
	who, woken := "", false
	switch {
	case bytes.Contains(line, wasRead):
		l.note(node, health{readings: 1})
	case l.isShortLived(line) && (bytes.Contains(line, isDamaged) || bytes.Contains(line, wasRebuilt)):
	case bytes.Contains(line, isDamaged):
		l.note(node, health{found: 1})
	case bytes.Contains(line, wasRebuilt):
		l.note(node, health{made: 1})
	case bytes.Contains(line, isReplaced):
		l.restarted(node)
	case bytes.Contains(line, newMetaLeader):
		who = metaGroup
	case bytes.Contains(line, []byte(" leader for ")):
		if m := newStreamLeader.FindSubmatch(line); m != nil {
			who, woken = string(m[1]), len(m[2]) > 0 && string(m[2]) != firstStream
		}
	}
	if who == "" {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.of[who] = node
	if woken {
		l.woken[who] = true
	}
}

// ignoreDamage excludes a queue's stream from the counts of corrupt and rebuilt replicas.
func (l *leaders) ignoreDamage(stream string) { l.shortLived.Store(stream, true) }

func (l *leaders) isShortLived(line []byte) bool {
	_, found := l.shortLived.Load(string(queueStream.Find(line)))
	return found
}

// woke reports whether a queue's stream is one that it got after it had slept.
func (l *leaders) woke(stream string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.woken[stream]
}

func (l *leaders) note(node int, more health) {
	l.mu.Lock()
	defer l.mu.Unlock()
	h := l.health[node]
	l.health[node] = health{h.readings + more.readings, h.found + more.found, h.made + more.made, h.again + more.again}
}

// restarted notes that a node has put another process in its own place. That one reads all replicas anew, so what was to be
// rebuilt counts no more.
func (l *leaders) restarted(node int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	h := l.health[node]
	h.again++
	h.made = h.found
	l.health[node] = h
}

// said tells what a node has said of its replicas so far.
func (l *leaders) said(node int) health {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.health[node]
}

// leads tells who leads, if it is known.
func (l *leaders) leads(what string) (node int, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	node, ok = l.of[what]
	return node, ok
}

// follow returns a writer for the log of a node, which also goes to another writer.
func (l *leaders) follow(node int, to io.Writer) io.Writer {
	return &follower{leaders: l, node: node, to: to}
}

type follower struct {
	leaders *leaders
	node    int
	to      io.Writer

	mu   sync.Mutex // one run of a node may still write when the next one begins
	rest []byte
}

func (f *follower) Write(p []byte) (int, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.rest = append(f.rest, p...)
	for {
		line, rest, whole := bytes.Cut(f.rest, []byte("\n"))
		if !whole {
			break
		}
		f.leaders.read(f.node, line)
		f.rest = rest
	}
	f.rest = bytes.Clone(f.rest)
	return f.to.Write(p)
}
