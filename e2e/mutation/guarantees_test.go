package mutation

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"dms/e2e/overlay"
)

func TestChangedBuildsDifferFromTheProduct(t *testing.T) {
	if len(overlayFlags(t)) == 0 {
		t.Error("no fault is planted")
	}
	ofLeaseTests := append(overlay.RiskyHandovers(), overlay.AbruptHandovers()...) // e2e/upgrade has no default tier
	if _, err := overlay.Flags(t.Context(), t.TempDir(), ofLeaseTests); err != nil {
		t.Error(err)
	}
}

func TestEveryGuaranteeHasAFault(t *testing.T) {
	catching, names := slices.Clone(controls), make(map[string]bool)
	for _, f := range faults() {
		if names[f.name] || f.want == "" {
			t.Errorf("fault %q needs a unique name and an expected failure message", f.name)
		}
		catching, names[f.name] = append(catching, f.function()), true
	}
	dirs, listed := testDirs(t), make(map[string]bool)
	for guarantee, tests := range guarantees(t) {
		for _, test := range tests {
			if listed[test] = true; len(dirs[test]) != 1 {
				t.Errorf("%s is defined in %q, want one package", test, dirs[test])
			}
		}
		if !slices.ContainsFunc(tests, func(test string) bool { return slices.Contains(catching, test) }) {
			t.Errorf("guarantee %q has no fault; add one that a test of its row catches", guarantee)
		}
	}
	for _, test := range catching {
		if !listed[test] {
			t.Errorf("%s has a fault, but GUARANTEES.md does not list it", test)
		}
	}
}

// guarantees returns the tests of each row of GUARANTEES.md.
func guarantees(t *testing.T) map[string][]string {
	t.Helper()
	page, err := os.ReadFile("../GUARANTEES.md")
	if err != nil {
		t.Fatal(err)
	}
	rows, name := make(map[string][]string), regexp.MustCompile(`Test\w+`)
	for _, row := range regexp.MustCompile(`(?m)^\| (.+) \|(.*)\|$`).FindAllStringSubmatch(string(page), -1) {
		if row[1] != "Guarantee" {
			rows[row[1]] = name.FindAllString(row[2], -1)
		}
	}
	return rows
}

// testDirs returns the directories that define each test of the repository.
func testDirs(t *testing.T) map[string][]string {
	t.Helper()
	const root = "../.."
	dirs := make(map[string][]string)
	err := filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && path != root && (d.Name() == "node_modules" || strings.HasPrefix(d.Name(), ".")):
			return fs.SkipDir
		case !strings.HasSuffix(path, "_test.go"):
			return nil
		}
		source, err := os.ReadFile(path)
		for _, rest := range strings.Split(string(source), "\nfunc Test")[1:] {
			name, _, _ := strings.Cut("Test"+rest, "(")
			dirs[name] = append(dirs[name], filepath.Dir(path))
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return dirs
}
