package chaos

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"

	"dms/e2e/history"
)

const ledgerFile = "../LEDGER.md"

// build says what ran.
type build struct{ version, commit string }

// builtFrom asks the service for its version and the repository for its commit. A
// commit with changes is marked, for nobody can run it again.
func builtFrom(ctx context.Context) (build, error) {
	text, err := exec.CommandContext(ctx, program(shipped), "version", "--json").Output()
	if err != nil {
		return build{}, fmt.Errorf("ask for the version: %w", err)
	}
	var b struct{ Version string }
	if err := json.Unmarshal(text, &b); err != nil {
		return build{}, fmt.Errorf("ask for the version: %w", err)
	}
	commit, err := exec.CommandContext(ctx, "git", "describe", "--always", "--dirty", "--exclude=*").Output()
	if err != nil {
		return build{}, fmt.Errorf("ask for the commit: %w", err)
	}
	return build{b.Version, strings.TrimSpace(string(commit))}, nil
}

// result is "passed", or the reasons why the run failed.
func (t *tally) result() string {
	why := slices.Clone(t.Violated)
	if t.Errors > 0 {
		why = append(why, "unanswered sends")
	}
	if t.Left+len(t.Complaints) > 0 {
		why = append(why, "incidents")
	}
	if len(why) == 0 {
		return passed
	}
	return "**failed**: " + strings.Join(why, ", ")
}

// enter adds a run to the text of the ledger, whatever its result. The first run of a new version
// replaces those of the previous one.
func (t *tally) enter(ledger string, b build, day time.Time) (string, error) {
	head, rest, found := strings.Cut(ledger, resultsBegin)
	text, tail, ended := strings.Cut(rest, resultsEnd)
	if !found || !ended {
		return "", fmt.Errorf("the ledger lacks %q or %q", resultsBegin, resultsEnd)
	}
	r, err := parseResults(text, b.version)
	if err != nil {
		return "", err
	}
	r.runs = append(r.runs, row(day.UTC().Format(time.DateOnly), b.commit, t.result(), t.For, t.Messages.Stored, len(t.Strikes),
		t.count(func(f fault) bool { return f.cuts == size }), t.count(func(f fault) bool { return f.name == "N02" || f.name == "N03" }),
		t.count(func(f fault) bool { return f.damages }), t.Violations, t.Errors, t.Left+len(t.Complaints), spread(t.waits("")), t.Seed, t.Flags, t.digest()))
	if c := t.Coverage; c != (history.Coverage{}) {
		r.coverage = append(r.coverage, row(b.commit, t.Seed, c.Pushed, c.DeadLetters, c.Requests, c.Rejected, c.Paced, c.Backoffs, c.Pauses, c.KeyedBulk, c.Bulk))
	}
	for _, s := range t.Strikes {
		f := r.faults[s.Fault.name]
		r.faults[s.Fault.name] = faultTotal{s.Fault.title, f.times + 1, max(f.longest, s.Worst.Seconds()), f.errors + s.Errors}
	}
	return head + resultsBegin + r.String() + resultsEnd + tail, nil
}

// book writes the run into the ledger's file.
func (t *tally) book(path string, b build, day time.Time) error {
	text, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	changed, err := t.enter(string(text), b, day)
	if err != nil {
		return err
	}
	return os.WriteFile(path, []byte(changed), 0o644)
}
