package engine

import (
	"os"
	"path/filepath"
	"testing"
	"testing/fstest"
)

func TestDropSnapshotsDeletesOnlyThoseOfItsGroup(t *testing.T) {
	const dropped, kept = "jetstream/SYS/_js_/a/snapshots/snap.1.2", "jetstream/SYS/_js_/b/snapshots/snap.1.2"
	store := t.TempDir()
	if err := os.CopyFS(store, fstest.MapFS{dropped: {}, kept: {}}); err != nil {
		t.Fatal(err)
	}
	if err := DropSnapshots(store, "a"); err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]bool{dropped: false, kept: true} {
		if _, err := os.Stat(filepath.Join(store, name)); (err == nil) != want {
			t.Errorf("%s: %v, want it to exist: %t", name, err, want)
		}
	}
}
