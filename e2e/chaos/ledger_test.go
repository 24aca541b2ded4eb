package chaos

import (
	"crypto/sha256"
	"encoding/hex"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"dms/e2e/history"
	"dms/e2e/workload"
)

func TestTheLedgerListsEveryRunOfTheCurrentVersion(t *testing.T) {
	run := newTally(7, time.Minute, "-chaos.rate=300")
	file := filepath.Join(t.TempDir(), "history")
	if err := os.WriteFile(file, []byte("a history\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	report := &history.Report{Totals: history.Totals{Stored: 1234}, Coverage: history.Coverage{Pushed: 5, Requests: 6, Pauses: 2}}
	report.Findings = []history.Finding{{Checker: history.Checker{Name: "K1"}, Violations: make([]history.Violation, 2)}}
	all, err := named("N02", "N06", "N16")
	if err != nil {
		t.Fatal(err)
	}
	p := &played{Outcome: &workload.Outcome{Report: report, Strict: report, History: file}}
	for _, f := range all {
		p.Strikes = append(p.Strikes, strike{Fault: f, Worst: 99500 * time.Millisecond, Gap: time.Second})
	}
	if err := run.add(p); err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(ledgerFile)
	if err != nil {
		t.Fatal(err)
	}
	ledger := string(text)
	enter := func(version string, want ...string) {
		t.Helper()
		if ledger, err = run.enter(ledger, build{version, "abc"}, time.Date(2026, 1, 31, 0, 0, 0, 0, time.UTC)); err != nil {
			t.Fatal(err)
		}
		for _, w := range want {
			if !strings.Contains(ledger, w) {
				t.Fatalf("the ledger lacks %q:\n%s", w, ledger)
			}
		}
	}
	_, recorded, _ := strings.Cut(ledger, "## Results for ")
	enter(strings.Fields(recorded)[0]) // the committed page accepts another run

	sum := sha256.Sum256([]byte("a history\n"))
	failed := row("2026-01-31", "abc", "**failed**: K1", "1m0s", 1234, 3, 1, 1, 1, 2, 0, 0, "99.5 / 99.5 / 99.5", 7, "-chaos.rate=300", hex.EncodeToString(sum[:]))
	enter("v1", failed, "0 passed, 1 failed", row("N02", all[0].title, 1, 99.5, 0))
	covered := row("abc", 7, 5, 0, 6, 0, 0, 0, 2, 0, 0)
	run.Violations, run.Violated = 0, nil
	enter("v1", failed, coverageHeader+covered+covered, "1 passed, 1 failed", row("N02", all[0].title, 2, 99.5, 0))
	run.Complaints, run.Errors, run.Strikes[0].Gap = []string{"a node did not stop"}, 1, time.Minute
	enter("v1", failed, "1 passed, 2 failed", "**failed**: unanswered sends, incidents")

	for name, text := range map[string]string{"has no markers": "no tables", "lost a row": strings.Replace(ledger, failed, "", 1)} {
		if _, err := run.enter(text, build{"v1", "abc"}, time.Now()); err == nil {
			t.Errorf("accepted a ledger that %s", name)
		}
	}
	enter("v2", "Results for v2", "0 passed, 1 failed", row("N02", all[0].title, 1, 99.5, 0))
}
