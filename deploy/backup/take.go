package backup

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"time"

	"dms/deploy/backup/backupstore"
	"dms/mapping/schema"
	"dms/tenancy"
	"dms/tenancy/base/tick"
	"dms/tenancy/storage/jsclient"
)

// maxFile is about how large the files of a backup are. One is kept in memory.
var maxFile = 32 << 20

const (
	// takeAttempts limits consecutive retries that receive no data.
	takeAttempts = 10
	maxFrame     = 64 << 20
)

type taking struct {
	*Client
	to    backupstore.Store
	index *Index
	file  bytes.Buffer // the next one

	completing bool // the store holds an incomplete backup

	progress *progress
	// inherited are the streams of the current project that have parts from an earlier run.
	inherited map[string]bool
}

// Take stores a backup of all projects, or of some. It reuses the messages of an unfinished backup, and updates every project. If some
// projects fail, it stores the others, and returns the index with an ErrIncomplete. Calling it again adds the missing ones.
func (c *Client) Take(ctx context.Context, to backupstore.Store, version string, only []tenancy.ProjectID) (*Index, error) {
	t := &taking{Client: c, to: to, index: &Index{Started: time.Now().UTC()}}
	if err := t.resume(ctx); err != nil {
		return nil, err
	}
	selected, err := t.selectProjects(ctx, only)
	if err != nil {
		return nil, err
	}
	t.index.Version = version
	if err := t.copyProjects(ctx, selected); err != nil {
		return nil, err
	}
	if err := c.ask(ctx, "GET", "/revocations", nil, &t.index.Revocations); err != nil {
		return nil, err
	}
	if err := t.finish(ctx); err != nil {
		return nil, err
	}
	if c.temporary {
		return t.index, t.index.CheckComplete()
	}
	c.remindOfKeys()
	if err := c.reportStored(ctx, "", selected); err != nil {
		c.Notify(fmt.Sprintf("warning: the backup is stored, but the service has not recorded its time: %v", err))
	}
	return t.index, t.index.CheckComplete()
}

// finish stores the last file and the index.
func (t *taking) finish(ctx context.Context) error {
	if err := t.writeFile(ctx); err != nil {
		return err
	}
	t.index.Ended = time.Now().UTC()
	if err := t.index.write(ctx, t.to, indexName, t.Key); err != nil {
		return err
	}
	if err := t.to.Remove(ctx, unfinishedName); err != nil {
		t.Notify(fmt.Sprintf("warning: the backup is stored, but its checkpoint could not be deleted: %v", err))
	}
	return nil
}

// resume loads the index of an unfinished or incomplete backup, if there is one. It fails if the store holds a complete backup.
func (t *taking) resume(ctx context.Context) error {
	data, err := readIfPresent(ctx, t.to, indexName)
	if err == nil {
		if t.index, err = parseIndex(data, t.Key); err != nil || len(t.index.Missing) == 0 || t.index.Follower != nil {
			return fmt.Errorf("%s already contains a backup; choose another location", t.to)
		}
		if err := t.checkEncryption(t.index, t.to); err != nil {
			return err
		}
		t.completing = true
		t.Notify("adding the missing projects to the backup started at " + t.index.Started.Format(time.RFC3339))
		return nil
	}
	if errors.Is(err, backupstore.ErrAbsent) {
		data, err = readIfPresent(ctx, t.to, unfinishedName)
	}
	if errors.Is(err, backupstore.ErrAbsent) {
		return nil
	}
	if err != nil {
		return err
	}
	if t.index, err = parseIndex(data, t.Key); err != nil {
		return err
	}
	if t.index.Follower != nil {
		return errFollowed(t.to)
	}
	if err := t.checkEncryption(t.index, t.to); err != nil {
		return err
	}
	t.Notify("resuming the backup started at " + t.index.Started.Format(time.RFC3339))
	return nil
}

// checkEncryption keeps a client from adding plain parts to an encrypted backup, or the reverse.
func (c *Client) checkEncryption(x *Index, location backupstore.Store) error {
	switch {
	case x.Key == nil && c.Key != nil:
		return fmt.Errorf("%s contains an unencrypted backup; choose another location, or continue it with --unencrypted", location)
	case x.Key != nil && c.Key == nil:
		return fmt.Errorf("%s contains an encrypted backup; choose another location, or continue it without --unencrypted", location)
	}
	return nil
}

// remindOfKeys tells the operator what the restore of a new backup depends on.
func (c *Client) remindOfKeys() {
	if c.Key != nil {
		c.Notify("the backup is encrypted and cannot be restored without the cluster's keys directory; keep a copy of that directory at another site, apart from the backup")
	}
}

