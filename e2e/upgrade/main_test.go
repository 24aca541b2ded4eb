//go:build durability

package upgrade

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"dms/e2e"
)

// The programs are built before the first test runs: the present one, and that of each
// release by its name.
var (
	present  string
	released = make(map[string]string)
)

var onlyFrom = flag.String("upgrade.from", "", "build only the releases with these commits, separated by commas; use it with tests that cover every release")

func TestMain(m *testing.M) {
	flag.Parse()
	code, err := withPrograms(m.Run)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	os.Exit(code)
}

func withPrograms(tests func() int) (code int, err error) {
	ctx := context.Background()
	for _, r := range releases() {
		if *onlyFrom != "" && !slices.Contains(strings.Split(*onlyFrom, ","), r.commit) {
			continue
		}
		if released[r.name], err = e2e.BuildRelease(ctx, r.commit); err != nil {
			return 1, err
		}
	}
	if len(released) == 0 {
		return 1, fmt.Errorf("-upgrade.from: no release has the commit %q", *onlyFrom)
	}
	folder, err := os.MkdirTemp("", "dms-upgrade-")
	if err != nil {
		return 1, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(folder)) }()
	if present, err = e2e.Build(ctx, folder); err != nil {
		return 1, err
	}
	return tests(), nil
}
