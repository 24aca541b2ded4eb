package cluster

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"
)

// Reasons why a member cannot be removed. Operators read the error that wraps ErrNotNow.
var (
	ErrNoMember = errors.New("no such node")
	ErrNotNow   = errors.New("the node cannot be removed now")
)

// Member is an embedded server as its own node reports it.
type Member struct {
	Name      string `json:"name"`
	Up        bool   `json:"up"`               // it can store
	Why       string `json:"reason,omitempty"` // why it cannot
	Sees      string `json:"sees"`             // the leader of the cluster that it sees, or ""
	Groups    int    `json:"raft_groups"`      // Raft groups that it has a replica of, including the cluster's meta group
	Streams   int    `json:"led_streams"`
	Consumers int    `json:"led_consumers"`
	// These are replicas, on other members, of the groups that it leads.
	Current  int    `json:"replicas_current"`
	Behind   int    `json:"replicas_behind"`
	Offline  int    `json:"replicas_offline"`
	Used     int64  `json:"stored_bytes"`
	Limit    int64  `json:"stored_bytes_limit"`
	Restarts int    `json:"restarts"`          // since its process started
	Leaving  bool   `json:"leaving,omitempty"` // its replicas move to other members
	Zone     string `json:"zone,omitempty"`
}

// Disk is the disk with the data of a node, in bytes.
type Disk struct {
	Total    int64 `json:"total_bytes"`
	Used     int64 `json:"used_bytes"` // also by other programs
	Free     int64 `json:"free_bytes"`
	KeepFree int64 `json:"keep_free_bytes"` // if less is free, no messages are stored
	Reserve  int64 `json:"reserve_bytes"`   // for essential writes on a full disk
	Full     bool  `json:"full"`
	// LimitUsed is the stored data as a percentage of disk.limit.
	LimitUsed int `json:"limit_used_percent,omitempty"`
}

// Finding is a replica that differs from the others.
type Finding struct {
	At      time.Time `json:"at"`
	Member  string    `json:"member"`
	Project string    `json:"project,omitempty"` // "" is the service's own account
	Stream  string    `json:"stream"`
	What    string    `json:"what"`  // human-readable
	State   string    `json:"state"` // found, repairing, repaired or failed
}

// Scrub counts how often a node has compared its replicas with those of the others, since its process started.
type Scrub struct {
	Comparisons int64      `json:"comparisons"` // of the numbers of messages
	Compared    *time.Time `json:"last_comparison,omitempty"`
	Readings    int64      `json:"readings"` // of all messages
	Read        *time.Time `json:"last_reading,omitempty"`
	Found       int64      `json:"found"` // replicas that differed from the others
	Repaired    int64      `json:"repaired"`
}

type Node struct {
	Name     string    `json:"name"`
	Version  string    `json:"version"`
	Uptime   int64     `json:"uptime_seconds"`
	Ready    bool      `json:"ready"`
	Why      string    `json:"reason,omitempty"` // why it is not ready
	Disk     Disk      `json:"disk"`
	Members  []Member  `json:"members"`
	Scrub    *Scrub    `json:"scrub,omitempty"` // nil for a single node
	Findings []Finding `json:"findings"`
	// KeysDiffer names the nodes whose sealing or store keys conflict with this node's.
	KeysDiffer []string `json:"keys_differ_from,omitempty"`
}

type State struct {
	Verdict string   `json:"verdict"` // human-readable: how many members store data, and how many can be lost
	Stores  bool     `json:"stores"`  // the service stores messages
	CanLose int      `json:"can_lose"`
	Size    int      `json:"size"`   // current members, including those that are down
	Up      int      `json:"up"`     // members that store data
	Leader  string   `json:"leader"` // of the cluster, or ""
	Nodes   []Node   `json:"nodes"`
	Silent  []string `json:"silent_members"`   // members that no node reports
	Advice  string   `json:"advice,omitempty"` // human-readable: how to increase the cluster's capacity
	// Backups is nil if their state is unknown.
	Backups *Backups `json:"backups,omitempty"`
}

