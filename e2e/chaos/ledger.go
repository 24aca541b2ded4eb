package chaos

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"time"
)

const (
	ledgerFile = "../LEDGER.md"

	// What stands between these lines sums up all runs. Each run is added to it.
	totalsBegin = "<!-- totals: each run is added below -->"
	totalsEnd   = "<!-- totals: each run is added above -->"
	// The row before this line is the last run's, and is replaced by that of the next one.
	runsEnd = "<!-- runs: the row above is replaced by the next run -->"
)

var lastRun = regexp.MustCompile(`(?m)^\| 2.*\n` + runsEnd)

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

// row makes a line of a table.
func row(cells ...any) string {
	var s strings.Builder
	for _, c := range cells {
		fmt.Fprintf(&s, "| %s ", strings.NewReplacer("|", "\\|", "\n", " ").Replace(fmt.Sprint(c)))
	}
	return s.String() + "|\n"
}

// runRow is the ledger's line of a run.
func (t *tally) runRow(b build, day time.Time) string {
	violations := fmt.Sprint(t.Violations)
	if t.Violations > 0 {
		violations += " (" + strings.Join(t.Violated, " ") + ")"
	} else if !t.ok() {
		violations += " (but errors or complaints)" // more than a number: a run with a violation
	}
	return row(day.UTC().Format(time.DateOnly), b.version, b.commit, t.For, t.Messages.Stored, len(t.Strikes),
		t.count(func(f fault) bool { return f.cuts == size }), t.count(func(f fault) bool { return f.name == "N02" || f.name == "N03" }),
		t.count(func(f fault) bool { return f.damages }), violations, t.Errors, t.Left+len(t.Complaints), spread(t.waits("")), t.Seed, t.Flags, t.digest())
}

// faultRows are lines of the faults of a run, as addUp reads them.
func (t *tally) faultRows(b build) string {
	var rows strings.Builder
	for _, f := range t.kinds() {
		errors := 0
		for _, s := range t.Strikes {
			if s.Fault.name == f.name {
				errors += s.Errors
			}
		}
		w := t.waits(f.name)
		rows.WriteString(row(b.commit, t.Seed, f.name, f.title, len(w), spread(w), errors, spread(t.gaps(f.name))))
	}
	return rows.String()
}

// enter adds a run to the text of the ledger. What is summed up there counts as two runs
// before it, so that no other row has to be kept.
func (t *tally) enter(ledger string, b build, day time.Time) (string, error) {
	head, rest, found := strings.Cut(ledger, totalsBegin)
	totals, tail, ended := strings.Cut(rest, totalsEnd)
	if !found || !ended || !lastRun.MatchString(tail) {
		return "", fmt.Errorf("the ledger has not all of %q, %q and a run before %q", totalsBegin, totalsEnd, runsEnd)
	}
	runs, faults, err := summedUp(totals)
	if err != nil {
		return "", err
	}
	run := t.runRow(b, day)
	counted, err := addUp(totalsBegin + totalsEnd + runs + run + runsEnd + faults + t.faultRows(b))
	if err != nil {
		return "", err
	}
	totals, _, _ = strings.Cut(counted, totalsEnd)
	return head + totals + totalsEnd + lastRun.ReplaceAllLiteralString(tail, run+runsEnd), nil
}

// summedUp makes rows of the ledger's sums, as addUp reads them: a run without a violation,
// in which all faults struck, and one with the rest.
func summedUp(totals string) (runs, faults string, err error) {
	const faultCells = 5 + 2 // with what is before and after the row
	var all, good sums
	for cells := range rowsOf(totals, errorsOfFault-2) {
		// A fault is told by its row, since some are only known with five nodes.
		if _, err := strconv.Atoi(cells[3]); err == nil && len(cells) == faultCells {
			faults += row("good", "", cells[1], cells[2], cells[3], cells[4], cells[5], "")
		}
		into, ok := map[string]*sums{"all runs": &all, "runs without a violation": &good}[cells[1]]
		for i := 0; ok && i < min(len(into), len(cells)-3); i++ {
			if into[i], err = strconv.Atoi(cells[i+2]); err != nil {
				return "", "", fmt.Errorf("a sum of the ledger: %w", err)
			}
		}
	}
	line := func(name, violated string, s sums) string {
		const at = violationsOfRun - firstSum
		return row("2", "", name, "", s[0], s[1], s[2], s[3], s[4], fmt.Sprint(s[at], violated), s[at+1], s[at+2], "", "")
	}
	rest := all
	for i := range rest {
		rest[i] -= good[i]
	}
	return line("bad", " (some)", rest) + line("good", "", good), faults, nil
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