// probeName is a file that proves that the store can be read.
const probeName = "access-check"

// readIfPresent reads a whole file. Without s3:ListBucket, S3 denies access to a missing object. A denial therefore counts as
// backupstore.ErrAbsent, but only if a file written here can be read: otherwise a finished backup could be overwritten.
func readIfPresent(ctx context.Context, from backupstore.Store, name string) ([]byte, error) {
	data, err := from.Read(ctx, name, 0, backupstore.MaxSize)
	if !errors.Is(err, backupstore.ErrDenied) {
		return data, err
	}
	if err = from.Write(ctx, probeName, []byte("dms\n")); err == nil {
		_, err = from.Read(ctx, probeName, 0, backupstore.MaxSize)
	}
	if err != nil {
		return nil, fmt.Errorf("%v; a backup requires s3:GetObject and s3:PutObject", err)
	}
	_ = from.Remove(ctx, probeName) // s3:DeleteObject is optional
	return nil, backupstore.ErrAbsent
}

func (c *Client) Projects(ctx context.Context) (all []Project, err error) {
	err = c.ask(ctx, "GET", "", nil, &all)
	return all, err
}

// selectProjects lists the wanted projects in the index, and returns those to copy. Those of an incomplete backup stay as they are.
func (t *taking) selectProjects(ctx context.Context, only []tenancy.ProjectID) (selected []*Project, err error) {
	projects, err := t.Projects(ctx)
	if err != nil {
		return nil, err
	}
	for _, id := range only {
		if !slices.ContainsFunc(projects, func(p Project) bool { return p.ID == id }) {
			return nil, fmt.Errorf("the service has no project %s", id)
		}
	}
	x := t.index
	for _, now := range projects {
		p := x.Project(now.ID)
		if len(only) > 0 && !slices.Contains(only, now.ID) || t.completing && p != nil {
			continue
		}
		p = cmp.Or(p, &Project{ID: now.ID})
		if i := slices.IndexFunc(x.Missing, func(m MissingProject) bool { return m.ID == p.ID }); i >= 0 {
			p.Streams = x.Missing[i].Streams
			x.Missing = slices.Delete(x.Missing, i, i+1)
		}
		p.Name = now.Name
		selected = append(selected, p)
	}
	if !t.completing {
		x.Projects = nil
	}
	x.Projects = append(x.Projects, selected...)
	return selected, nil
}

// copyProjects continues with the next project if one fails. It gives up, which leaves a backup that can be resumed, if the store or
// the service as a whole fails, or if no project is complete.
func (t *taking) copyProjects(ctx context.Context, selected []*Project) error {
	var missing []MissingProject
	var failures []error
	dropped := make(map[*Project]bool)
	for _, p := range selected {
		t.progress = newProgress(t.Notify, fmt.Sprintf("project %s: copied", p.ID), nil)
		cause := t.project(ctx, p)
		if cause == nil {
			continue
		}
		failure := fmt.Errorf("%s: %w", describe(p.ID, p.Name), cause)
		if errors.Is(cause, errStore) || errors.Is(cause, backupstore.ErrUnresponsive) || ctx.Err() != nil {
			return failure
		}
		now, err := t.Projects(ctx)
		if err != nil {
			return failure
		}
		dropped[p] = true
		if len(selected) > 1 && !slices.ContainsFunc(now, func(other Project) bool { return other.ID == p.ID }) {
			t.Notify(describe(p.ID, p.Name) + ": skipped, because it was deleted or is being restored")
			continue
		}
		t.Notify(describe(p.ID, p.Name) + ": failed")
		missing = append(missing, MissingProject{ID: p.ID, Name: p.Name, Error: cause.Error(), Streams: p.Streams})
		failures = append(failures, failure)
	}
	t.index.Projects = slices.DeleteFunc(t.index.Projects, func(p *Project) bool { return dropped[p] })
	t.index.Missing = append(t.index.Missing, missing...)
	if len(t.index.Projects) == 0 {
		return errors.Join(failures...)
	}
	return nil
}

// project takes a project. If the connection ends, it goes on where that was.
func (t *taking) project(ctx context.Context, p *Project) error {
	p.Ended, t.inherited = time.Time{}, make(map[string]bool)
	for name := range p.copiedUpTo() {
		t.inherited[name] = true
	}
	return t.retry(ctx, p, t.fetch)
}

