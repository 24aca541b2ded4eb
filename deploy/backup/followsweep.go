package backup

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"maps"
	"time"

	"dms/deploy/backup/backupstore"
	"dms/tenancy/storage/jsclient"

	"golang.org/x/sync/errgroup"
)

const (
	sweepEvery = time.Minute
	// A file outlives its last index by keepUnused, plus keepPerMB for each MB of the backup, so that a running restore can finish.
	keepUnused = 10 * time.Minute
	keepPerMB  = time.Second
	// minWaste is the unused space in listed files that is not worth moving parts for.
	minWaste = 1 << 20

	// unusedName has the time at which each unlisted file was first found, so that a restart does not postpone its deletion.
	unusedName    = "unused.json"
	removedAtOnce = 8
)

// sweeper holds the results of the last sweep. Running passes share lost and sparse, so those are replaced and never modified.
type sweeper struct {
	at     time.Time
	unused map[string]time.Time
	keep   time.Duration // how long unused files stay
	lost   map[int]bool  // listed files that are absent or corrupt; their streams are copied again
	sparse map[int]bool  // files that are mostly unused; their parts are moved
}

func (f *follower) sweepIfDue(ctx context.Context) {
	if time.Since(f.sweeper.at) >= sweepEvery {
		f.report(ctx, "cleanup", f.sweep(ctx))
	}
}

// makeRoom deletes the unused files that earlier sweeps have found, in case a write has failed because the location is full.
func (f *follower) makeRoom(ctx context.Context) {
	if time.Since(f.sweeper.at) >= sweepEvery && len(f.sweeper.unused) > 0 {
		f.sweeper.at = time.Now()
		f.report(ctx, "cleanup", f.deleteUnused(ctx, maps.Keys(f.sweeper.unused)))
	}
}

// sweep compares the location with the copies, and deletes unused files. The stored index must list the current copies.
func (f *follower) sweep(ctx context.Context) error {
	f.sweeper.at = time.Now()
	unstored := f.files.firstUnstored()
	sizes, err := f.to.List(ctx)
	if err != nil {
		return err
	}
	used := f.usedBytes()
	var live, waste int64
	sparse := make(map[int]bool)
	f.sweeper.lost = maps.Clone(f.sweeper.lost)
	maps.DeleteFunc(f.sweeper.lost, func(file int, _ bool) bool { return used[file] == 0 })
	for file, bytes := range used {
		size, has := sizes[fileName(file)]
		delete(sizes, fileName(file))
		if !has && file < unstored {
			f.markLost(file)
		}
		if live += bytes; bytes < size/2 {
			sparse[file], waste = true, waste+size-bytes
		}
	}
	if f.sweeper.sparse = nil; waste > max(live/4, minWaste) {
		f.sweeper.sparse = sparse
	}
	running := f.oldestRunning()
	maps.DeleteFunc(sizes, func(name string, _ int64) bool {
		var file int
		_, _ = fmt.Sscanf(name, "messages-%d", &file) // dataFile decides
		return !dataFile.MatchString(name) || running != 0 && file >= running
	})
	f.sweeper.keep = keepUnused + time.Duration(live/1e6)*keepPerMB
	return f.deleteUnused(ctx, maps.Keys(sizes))
}

// usedBytes returns how much of each file the complete and the unfinished copies use.
func (f *follower) usedBytes() map[int]int64 {
	parts := make(map[Part]bool)
	for _, state := range f.projects {
		for _, p := range []*Project{state.good, state.next} {
			if p == nil {
				continue
			}
			if p.Manifest != nil {
				parts[*p.Manifest] = true
			}
			for _, s := range p.Streams {
				for _, part := range s.Parts {
					parts[part] = true
				}
			}
		}
	}
	used := make(map[int]int64)
	for part := range parts {
		used[part.File] += part.Size
	}
	return used
}

func (f *follower) markLost(file int) {
	if f.sweeper.lost[file] {
		return
	}
	f.Notify(fmt.Sprintf("warning: %s in %s is missing or corrupt; copying its streams again", fileName(file), f.to))
	lost := map[int]bool{file: true}
	maps.Copy(lost, f.sweeper.lost)
	f.sweeper.lost = lost
}

// deleteUnused deletes those of the files that have been unused long enough, and records the others.
func (f *follower) deleteUnused(ctx context.Context, files iter.Seq[string]) error {
	if f.sweeper.unused == nil {
		data, err := f.to.Read(ctx, unusedName, 0, backupstore.MaxSize)
		if err != nil && !errors.Is(err, backupstore.ErrAbsent) {
			return err
		}
		_ = json.Unmarshal(data, &f.sweeper.unused) // without it, files only stay longer
	}
	var removals errgroup.Group
	removals.SetLimit(removedAtOnce)
	unused, changed := make(map[string]time.Time), false
	for name := range files {
		since, known := f.sweeper.unused[name]
		if !known {
			since, changed = time.Now().UTC(), true
		}
		if unused[name] = since; time.Since(since) >= f.sweeper.keep {
			removals.Go(func() error { return f.to.Remove(ctx, name) })
		}
	}
	err := removals.Wait()
	if changed = changed || len(unused) != len(f.sweeper.unused); changed {
		err = errors.Join(err, f.to.Write(ctx, unusedName, jsclient.JSON(unused)))
	}
	f.sweeper.unused = unused
	return err
}
