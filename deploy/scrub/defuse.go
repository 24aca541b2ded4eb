package scrub

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"time"
)

// farAway is how far ahead of the record before it a record may be without a check. The server
// takes about a second to iterate over that many sequences.
const farAway = 1 << 24

// TruncateCorrupt repairs files, newest first, until the timeout. No server may use the store. The server iterates up to a record's
// sequence before it checks the checksum, so a flipped high bit blocks its start forever. Clearing the record's length ends the file there,
// and the rest is rebuilt. Smaller sequence errors and corrupt header lengths are repaired too. Source: nats-server v2.15.4,
// server/filestore.go, indexCacheBuf.
func TruncateCorrupt(store string, within time.Duration, log *slog.Logger) error {
	end := time.Now().Add(within)
	var paths []string
	for _, kind := range []string{"streams", "_js_"} { // Raft logs are files of the same kind
		found, err := filepath.Glob(filepath.Join(store, "jetstream", "*", kind, "*", "msgs", "*.blk"))
		if err != nil {
			return fmt.Errorf("scan for corrupt sequence numbers: %w", err)
		}
		paths = append(paths, found...)
	}
	written := make(map[string]time.Time, len(paths))
	for _, path := range paths {
		if info, err := os.Stat(path); err == nil {
			written[path] = info.ModTime()
		}
	}
	slices.SortFunc(paths, func(a, b string) int { return written[b].Compare(written[a]) })
	for _, path := range paths {
		if time.Now().After(end) {
			break
		}
		if err := truncateCorruptFile(path, log); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("scan for corrupt sequence numbers: %w", err)
		}
	}
	return nil
}

// truncateCorruptFile truncates a file at the first record that is far ahead and has a wrong checksum, and repairs the records before it.
func truncateCorruptFile(path string, log *slog.Logger) error {
	var number uint64
	if _, err := fmt.Sscanf(filepath.Base(path), "%d.blk", &number); err != nil {
		return nil // no block
	}
	check, err := checksums(filepath.Base(filepath.Dir(filepath.Dir(path))), number)
	if err != nil {
		return err
	}
	data, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	whole := func(at int) bool {
		_, err := recordAt(data, at, check)
		return err == nil
	}
	report := func(what string, at int) {
		log.LogAttrs(context.Background(), slog.LevelError, what, slog.String("file", path), slog.Int("at", at))
	}
	last := uint64(0)
	for at := 0; at < len(data); {
		r, err := recordAt(data, at, nil)
		if err != nil {
			return nil // the server stops there by itself
		}
		if (r.gone || r.seq != last+1) && !whole(at) {
			if last > 0 && r.seq > last+farAway {
				report("found a corrupt sequence number; truncating the block there", at)
				return overwrite(path, at, make([]byte, 4))
			}
			if right, found := rightSequence(data[at:r.next], last+1, check); found {
				report("repairing the corrupt sequence number of a record", at)
				field := data[at+sequenceAt:][:8]
				binary.LittleEndian.PutUint64(field, right)
				if err := overwrite(path, at+sequenceAt, field); err != nil {
					return err
				}
				continue // with the same record, which is intact now
			}
		}
		if field, right, wrong := r.wrongHeaderLength(); wrong && whole(at) { // the checksum covers all else
			report("repairing the corrupt header length of a record", at)
			if err := overwrite(path, at+field, binary.LittleEndian.AppendUint32(nil, right)); err != nil {
				return err
			}
		}
		last, at = max(last, r.seq), r.next
	}
	return nil
}

func overwrite(path string, at int, with []byte) (err error) {
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	if _, err := f.WriteAt(with, int64(at)); err != nil {
		return err
	}
	return f.Sync()
}
