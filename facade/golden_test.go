package facade

import (
	"flag"
	"path/filepath"
	"testing"

	"dms/tenancy/base/testkit"
)

var update = flag.Bool("update", false, "rewrite the golden files")

// golden compares got with a file in testdata.
func golden(t *testing.T, name, got string) {
	t.Helper()
	testkit.Golden(t, filepath.Join("testdata", name), got, *update)
}