// Backups summarizes the last backup of each project.
type Backups struct {
	Projects      int    `json:"projects"`         // that have a backup
	Without       int    `json:"projects_without"` // that have none
	OldestProject string `json:"oldest_project,omitempty"`
	OldestAge     int64  `json:"oldest_age_seconds"`
}

// Sum returns the state of a cluster with the named members. full means that messages are rejected because of the disks.
func Sum(names []string, nodes []Node, full bool) State {
	s := State{Size: len(names), Nodes: slices.Clone(nodes), Silent: []string{}}
	slices.SortFunc(s.Nodes, func(a, b Node) int { return cmp.Compare(a.Name, b.Name) })
	spoken := make(map[string]bool)
	votes := make(map[string]int)
	behind := 0
	for i := range s.Nodes {
		n := &s.Nodes[i]
		if n.Members == nil {
			n.Members = []Member{}
		}
		if n.Findings == nil {
			n.Findings = []Finding{}
		}
		for _, m := range n.Members {
			spoken[m.Name] = true
			behind += m.Behind + m.Offline
			if m.Up && m.Sees != "" {
				votes[m.Sees]++
			}
		}
	}
	for _, name := range names {
		if !spoken[name] {
			s.Silent = append(s.Silent, name)
		}
	}
	s.Size = max(s.Size, len(spoken))
	for leader, n := range votes {
		// Members that see another leader are partitioned from these.
		if n > s.Up || n == s.Up && leader < s.Leader {
			s.Up, s.Leader = n, leader
		}
	}
	quorum := s.Size/2 + 1
	if s.Up < quorum {
		s.Leader = ""
	}
	s.Stores = s.Up >= quorum && !full
	// A queue has three replicas, however many members there are, and needs two.
	if s.Up > quorum && behind == 0 {
		s.CanLose = 1
	}
	s.Verdict, s.Advice = s.verdict(quorum, behind, full), s.adviseOnZones()
	return s
}

func (s State) verdict(quorum, behind int, full bool) string {
	of := fmt.Sprintf("%d of %d, ", s.Up, s.Size)
	switch {
	case s.Up < quorum:
		return of + "writes are unavailable"
	case full:
		return of + "writes are unavailable: the disks are nearly full"
	case s.Up < s.Size-1:
		return of + "queues with two replicas on the missing nodes are unavailable"
	case s.Up == s.Size && behind > 0:
		return of + fmt.Sprintf("can lose none until %s caught up", replicas(behind))
	case s.CanLose == 0:
		return of + "can lose none"
	}
	return of + fmt.Sprintf("can lose %d", s.CanLose)
}

func replicas(n int) string {
	if n == 1 {
		return "1 replica has"
	}
	return fmt.Sprintf("%d replicas have", n)
}

const replicasOfQueue = 3

// MayRemove returns why the member cannot be removed now, or nil. Without it, enough members must store data.
func (s State) MayRemove(name string) error {
	var others []Member
	for _, m := range s.Members() {
		switch {
		case m.Name == name:
			return fmt.Errorf("%w: %s is still running: stop it first", ErrNotNow, name)
		case s.stores(m):
			others = append(others, m)
		}
	}
	return mayDoWithout(name, others)
}

// MayRetire returns why the member cannot leave now, or nil. Enough other members must be able to store its data.
func (s State) MayRetire(name string) error {
	found := false
	var others []Member
	for _, m := range s.Members() {
		switch {
		case m.Name == name:
			found = true
		case s.stores(m) && !m.Leaving:
			others = append(others, m)
		}
	}
	switch {
	case !found && slices.Contains(s.Silent, name):
		return fmt.Errorf("%w: %s is not responding: if it is permanently lost, remove it", ErrNotNow, name)
	case !found:
		return ErrNoMember
	}
	return mayDoWithout(name, others)
}

func (s State) stores(m Member) bool { return m.Up && m.Sees == s.Leader && s.Leader != "" }
