package push

import (
	"container/list"
	"context"
	"sync"

	"dms/tenancy/base/panics"
)

// Load is a number of requests and the bytes of their bodies.
type Load struct{ Requests, Bytes int64 }

func (l Load) plus(other Load) Load { return Load{l.Requests + other.Requests, l.Bytes + other.Bytes} }

// belowFree reports whether l is less than what used leaves of limit.
func (l Load) belowFree(used, limit Load) bool {
	return l.Requests < limit.Requests-used.Requests && l.Bytes < limit.Bytes-used.Bytes
}

// Limits bound the requests in flight. One body can exceed a limit of bytes.
type Limits struct {
	Node, Project Load
	Probes        int64 // of a project's requests
}

// NodeLimits are the limits of each node.
var NodeLimits = Limits{Node: Load{2048, 256 << 20}, Project: Load{256, 32 << 20}, Probes: 32}

// Slots shares a node's requests between projects, and a project's between groups. A holder may start a request only while it holds
// less than is free, so stalled endpoints converge on equal shares and leave one for a newcomer. It is safe for concurrent use.
type Slots struct {
	limits Limits

	mu      sync.Mutex // guards the fields below, and the counts of all shares
	held    Load
	waiting list.List // of *Share of projects with waiting groups, longest first
}

func NewSlots(l Limits) *Slots { return &Slots{limits: l} }

// Share is what a project or a group holds. The zero value holds nothing.
type Share struct {
	held Load

	// Only for a project:
	probes                 int64
	waiting, waitingProbes list.List     // of *Slot, longest first
	turn                   *list.Element // in Slots.waiting
}

func (project *Share) queue(probe bool) *list.List {
	if probe {
		return &project.waitingProbes
	}
	return &project.waiting
}

// Slot is the right to one request.
type Slot struct {
	slots          *Slots
	project, group *Share
	bytes          int64
	probe          bool
	granted        chan struct{}
}

// Acquire waits for a slot for a body of about that many bytes. It returns nil if the context ends first.
func (s *Slots) Acquire(ctx context.Context, project, group *Share, bytes int64, probe bool) *Slot {
	defer panics.Fatal()
	slot := &Slot{slots: s, project: project, group: group, bytes: bytes, probe: probe, granted: make(chan struct{})}
	s.mu.Lock()
	if slot.eligible() { // no waiting slot is, so this one overtakes none
		slot.count(1)
		s.mu.Unlock()
		return slot
	}
	place := project.queue(probe).PushBack(slot)
	if project.turn == nil {
		project.turn = s.waiting.PushBack(project)
	}
	s.mu.Unlock()
	select {
	case <-slot.granted:
		return slot
	case <-ctx.Done():
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	select {
	case <-slot.granted:
		return slot
	default:
		slot.dequeue(place)
		return nil
	}
}

func (s *Slots) InFlight() int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.held.Requests
}

// Resize replaces the estimate of the body's size.
func (slot *Slot) Resize(bytes int64) {
	defer panics.Fatal()
	slot.slots.mu.Lock()
	defer slot.slots.mu.Unlock()
	shrinks := bytes < slot.bytes
	slot.count(-1)
	slot.bytes = bytes
	if slot.count(1); shrinks {
		slot.slots.grant()
	}
}

// Release must be called once.
func (slot *Slot) Release() {
	defer panics.Fatal()
	slot.slots.mu.Lock()
	defer slot.slots.mu.Unlock()
	slot.count(-1)
	slot.slots.grant()
}

func (slot *Slot) count(n int64) {
	change := Load{n, n * slot.bytes}
	for _, held := range []*Load{&slot.slots.held, &slot.project.held, &slot.group.held} {
		*held = held.plus(change)
	}
	if slot.probe {
		slot.project.probes += n
	}
}

func (slot *Slot) eligible() bool {
	s, p := slot.slots, slot.project
	return s.hasRoomFor(p) && slot.group.held.belowFree(p.held, s.limits.Project) && (!slot.probe || p.probes < s.limits.Probes)
}

func (s *Slots) hasRoomFor(project *Share) bool {
	return project.held.belowFree(s.held, s.limits.Node) && Load{}.belowFree(project.held, s.limits.Project)
}

// grant serves the waiting slots until none is eligible. It goes round-robin across projects.
func (s *Slots) grant() {
	for skipped := 0; skipped < s.waiting.Len(); {
		project := s.waiting.Front().Value.(*Share)
		s.waiting.MoveToBack(project.turn)
		skipped++
		if s.hasRoomFor(project) && (project.probes < s.limits.Probes && grantFirst(&project.waitingProbes) || grantFirst(&project.waiting)) {
			skipped = 0
		}
		if !(Load{}).belowFree(s.held, s.limits.Node) {
			return
		}
	}
}

func grantFirst(waiting *list.List) bool {
	for place := waiting.Front(); place != nil; place = place.Next() {
		if slot := place.Value.(*Slot); slot.eligible() {
			slot.dequeue(place)
			slot.count(1)
			close(slot.granted)
			return true
		}
	}
	return false
}

func (slot *Slot) dequeue(place *list.Element) {
	project := slot.project
	if project.queue(slot.probe).Remove(place); project.waiting.Len()+project.waitingProbes.Len() == 0 {
		slot.slots.waiting.Remove(project.turn)
		project.turn = nil
	}
}
