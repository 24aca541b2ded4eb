package keyring

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"dms/tenancy/base/seal"

	"github.com/google/go-cmp/cmp"
)

// sealerOf is a node that was started with the folder as it is.
func sealerOf(t *testing.T, dir string) *seal.Sealer {
	t.Helper()
	set, err := Load(dir)
	if err != nil {
		t.Fatal(err)
	}
	all := set.Sealing("handle")
	s, err := seal.New(all)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// aged makes the file as old as one is when all nodes have been restarted with it.
func aged(t *testing.T, dir string) {
	t.Helper()
	then := time.Now().Add(-knownAfter)
	if err := os.Chtimes(filepath.Join(dir, fileSealing), then, then); err != nil {
		t.Fatal(err)
	}
}

// Three nodes restart one after the other at each step of two rotations. What any of them
// seals, at any moment, all open.
func TestNoNodeRefusesWhatAnotherSealsWhileKeysAreRotated(t *testing.T) {
	dir, _ := made(t)
	nodes := []*seal.Sealer{sealerOf(t, dir), sealerOf(t, dir), sealerOf(t, dir)}
	for step, want := range []struct {
		id, newest byte
		older      []byte
	}{
		{2, 1, nil}, {2, 2, []byte{1}}, {3, 2, []byte{1}}, {3, 3, []byte{2, 1}},
	} {
		id, err := Rotate(dir, Sealing)
		if err != nil || id != want.id {
			t.Fatalf("step %d is about key %d, %v, want %d", step, id, err, want.id)
		}
		set, err := Load(dir)
		if err != nil {
			t.Fatal(err)
		}
		if newest, older := set.SealingIDs(); newest != want.newest || !cmp.Equal(older, want.older) {
			t.Errorf("after step %d key %d seals, and %v did: want %d and %v", step, newest, older, want.newest, want.older)
		}
		for i := range nodes {
			nodes[i] = sealerOf(t, dir)
			for from, one := range nodes {
				box := one.Append(nil, []byte("x"), nil)
				for to, other := range nodes {
					if _, err := other.Open(box, nil); err != nil {
						t.Errorf("step %d, node %d has restarted: node %d refuses what node %d seals: %v", step, i, to, from, err)
					}
				}
			}
		}
		aged(t, dir)
	}
	info, err := os.Stat(filepath.Join(dir, fileSealing))
	if err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("%v, %v", info, err)
	}
}

func TestAKeyIsNotUsedBeforeNodesCanHaveIt(t *testing.T) {
	dir, _ := made(t)
	if _, err := Rotate(dir, Sealing); err != nil {
		t.Fatal(err)
	}
	before, err := os.ReadFile(filepath.Join(dir, fileSealing))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := Rotate(dir, Sealing); !errors.Is(err, ErrTooSoon) {
		t.Errorf("called twice: %v, want %v", err, ErrTooSoon)
	}
	after, err := os.ReadFile(filepath.Join(dir, fileSealing))
	if err != nil || string(after) != string(before) {
		t.Errorf("the file has changed: %v", err)
	}
}

// Files of earlier versions have the newest key first, and nothing in them waits.
func TestEarlierFilesOfSealingKeys(t *testing.T) {
	for ids, want := range map[string]struct {
		older []byte
		next  byte
	}{
		"1": {nil, 2}, "2 1": {[]byte{1}, 3}, "7 3": {[]byte{3}, 8}, "255 254": {[]byte{254}, 1}, "1 255 254": {[]byte{255, 254}, 2}, "0": {nil, 1},
	} {
		dir, _ := made(t)
		var text strings.Builder
		for i, id := range strings.Fields(ids) {
			fmt.Fprintf(&text, "%s %s\n", id, strings.Repeat(fmt.Sprintf("%02x", i+1), secretLen))
		}
		if err := os.WriteFile(filepath.Join(dir, fileSealing), []byte(text.String()), 0o600); err != nil {
			t.Fatal(err)
		}
		aged(t, dir)
		set, err := Load(dir)
		if err != nil {
			t.Fatal(err)
		}
		if newest, older := set.SealingIDs(); fmt.Sprint(newest) != strings.Fields(ids)[0] || !cmp.Equal(older, want.older) {
			t.Errorf("%s: key %d seals, and %v did", ids, newest, older)
		}
		if id, err := Rotate(dir, Sealing); err != nil || id != want.next {
			t.Errorf("%s: key %d follows, %v, want %d", ids, id, err, want.next)
		}
		after, err := os.ReadFile(filepath.Join(dir, fileSealing))
		if err != nil || !strings.HasPrefix(string(after), text.String()) {
			t.Errorf("%s: the lines before are not as they were: %v", ids, err)
		}
	}
}
