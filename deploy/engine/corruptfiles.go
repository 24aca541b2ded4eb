package engine

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"slices"
)

// repair quarantines corrupt files that would block startup and can be rebuilt. engine is the newest nats-server that has written to the
// store. If that is newer than this one, files may only appear corrupt, so repair fails instead.
func (o Options) repair(engine string) error {
	later := newer(engine, Version)
	corrupt, err := o.corruptFiles()
	if err != nil {
		return err
	}
	if later && len(corrupt) > 0 {
		return wrapf(ErrNewerData, "%s is unreadable for nats-server %s and may have been written by %s; run that version or a newer one. Nothing was changed", corrupt[0], Version, engine)
	}
	for _, path := range corrupt {
		to, err := o.quarantine(path)
		if err != nil {
			return fmt.Errorf("quarantine a corrupt file: %w", err)
		}
		o.Log.LogAttrs(context.Background(), slog.LevelError, "quarantined a corrupt file; it will be recreated", slog.String("file", path), slog.String("aside", to))
	}
	if later {
		return nil
	}
	return o.prepare()
}

// corruptFiles lists the files that would make the server fail to start, or start without some of its data.
func (o Options) corruptFiles() ([]string, error) {
	// A corrupt snapshot keeps its Raft group from running. Without it, the leader refills the log, and the vote is kept.
	snapshots, err := o.invalidFiles(filepath.Join("*", "_js_", "*", "snapshots", "snap.*"), func(path string, text []byte) (bool, error) {
		return validSnapshot(filepath.Base(filepath.Dir(filepath.Dir(path))), text), nil
	})
	if err != nil {
		return nil, err
	}
	// A corrupt state file keeps its consumer from running. Without the file, the state is rebuilt from the Raft log.
	consumers, err := o.invalidFiles(filepath.Join("*", "streams", "*", "obs", "*", "o.dat"), func(_ string, text []byte) (bool, error) {
		return validConsumerState(text, o.Encrypted), nil
	})
	if err != nil {
		return nil, err
	}
	// The server rebuilds a missing index of a stream or Raft log from the message blocks.
	indexes, err := o.invalidFiles(filepath.Join("*", "*", "*", "msgs", "index.db"), func(path string, text []byte) (bool, error) {
		hides, err := hidesRecords(path, text)
		return !hides, err
	})
	return slices.Concat(snapshots, consumers, indexes), err
}

// invalidFiles lists the files that match pattern, relative to the JetStream directory, and fail the check.
func (o Options) invalidFiles(pattern string, valid func(path string, text []byte) (bool, error)) (bad []string, err error) {
	all, err := filepath.Glob(filepath.Join(o.storeDir(), "jetstream", pattern))
	if err != nil {
		return nil, fmt.Errorf("scan for corrupt files: %w", err)
	}
	for _, path := range all {
		text, err := os.ReadFile(path)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("scan for corrupt files: %w", err)
		}
		ok, err := valid(path, text)
		if err != nil {
			return nil, err
		}
		if !ok {
			bad = append(bad, path)
		}
	}
	return bad, nil
}

// maxQuarantineBytes limits the total size of the corrupt files that are kept for operators. The oldest are deleted first.
const maxQuarantineBytes = 256 << 20

// quarantineDir returns the directory that keeps corrupt files under their original paths. The server does not read it.
func (o Options) quarantineDir() string { return filepath.Join(o.Dir, "damaged") }

// quarantine moves a corrupt file out of the store, and returns its new path.
func (o Options) quarantine(path string) (to string, err error) {
	name, err := filepath.Rel(o.storeDir(), path)
	if err != nil {
		return "", err
	}
	to = filepath.Join(o.quarantineDir(), name)
	if err := os.MkdirAll(filepath.Dir(to), 0o700); err != nil {
		return "", err
	}
	if err := os.Rename(path, to); err != nil {
		return "", err
	}
	return to, trim(o.quarantineDir(), maxQuarantineBytes)
}

// trim deletes the oldest files below dir until their total size is at most limit bytes.
func trim(dir string, limit int64) error {
	type file struct {
		path string
		fs.FileInfo
	}
	var all []file
	var sum int64
	err := filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		info, err := e.Info()
		if err == nil {
			all = append(all, file{path, info})
			sum += info.Size()
		}
		return err
	})
	slices.SortFunc(all, func(a, b file) int { return cmp.Or(a.ModTime().Compare(b.ModTime()), cmp.Compare(a.path, b.path)) })
	for _, f := range all {
		if sum <= limit {
			break
		}
		err = errors.Join(err, os.Remove(f.path))
		sum -= f.Size()
	}
	return err
}

