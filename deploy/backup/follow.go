package backup

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"sync"
	"time"

	"dms/deploy/backup/backupstore"
	"dms/tenancy"
	"dms/tenancy/base/tick"
	"dms/tenancy/storage/jsclient"
)

const (
	followedAtOnce = 4
	// firstPassLimit is how long the first index of a location waits for slow projects.
	firstPassLimit = time.Minute
	// keepDeleted is how long the last copy of a deleted project stays.
	keepDeleted = time.Hour
	// startOverAfter is how often a project that keeps failing is copied from the beginning.
	startOverAfter = time.Hour
)

// follower keeps a location current. Only the goroutine of Follow changes its fields; see projectPass for the others.
type follower struct {
	*Client
	to       backupstore.Store
	files    *partFiles
	version  string
	only     []tenancy.ProjectID
	interval time.Duration

	owner         *owner    // nil until the location is claimed
	started       time.Time // when a follower first claimed the location
	finished      bool      // the location has an indexName
	converting    bool      // some copies still have unencrypted data
	projects      map[tenancy.ProjectID]*followed
	stored        storedIndex
	staleSettings error // of a project's pass; see needsRestart
	sweeper       sweeper
	problems      map[string]string // the last reported error of each subject

	running int // projects that are being copied
	slots   chan struct{}
	results chan *projectPass
	workers sync.WaitGroup
}

type followed struct {
	good *Project // the last complete copy; passes work on clones
	// next is the copy that the next pass continues in place of good, after a failed pass.
	next         *Project
	err          error // of the last pass
	failingSince time.Time
	// claimed is when good was loaded as a live project. Its stored time may be up to idleIndexEvery older than its last pass.
	claimed time.Time
	// runningFrom is the lowest file that the running pass can have added to, or 0 if none runs.
	runningFrom int
}

// Follow updates the backup of all projects, or of some, once in every interval. It retries after failures of the service or the
// store, except those that need a restart, and returns nil when ctx ends. It fails without changing the location if that belongs to another cluster or holds a backup
// that no follower created.
func (c *Client) Follow(ctx context.Context, to backupstore.Store, version string, only []tenancy.ProjectID, interval time.Duration) error {
	f := c.newFollower(to, version, only, interval)
	existing, err := f.readOwnIndex(ctx)
	if err != nil {
		return err
	}
	working, cancel := context.WithCancel(ctx)
	defer f.workers.Wait()
	defer cancel()
	for {
		next := time.Now().Add(interval)
		err := f.pass(working)
		switch {
		case ctx.Err() != nil:
			f.storeTimes(ctx)
			return nil
		case needsRestart(err):
			return fmt.Errorf("%w; exiting, so that a restart loads the current certificates and credentials", err)
		case errors.Is(err, errStopped), err != nil && existing == nil && f.owner == nil: // the latter is likely a wrong option
			return err
		}
		f.report(ctx, "pass", err)
		if !tick.Sleep(ctx, time.Until(next)) {
			f.storeTimes(ctx)
			return nil
		}
	}
}

// needsRestart is backupstore.NeedsRestart, and also covers the CA files that the process read at its start.
func needsRestart(err error) bool {
	_, untrusted := errors.AsType[*tls.CertificateVerificationError](err)
	return untrusted || backupstore.NeedsRestart(err)
}

func (c *Client) newFollower(to backupstore.Store, version string, only []tenancy.ProjectID, interval time.Duration) *follower {
	return &follower{
		Client: c, to: to, files: &partFiles{to: to}, version: version, only: only, interval: interval,
		projects: make(map[tenancy.ProjectID]*followed), problems: make(map[string]string),
		slots: make(chan struct{}, followedAtOnce), results: make(chan *projectPass),
	}
}

// report notifies the operator when a subject begins to fail, fails differently, or recovers.
func (f *follower) report(ctx context.Context, subject string, err error) {
	switch last := f.problems[subject]; {
	case ctx.Err() != nil: // the follower is stopping, and retries nothing
	case err != nil && err.Error() != last:
		f.problems[subject] = err.Error()
		f.Notify(fmt.Sprintf("%s failed, and will be retried: %v", subject, err))
	case err == nil && last != "":
		delete(f.problems, subject)
		f.Notify(subject + " succeeded again")
	}
}

