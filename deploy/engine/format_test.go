package engine

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"dms/tenancy/base/stored/storedtest"
)

func TestDataDirectoryRecordsFormatAndServerVersion(t *testing.T) {
	storedtest.Keeps(t, new(identity))
	want := identity{Cluster: "c", Name: "n"}
	for _, c := range []struct{ before, after string }{
		{`{"cluster":"c","name":"n"}`, `{"cluster":"c","name":"n","format":1,"engine":"` + Version + `"}`},
		{`{"cluster":"c","name":"n","format":1,"engine":"2.1.0","later":[2]}`, `{"cluster":"c","name":"n","format":1,"engine":"` + Version + `","later":[2]}`},
		{`{"cluster":"c","name":"n","format":1,"engine":"2.999.0"}`, `{"cluster":"c","name":"n","format":1,"engine":"2.999.0"}`},
	} {
		dir := t.TempDir()
		path := filepath.Join(dir, identityFile)
		if err := os.WriteFile(path, []byte(c.before), 0o600); err != nil {
			t.Fatal(err)
		}
		have, err := want.claim(dir)
		if err != nil {
			t.Fatal(err)
		}
		have.recordVersion(dir, discard())
		if text, err := os.ReadFile(path); err != nil || strings.TrimSpace(string(text)) != c.after {
			t.Errorf("%s becomes %s, %v; want %s", c.before, text, err, c.after)
		}
	}
}

func TestCorruptFilesAreQuarantinedUnlessFromANewerServer(t *testing.T) {
	for engine, known := range map[string]bool{"": true, Version: true, "2.999.0": false} {
		o := Options{Dir: t.TempDir(), Log: discard()}
		names := []string{"jetstream/A/_js_/L/snapshots/snap.1.2", "jetstream/A/streams/S/obs/C/o.dat"}
		for _, name := range names {
			path := filepath.Join(o.storeDir(), name)
			if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(path, []byte("of whatever version"), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		prepared := false
		o.Prepare = func(string, bool) error { prepared = true; return nil }
		err := o.repair(engine)
		if errors.Is(err, ErrNewerData) == known || known && err != nil || prepared != known {
			t.Errorf("files that the engine %q left: %v, prepared: %t", engine, err, prepared)
		}
		dir := o.quarantineDir()
		if !known {
			dir = o.storeDir()
		}
		for _, name := range names {
			if text, err := os.ReadFile(filepath.Join(dir, name)); err != nil || string(text) != "of whatever version" {
				t.Errorf("files that the engine %q left: %q, %v", engine, text, err)
			}
		}
		if err := o.repair(""); err != nil { // succeeds whether or not the files were already quarantined
			t.Error(err)
		}
	}
}

func TestQuarantineEvictsOldestFilesFirst(t *testing.T) {
	dir := t.TempDir()
	for i, name := range []string{"b", "a", "c"} {
		path := filepath.Join(dir, name, "file")
		if err := errors.Join(os.Mkdir(filepath.Dir(path), 0o700), os.WriteFile(path, make([]byte, 10), 0o600),
			os.Chtimes(path, time.Time{}, time.Unix(int64(1000+i), 0))); err != nil {
			t.Fatal(err)
		}
	}
	if err := trim(dir, 25); err != nil {
		t.Fatal(err)
	}
	left, err := filepath.Glob(filepath.Join(dir, "*", "file"))
	if want := []string{filepath.Join(dir, "a", "file"), filepath.Join(dir, "c", "file")}; err != nil || strings.Join(left, " ") != strings.Join(want, " ") {
		t.Errorf("left are %v, %v; want %v", left, err, want)
	}
}