const (
	consumerMagic    = 22
	minEncryptedSize = 12 + 16 // bytes of the nonce and authentication tag of encrypted data
	topBit           = 1 << 63
)

// validConsumerState reports whether nats-server can decode a consumer's state file: a two-byte header, four sequence
// numbers, the count of pending deliveries, and those deliveries. For an encrypted file it checks only the length.
func validConsumerState(text []byte, encrypted bool) bool {
	switch {
	case len(text) == 0:
		return true // the state has not been written yet
	case encrypted:
		return len(text) >= minEncryptedSize
	case len(text) < 2 || text[0] != consumerMagic || text[1] < 1 || text[1] > 2:
		return false
	}
	perPending := int(text[1]) + 1 // version 2 also stores each delivery's consumer sequence
	rest := text[2:]
	number := func() (value uint64, ok bool) {
		value, n := binary.Uvarint(rest)
		if n <= 0 {
			return 0, false
		}
		rest = rest[n:]
		return value, true
	}
	var floor uint64
	for i := range 4 { // the ack floor and the last delivery, each as consumer and stream sequence
		value, ok := number()
		if !ok || i%2 == 1 && value&topBit != 0 {
			return false
		}
		if i == 1 {
			floor = value
		}
	}
	pending, _ := number()
	if pending > 0 {
		if _, ok := number(); !ok { // the base timestamp of the pending deliveries
			return false
		}
	}
	for range pending {
		for i := range perPending {
			value, ok := number()
			if !ok || i == 0 && value+floor == 0 {
				return false
			}
		}
	}
	return true
}

// checksumSize is the size in bytes of the checksum that ends a message record or an index file.
const checksumSize = 8

// hidesRecords reports whether nats-server would trust a stream's stale index file, and so treat the last message block as
// empty although it has messages. The server compares the block's last bytes with a copy stored just before the index's
// checksum. That copy is zero for an empty block, and a power cut can also leave zeros after the last record.
func hidesRecords(index string, text []byte) (bool, error) {
	zeros := make([]byte, checksumSize)
	if len(text) < 2*checksumSize || !bytes.HasSuffix(text[:len(text)-checksumSize], zeros) {
		return false, nil
	}
	dir := filepath.Dir(index)
	last, err := lastBlock(dir)
	if err != nil || last == 0 {
		return false, err
	}
	records, err := os.ReadFile(filepath.Join(dir, fmt.Sprintf("%d.blk", last))) // a block has at most a few megabytes
	return bytes.HasSuffix(records, zeros), err
}

func lastBlock(dir string) (last uint32, err error) {
	blocks, err := filepath.Glob(filepath.Join(dir, "*.blk"))
	for _, path := range blocks {
		var n uint32
		if _, err := fmt.Sscanf(filepath.Base(path), "%d.blk", &n); err == nil {
			last = max(last, n)
		}
	}
	return last, err
}

// cannotOpen matches the line for a stream whose recovery hits a corrupt record. The server lacks that replica, and never becomes ready.
// Source: nats-server v2.15.4, server/jetstream_cluster.go, processClusterCreateStream; server/filestore.go, recoverPerMessageState.
var cannotOpen = regexp.MustCompile(`^Stream create failed for '(\w+) > ([\w-]+)': .*(malformed or corrupt message|corrupt state file)`)

// corruptStream identifies a replica that failed to open because of a corrupt record.
type corruptStream struct{ account, stream string }

// reopen recovers streams that failed to open. It restarts the server without their index, so that it verifies each record and drops
// corrupt ones. Each stream gets one attempt, because restarts disturb the healthy replicas.
func (s *Supervisor) reopen(ctx context.Context, all <-chan corruptStream) {
	tried := make(map[corruptStream]bool)
	for {
		var r corruptStream
		select {
		case <-ctx.Done():
			return
		case r = <-all:
		}
		if tried[r] {
			continue
		}
		tried[r] = true
		s.log.LogAttrs(ctx, slog.LevelError, "cannot open a corrupt stream; checking its files and restarting the embedded server", slog.String("stream", r.stream))
		err := s.Work(ctx, func(store string) error {
			_, err := s.opts.quarantine(filepath.Join(store, "jetstream", r.account, "streams", r.stream, "msgs", "index.db"))
			if errors.Is(err, fs.ErrNotExist) {
				err = nil
			}
			return errors.Join(err, s.opts.requestFullScan())
		})
		if err != nil && ctx.Err() == nil {
			s.log.LogAttrs(ctx, slog.LevelError, "failed to recover a corrupt stream; its replica stays offline", slog.String("stream", r.stream), slog.Any("err", err))
		}
	}
}