// pass copies the changes of each project, and stores the index. A project that takes longer than the interval does not delay the
// others: it continues in the background, and enters a later index.
func (f *follower) pass(ctx context.Context) error {
	start, err := f.begin(ctx)
	if err != nil {
		if !errors.Is(err, errStopped) {
			f.storeTimes(ctx)
		}
		return err
	}
	limit := f.interval
	if !f.finished {
		limit = max(limit, firstPassLimit)
	}
	deadline, firstFile := time.After(limit), f.files.firstUnstored()
	for _, p := range start.Projects {
		if len(f.only) == 0 || slices.Contains(f.only, p.ID) {
			f.startProject(ctx, p.ID, firstFile)
		}
	}
	for waiting := true; waiting && f.running > 0; {
		select {
		case result := <-f.results:
			f.accept(ctx, result)
		case <-deadline:
			waiting = false
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	f.encryptKept(ctx)
	return errors.Join(f.commit(ctx, start), f.staleSettings)
}

// begin lists the projects, and checks that the cluster and this process own the location.
func (f *follower) begin(ctx context.Context) (start passStart, err error) {
	err = f.ask(ctx, http.MethodPost, passPath, struct{}{}, &start)
	if _, rejected := errors.AsType[unauthorized](err); rejected { // a restart also loads rotated keys
		return start, fmt.Errorf("%w: %w", errStopped, err)
	}
	switch {
	case err != nil:
		return start, err
	case start.Instance == "":
		return start, errors.New("the response is not from a DMS node")
	case f.owner == nil:
		if err := f.claim(ctx, start.Instance); err != nil {
			return start, err
		}
		f.Notify(fmt.Sprintf("following %s in %s, every %s", f.URL, f.to, f.interval))
		f.report(ctx, "cleanup", f.sweep(ctx)) // also if no pass ever completes
		return start, nil
	case f.owner.Instance != start.Instance:
		return start, f.errOtherCluster()
	}
	return start, f.checkOwner(ctx)
}

func (f *follower) startProject(ctx context.Context, id tenancy.ProjectID, firstFile int) {
	state := cmp.Or(f.projects[id], &followed{})
	if f.projects[id] = state; state.runningFrom != 0 {
		return
	}
	if state.err != nil && time.Since(state.failingSince) > startOverAfter {
		state.next, state.failingSince = &Project{ID: id}, time.Now()
	}
	state.runningFrom = firstFile
	f.running++
	pass := f.newPass(cmp.Or(state.next, state.good, &Project{ID: id}))
	f.workers.Go(func() {
		f.slots <- struct{}{}
		pass.err = pass.run(ctx)
		<-f.slots
		select {
		case f.results <- pass:
		case <-ctx.Done():
		}
	})
}

// newPass returns a pass that works on a clone of p.
func (f *follower) newPass(p *Project) *projectPass {
	return &projectPass{
		client: f.Client, files: f.files, owner: f.owner, lost: f.sweeper.lost, sparse: f.sweeper.sparse, compactFor: f.interval / 4,
		project: p.clone(),
	}
}

// oldestRunning returns the lowest runningFrom, or 0 if no project is being copied.
func (f *follower) oldestRunning() (file int) {
	for _, state := range f.projects {
		if state.runningFrom != 0 && (file == 0 || state.runningFrom < file) {
			file = state.runningFrom
		}
	}
	return file
}

func (f *follower) accept(ctx context.Context, pass *projectPass) {
	p := pass.project
	state := f.projects[p.ID]
	f.running--
	f.report(ctx, fmt.Sprintf("backup of project %s", p.ID), pass.err)
	if needsRestart(pass.err) { // the follower's own requests may still succeed on an open connection
		f.staleSettings = pass.err
	}
	if pass.corrupt != 0 {
		f.markLost(pass.corrupt)
	}
	switch {
	case pass.err == nil && state.good == nil:
		f.Notify(fmt.Sprintf("%s: copied", describe(p.ID, p.Name)))
		fallthrough
	case pass.err == nil:
		*state = followed{good: p}
	default:
		*state = followed{good: state.good, next: p, err: pass.err, failingSince: cmp.Or(state.failingSince, time.Now())}
	}
}

// commit stores an index with the last complete copy of each project, and then reports it to the cluster.
func (f *follower) commit(ctx context.Context, start passStart) error {
	index := f.index(start)
	if !f.finished && len(index.Projects) == 0 && len(index.Missing) > 0 {
		f.sweepIfDue(ctx)
		return nil
	}
	if err := f.files.flush(ctx); err != nil {
		f.makeRoom(ctx)
		return err
	}
	if err := f.checkOwner(ctx); err != nil {
		return err
	}
	if err := f.storeIfChanged(ctx, index); err != nil {
		f.makeRoom(ctx)
		return err
	}
	if !f.finished {
		f.finished = true
		_ = f.to.Remove(ctx, unfinishedName) // indexName takes precedence
	}
	f.report(ctx, "report of the backup's time", f.reportStored(ctx, f.owner.Instance, index.Projects))
	f.sweepIfDue(ctx)
	return nil
}

// index lists the projects, and drops those that were deleted long ago.
func (f *follower) index(start passStart) *Index {
	x := &Index{Follower: f.owner, Version: f.version, Started: f.started, Ended: time.Now().UTC(), Revocations: start.Revocations}
	names, known := make(map[tenancy.ProjectID]string), make(map[tenancy.ProjectID]bool)
	for _, p := range start.Projects {
		names[p.ID], known[p.ID] = p.Name, true
		// The copy may be older than a move, after which a restore must not activate it.
		if state := f.projects[p.ID]; p.Held && state != nil && state.good != nil {
			state.good.Held, state.good.Moved = true, p.Moved
		}
	}
	for _, id := range start.Known {
		known[id] = true
	}
	for _, id := range slices.Sorted(maps.Keys(f.projects)) {
		switch state := f.projects[id]; {
		case known[id] && state.good != nil:
			x.Projects = append(x.Projects, state.good.withoutManifest())
		case known[id]:
			x.Missing = append(x.Missing, MissingProject{ID: id, Name: names[id], Error: cmp.Or(state.err, errFirstCopy).Error()})
		case state.good != nil && min(time.Since(state.good.Ended), time.Since(state.claimed)) < keepDeleted:
			x.Deleted = append(x.Deleted, state.good.withoutManifest())
		case state.runningFrom == 0:
			delete(f.projects, id)
			delete(f.problems, fmt.Sprintf("encryption of project %s", id))
			delete(f.problems, fmt.Sprintf("backup of project %s", id))
		}
	}
	return x
}

var errFirstCopy = errors.New("its first copy is in progress")

// idleIndexEvery is how often an index is stored in which only the times have changed. A versioned bucket keeps each one.
const idleIndexEvery = 15 * time.Minute

// storedIndex describes the index in the location.
type storedIndex struct {
	content string // see Index.content; empty if unknown
	at      time.Time
	newer   *Index // has the same content and later times; nil if there is none
}

// content returns a checksum of a follower's index that ignores the times of its passes.
func (x *Index) content() string {
	timeless := *x
	timeless.Ended, timeless.Projects = time.Time{}, nil
	for _, p := range x.Projects {
		p = new(*p)
		p.Started, p.Ended = time.Time{}, time.Time{}
		timeless.Projects = append(timeless.Projects, p)
	}
	return sum(jsclient.JSON(timeless))
}

// storeIfChanged makes the location as current as the index. Either way, the times of the index are then true of the location.
func (f *follower) storeIfChanged(ctx context.Context, index *Index) error {
	if index.content() == f.stored.content && time.Since(f.stored.at) < idleIndexEvery {
		f.stored.newer = index
		return nil
	}
	return f.storeIndex(ctx, index)
}

func (f *follower) storeIndex(ctx context.Context, index *Index) error {
	content := index.content()
	f.stored = storedIndex{} // a failed write may have succeeded
	if err := index.write(ctx, f.to, indexName, f.Key); err != nil {
		return err
	}
	f.stored = storedIndex{content: content, at: time.Now()}
	return nil
}

// storeTimes records the last idle pass when the cluster is lost or the follower stops, so that a restore reports the exact time.
// If it fails, the location only appears older than it is.
func (f *follower) storeTimes(ctx context.Context) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), jsclient.FailoverTimeout)
	defer cancel()
	if f.stored.newer != nil && f.checkOwner(ctx) == nil {
		_ = f.storeIndex(ctx, f.stored.newer)
	}
}

