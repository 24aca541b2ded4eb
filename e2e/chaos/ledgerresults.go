package chaos

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// The generated part of the ledger lies between these lines. It is also the only record of the runs.
const (
	resultsBegin = "<!-- begin generated results -->"
	resultsEnd   = "<!-- end generated results -->"
)

const passed = "passed"

var (
	runsHeader = header("Date", "Commit", "Result", "Duration", "Accepted", "Faults", "Power cuts", "Leader kills", "Corruptions",
		"Violations", "Unanswered sends", "Incidents", "Wait (s)", "Seed", "CHAOS", "SHA-256 of the history")
	coverageHeader = header("Commit", "Seed", "Pushed", "Dead letters", "HTTP requests", "Failed requests", "Paced deliveries", "Backoffs", "Pauses",
		"Bulk IDs with a key", "Without a key")
	faultsHeader = header("Fault", "Description", "Injected", "Longest wait (s)", "Unanswered sends")
)

// results are all runs of one version.
type results struct {
	version  string
	runs     []string              // table rows, oldest first
	coverage []string              // table rows of the runs that have any
	faults   map[string]faultTotal // by name
}

type faultTotal struct {
	title   string
	times   int
	longest float64 // seconds
	errors  int
}

func (r results) heading() string { return "\n\n## Results for " + r.version + "\n\n" }

// parseResults reads what String wrote. The results are empty if the text is about another version.
func parseResults(text, version string) (results, error) {
	r := results{version: version, faults: make(map[string]faultTotal)}
	if !strings.Contains(text, r.heading()) {
		return r, nil
	}
	r.runs, r.coverage = rowsAfter(text, runsHeader), rowsAfter(text, coverageHeader)
	for _, line := range rowsAfter(text, faultsHeader) {
		name, rest, _ := strings.Cut(strings.TrimPrefix(line, "| "), " | ")
		title, figures, _ := strings.Cut(rest, " | ")
		f := faultTotal{title: title}
		if _, err := fmt.Sscanf(figures, "%d | %f | %d |", &f.times, &f.longest, &f.errors); err != nil {
			return r, fmt.Errorf("ledger row %q: %w", line, err)
		}
		r.faults[name] = f
	}
	if r.String() != text {
		return r, errors.New("the generated part of the ledger was edited; restore it from git")
	}
	return r, nil
}

func (r results) String() string {
	if len(r.runs) == 0 {
		return r.heading() + "No run of this version has been recorded.\n\n"
	}
	runs := strings.Join(r.runs, "")
	good := strings.Count(runs, "| "+passed+" |")
	var s strings.Builder
	fmt.Fprintf(&s, "%sRuns: %d passed, %d failed.\n\n%s%s", r.heading(), good, len(r.runs)-good, runsHeader, runs)
	if len(r.coverage) > 0 {
		s.WriteString("\nHTTP targets, delivery policies and bulk sends that were checked:\n\n" + coverageHeader + strings.Join(r.coverage, ""))
	}
	s.WriteString("\nFaults injected in all these runs:\n\n" + faultsHeader)
	for _, name := range slices.Sorted(maps.Keys(r.faults)) {
		f := r.faults[name]
		s.WriteString(row(name, f.title, f.times, fmt.Sprintf("%.1f", f.longest), f.errors))
	}
	return s.String() + "\n"
}

// rowsAfter returns the rows of the table with this header.
func rowsAfter(text, header string) (rows []string) {
	_, table, _ := strings.Cut(text, header)
	for line := range strings.Lines(table) {
		if !strings.HasPrefix(line, "|") {
			break
		}
		rows = append(rows, line)
	}
	return rows
}

func header(columns ...any) string {
	return row(columns...) + strings.Repeat("|---", len(columns)) + "|\n"
}

// row formats a line of a table.
func row(cells ...any) string {
	var s strings.Builder
	for _, c := range cells {
		fmt.Fprintf(&s, "| %s ", strings.NewReplacer("|", "\\|", "\n", " ").Replace(fmt.Sprint(c)))
	}
	return s.String() + "|\n"
}