// retry repeats a request for the data of a project until it succeeds, or has failed too often without progress.
func (t *taking) retry(ctx context.Context, p *Project, fetch func(context.Context, *Project) error) error {
	for failures := 0; ; failures++ {
		before := p.copiedUpTo()
		err := fetch(ctx, p)
		if err == nil || isFinal(err) || errors.Is(err, errStore) || ctx.Err() != nil {
			return cmp.Or(err, ctx.Err())
		}
		if !errors.Is(err, errNodeFailed) && !maps.Equal(before, p.copiedUpTo()) {
			failures = 0
		}
		if failures == takeAttempts {
			return err
		}
		t.Notify(fmt.Sprintf("project %s: %v; retrying", p.ID, err))
		if !tick.Sleep(ctx, backupstore.RetryPause) {
			return context.Cause(ctx)
		}
	}
}

// errNodeFailed marks a failure that the node has reported. Unlike a lost connection, it uses up an attempt even after progress.
var errNodeFailed = errors.New("the node failed")

// errStore marks a failure of the backup's location, which ends the backup of all projects.
var errStore = errors.New("cannot write the backup")

// copiedUpTo returns the last copied sequence of each queue stream.
func (p *Project) copiedUpTo() map[string]uint64 {
	have := make(map[string]uint64)
	for _, s := range p.Streams {
		if _, isQueue := schema.ParseStreamName(s.Config.Name); isQueue && len(s.Parts) > 0 {
			have[s.Config.Name] = s.Parts[len(s.Parts)-1].Last
		}
	}
	return have
}

// fetch requests the missing data of a project once.
func (t *taking) fetch(ctx context.Context, p *Project) error {
	response, err := t.do(ctx, "POST", "/"+string(p.ID), bytes.NewReader(jsclient.JSON(map[string]any{"have": p.copiedUpTo()})))
	if err != nil {
		return err
	}
	defer response.Body.Close() //nolint:errcheck // it was read, or is of no use
	end, err := readFrames(ctx, response.Body, p, t.add)
	if err != nil {
		return err
	}
	if err := t.end(p, end.End); err != nil {
		return err
	}
	return t.summarize(ctx, p)
}

// summarize sets the Summary of a complete project in an encrypted backup.
func (t *taking) summarize(ctx context.Context, p *Project) (err error) {
	if p.key = t.Key; p.key == nil {
		return nil
	}
	p.Summary, err = p.summarize(ctx, func(ctx context.Context, part Part) ([]byte, error) {
		if part.File == t.index.Files {
			return t.Key.decryptPart(part, t.file.Bytes()[part.At:part.At+part.Size])
		}
		return p.loader(t.to)(ctx, part)
	})
	return err
}

// noEnd is the error of a response without its end frame.
func noEnd(err error) error {
	if errors.Is(err, io.EOF) {
		return io.ErrUnexpectedEOF
	}
	return err
}

func (t *taking) add(ctx context.Context, s *Stream, p Part, data []byte) error {
	p.File, p.At = t.index.Files, int64(t.file.Len())
	if t.file.Len()+len(data) > maxFile/8 { // a large backup: avoid growing in steps
		t.file.Grow(max(maxFile+maxPart*9/8-t.file.Len(), 0))
	}
	p, err := t.Key.appendPart(&t.file, p, data)
	if err != nil {
		return err
	}
	t.progress.add(p.Size)
	s.Parts = append(s.Parts, p)
	if t.file.Len() < maxFile {
		return nil
	}
	if err := t.writeFile(ctx); err != nil {
		return err
	}
	return t.index.write(ctx, t.to, unfinishedName, t.Key)
}

func (t *taking) writeFile(ctx context.Context) error {
	if t.file.Len() == 0 {
		return nil
	}
	if err := t.to.Write(ctx, fileName(t.index.Files), t.file.Bytes()); err != nil {
		return err
	}
	t.index.Files++
	t.file.Reset()
	return nil
}

// end records the final state of a project, without the streams that were deleted meanwhile. It fails if a queue was restored since
// an earlier run copied from it, because its sequences may then stand for other messages.
func (t *taking) end(p, end *Project) (err error) {
	var bytes uint64
	for _, s := range end.Streams {
		own := p.stream(s.Config.Name)
		if t.inherited[s.Config.Name] && s.Created.After(t.index.Started) {
			own.Parts, err = nil, errors.New("queues were created or restored after the backup started and must be copied again")
			delete(t.inherited, s.Config.Name)
		}
		s.Parts = own.Parts
		bytes += s.Bytes
	}
	if err != nil {
		return err
	}
	*p = *end
	t.Notify(fmt.Sprintf("project %s: backed up %s, %s", p.ID, counted(len(p.Streams), "stream", "streams"), megabytes(int64(bytes))))
	return nil
}