// A follower continues an unencrypted location and encrypts it over time; see DESIGN.md, "Encryption".

// hasPlainData reports whether the manifest or any part of a follower's copy is unencrypted.
func (p *Project) hasPlainData() bool {
	return p.Manifest != nil && !p.Manifest.encrypted() || slices.ContainsFunc(p.Streams, func(s *Stream) bool {
		return slices.ContainsFunc(s.Parts, func(part Part) bool { return !part.encrypted() })
	})
}

// encryptKept encrypts the copies that no pass replaces, such as those of failing, deleted or deselected projects.
func (f *follower) encryptKept(ctx context.Context) {
	if !f.converting {
		return
	}
	deadline := time.Now().Add(f.interval / 4)
	f.converting = false
	for id, state := range f.projects {
		if state.good == nil || !state.good.hasPlainData() {
			continue
		}
		if state.runningFrom == 0 && time.Now().Before(deadline) {
			pass := f.newPass(state.good)
			err := pass.finish(ctx)
			if f.report(ctx, fmt.Sprintf("encryption of project %s", id), err); err == nil {
				state.good, state.next = pass.project, nil // next may still use the plain files
			} else if pass.corrupt != 0 {
				f.markLost(pass.corrupt)
			}
		}
		f.converting = f.converting || state.good.hasPlainData()
	}
	if !f.converting {
		f.Notify(fmt.Sprintf("all projects in %s are encrypted; the unencrypted files are deleted in about %s", f.to, max(f.sweeper.keep, keepUnused).Round(time.Minute)))
	}
}
