package keyring

import (
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"dms/tenancy/base/files"
	"dms/tenancy/base/seal"
)

// Rotated names the keys that can be rotated.
type Rotated string

const (
	// Sealing keys seal handles, tokens and stored secrets.
	Sealing Rotated = "sealing"
	// Store keys encrypt the contents of new data directories.
	Store Rotated = "store"
)

var (
	// ErrNotRotated means that there is no such key, or that it cannot be rotated.
	ErrNotRotated = errors.New(`only the "sealing" and "store" keys can be rotated`)
	// ErrTooSoon means that the nodes cannot have the new sealing key yet.
	ErrTooSoon = errors.New("a new sealing key can be activated only a minute after it was added, and after every node has restarted with it")
)

// knownAfter is how old a sealing key must be before it is used, so that an accidental second call is rejected.
const knownAfter = time.Minute

// Rotate runs the next step of a rotation, removes nothing, and returns the new key's ID. A new store key becomes the first at once. A new
// sealing key is the last until the next call, so that every node can open with it before any node seals with it.
func Rotate(dir string, what Rotated) (id byte, err error) {
	name, ok := map[Rotated]string{Sealing: fileSealing, Store: fileStore}[what]
	if !ok {
		return 0, ErrNotRotated
	}
	s, err := Load(dir) // rejects a directory that is exposed, corrupt or missing
	if err != nil {
		return 0, err
	}
	path := filepath.Join(dir, name)
	if what == Sealing && announced(s.sealing) {
		info, err := os.Stat(path)
		if err != nil {
			return 0, fmt.Errorf("inspect key material: %w", err)
		}
		if wait := knownAfter - time.Since(info.ModTime()); wait > 0 {
			return 0, fmt.Errorf("%s: %w; run this command again in %s", path, ErrTooSoon, wait.Truncate(time.Second)+time.Second)
		}
		last := len(s.sealing) - 1
		return s.sealing[last].ID, replace(path, slices.Insert(s.sealing[:last:last], 0, s.sealing[last]))
	}
	known := s.sealing
	if what == Store {
		known = s.Store()
	}
	if id, ok = following(known); !ok {
		return 0, fmt.Errorf("%s: no free key ID: remove the keys that are no longer needed", path)
	}
	created := seal.Key{ID: id, Secret: randomSecret()}
	if what == Store {
		return id, replace(path, slices.Insert(s.store, 0, created))
	}
	return id, replace(path, append(s.sealing, created))
}

// following returns the id of the next key. It returns false if all ids are taken.
func following(known []seal.Key) (id byte, ok bool) {
	used := map[byte]bool{0: true} // the derived key of the store
	for _, k := range known {
		used[k.ID] = true
	}
	if len(used) == 1<<8 {
		return 0, false
	}
	for id = known[0].ID + 1; used[id]; id++ { // after 255 comes 0, which is taken
	}
	return id, true
}

// announced reports whether the last key is newer than the first. Then the nodes know it, and do not use it yet.
func announced(sealing []seal.Key) bool {
	last := len(sealing) - 1
	if last == 0 {
		return false
	}
	id, ok := following(sealing[:last])
	return ok && id == sealing[last].ID
}

// SealingIDs returns the id of the key that seals, and those of older ones.
func (s *Set) SealingIDs() (newest byte, older []byte) {
	rest := s.sealing[1:]
	if announced(s.sealing) {
		rest = rest[:len(rest)-1]
	}
	for _, k := range rest {
		older = append(older, k.ID)
	}
	return s.sealing[0].ID, older
}

// replace rewrites a file of keys. A new file gets the owner and mode of the sealing keys, so that the node can read it.
func replace(path string, all []seal.Key) error {
	var text strings.Builder
	for _, k := range all {
		fmt.Fprintf(&text, "%d %s\n", k.ID, hex.EncodeToString(k.Secret[:]))
	}
	if err := files.ReplaceLike(path, []byte(text.String()), filepath.Join(filepath.Dir(path), fileSealing)); err != nil {
		return fmt.Errorf("write key material: %w", err)
	}
	return nil
}
