package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"
)

// backlogState is saved in the data directory, so that an interrupted run can resume.
type backlogState struct {
	Plan       string
	Queues     []*backlogQueue // the last one stays short
	BlockBytes int64           // size of all message files before a disk was deleted or the queues were purged
	Results    []phaseResult

	path string
	mu   sync.Mutex // guards the counts of the queues while senders run
}

type backlogQueue struct {
	Number      int
	Path, Group string
	Stored      int // messages that it must hold
	Unconfirmed int // messages that it may hold in addition
}

// stream returns the name of the queue's stream.
func (q *backlogQueue) stream() string { return "q_" + strings.ReplaceAll(path.Base(q.Path), "-", "") }

type phaseResult struct {
	Name, Text string
	Peaks      []int64 // RSS of each node, in MiB
	Budget     int64   // in MiB; 0 is none
}

func loadState(o options) (*backlogState, error) {
	plan := fmt.Sprintf("MESSAGES=%d BODY=%d QUEUES=%d NODES=%d", o.backlog, o.body, o.queues, o.nodes)
	s := &backlogState{Plan: plan, path: filepath.Join(o.folder, "backlog.json")}
	text, err := os.ReadFile(s.path)
	if errors.Is(err, fs.ErrNotExist) {
		return s, os.MkdirAll(o.folder, 0o700)
	}
	if err == nil {
		err = json.Unmarshal(text, s)
	}
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", s.path, err)
	}
	if s.Plan != plan {
		return nil, fmt.Errorf("%s holds a run with %s; resume with these values or use another directory", o.folder, s.Plan)
	}
	return s, nil
}

func (s *backlogState) save() error {
	text, err := json.Marshal(s)
	if err != nil {
		return err
	}
	if err := os.WriteFile(s.path+".new", text, 0o600); err != nil {
		return err
	}
	return os.Rename(s.path+".new", s.path)
}

func (s *backlogState) short() *backlogQueue { return s.Queues[len(s.Queues)-1] }

func (p phaseResult) print() { row(p.Name, "%s; peak RSS %v MiB", p.Text, p.Peaks) }

// report prints all results, and fails if a node exceeded its memory budget.
func (s *backlogState) report() (err error) {
	fmt.Println("\nResults for", s.Plan)
	for _, p := range s.Results {
		p.print()
		if peak := slices.Max(p.Peaks); p.Budget > 0 && peak > p.Budget {
			err = errors.Join(err, fmt.Errorf("%s: a node used %d MiB, more than its budget of %d MiB", p.Name, peak, p.Budget))
		}
	}
	return err
}
