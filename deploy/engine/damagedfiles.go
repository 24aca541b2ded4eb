package engine

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
)

// repair checks the store before a start. It takes out damaged files that would keep the server
// from starting, if their content is also elsewhere. Files of a newer server may only look damaged:
// they stay, and the start is refused if it cannot read them.
func (o Options) repair(engine string) error {
	later := newer(engine, Version)
	damaged, err := o.damaged()
	if err != nil {
		return err
	}
	if later && len(damaged) > 0 {
		return refuse(ErrNewerData, "%s is unreadable for nats-server %s and may have been written by %s; run that version or a newer one. Nothing was changed", damaged[0], Version, engine)
	}
	for _, path := range damaged {
		to, err := o.moveDamaged(path)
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

// damaged lists the files that the server could not start with, or not with all that it has stored.
func (o Options) damaged() ([]string, error) {
	// With a damaged snapshot the server does not run the Raft group, and the member is never
	// ready. Without the snapshot, the Raft log begins empty and gets its content from the leader.
	// What the group has voted for is kept.
	snapshots, err := o.unless(filepath.Join("*", "_js_", "*", "snapshots", "snap.*"), func(path string, text []byte) (bool, error) {
		return wholeSnapshot(filepath.Base(filepath.Dir(filepath.Dir(path))), text)
	})
	if err != nil {
		return nil, err
	}
	// The same holds for the state of a consumer. Without the file, it comes from the Raft log.
	consumers, err := o.unless(filepath.Join("*", "streams", "*", "obs", "*", "o.dat"), func(_ string, text []byte) (bool, error) {
		return wholeConsumerState(text, o.Encrypted), nil
	})
	if err != nil {
		return nil, err
	}
	// Without the index of a stream or a Raft log, the server reads the blocks.
	indexes, err := o.unless(filepath.Join("*", "*", "*", "msgs", "index.db"), func(path string, text []byte) (bool, error) {
		hides, err := hidesRecords(path, text)
		return !hides, err
	})
	return slices.Concat(snapshots, consumers, indexes), err
}

// unless lists the files of a pattern that are not whole. The pattern begins below the folder of
// all accounts.
func (o Options) unless(pattern string, whole func(path string, text []byte) (bool, error)) (bad []string, err error) {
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
		ok, err := whole(path, text)
		if err != nil {
			return nil, err
		}
		if !ok {
			bad = append(bad, path)
		}
	}
	return bad, nil
}

// mostDamaged is how many bytes of damaged files are kept for operators. The oldest files go first.
const mostDamaged = 256 << 20

// damagedDir has the damaged files, under the names that they had in the store. The server does not
// read it.
func (o Options) damagedDir() string { return filepath.Join(o.Dir, "damaged") }

// moveDamaged moves a file out of the store, and returns its new path.
func (o Options) moveDamaged(path string) (to string, err error) {
	name, err := filepath.Rel(o.storeDir(), path)
	if err != nil {
		return "", err
	}
	to = filepath.Join(o.damagedDir(), name)
	if err := os.MkdirAll(filepath.Dir(to), 0o700); err != nil {
		return "", err
	}
	if err := os.Rename(path, to); err != nil {
		return "", err
	}
	return to, trim(o.damagedDir(), mostDamaged)
}

// trim removes the oldest files below a folder until at most so many bytes are left.
func trim(dir string, most int64) error {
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
		if sum <= most {
			break
		}
		err = errors.Join(err, os.Remove(f.path))
		sum -= f.Size()
	}
	return err
}
