package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"

	"dms/deploy/backup/backupstore"
	"dms/mapping"
	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/tenancy"
	"dms/tenancy/base/tick"
	"dms/tenancy/storage/jsclient"

	"golang.org/x/sync/errgroup"
)

const (
	// restoredAtOnce is how many streams are restored at the same time, and restoreAttempts how often one is tried.
	restoredAtOnce  = 4
	restoreAttempts = 5
)

// Open reads the index of a backup. If that is encrypted and key is nil, the result serves only Summarize and VerifyChecksums.
func Open(ctx context.Context, from backupstore.Store, key *Key) (*Index, error) {
	data, err := from.Read(ctx, indexName, 0, backupstore.MaxSize)
	if errors.Is(err, backupstore.ErrAbsent) {
		return nil, fmt.Errorf("%s contains no finished backup", from)
	}
	if err != nil {
		return nil, err
	}
	index, err := parseIndex(data, key)
	if err != nil {
		return nil, err
	}
	return index, index.readManifests(ctx, from)
}

// Restore verifies a project of a backup and restores it under the ID. See RestoreProject.
func (c *Client) Restore(ctx context.Context, from backupstore.Store, p *Project, id tenancy.ProjectID) error {
	v, err := Verify(ctx, from, p, "", c.Notify)
	if err != nil {
		return err
	}
	return c.RestoreProject(ctx, v, id, nil)
}

// RestoreProject restores a project that does not exist or has no queues. Under another ID than its own, it does not get the backup's
// access keys, alarms and audit trail. Its quota leaves room for the projects that the caller will restore later.
func (c *Client) RestoreProject(ctx context.Context, v *Verified, id tenancy.ProjectID, later []*Verified) error {
	if v.only != nil {
		return errors.New("only one queue of the project was verified")
	}
	if err := c.newRestoring(v, id).run(ctx, later); err != nil {
		return fmt.Errorf("project %s: %w", id, err)
	}
	return nil
}

// RestoreQueue adds the queue that Verify has selected to a live project, with new queue and group IDs. An empty name keeps its name.
func (c *Client) RestoreQueue(ctx context.Context, v *Verified, id tenancy.ProjectID, name string) (restored mapping.RestoredQueue, err error) {
	if v.only == nil {
		return restored, errors.New("no queue was selected")
	}
	head := queueHead{Name: cmp.Or(name, v.only.name), Stream: *v.only.stream, Record: v.only.record, Bytes: v.Bytes()}
	head.Stream.Parts = nil
	r := c.newRestoring(v, id)
	r.movePolicy(v.only, &head.Record)
	if err := r.upload(ctx, http.MethodPost, "queues", head, v.streams, &restored); err != nil {
		return restored, fmt.Errorf("queue %q: %w", head.Name, err)
	}
	if head.Record.HasTargets() {
		r.notify(`the targets and subscriptions of %q are paused; resume each with "dms group resume"`, head.Name)
	}
	return restored, nil
}

type restoring struct {
	*Client
	*rewriter
	id       tenancy.ProjectID // of the target
	progress *progress
}

func (c *Client) newRestoring(v *Verified, id tenancy.ProjectID) *restoring {
	rewriter := newRewriter(v)
	rewriter.target, rewriter.isCopy = id, id != v.project.ID
	if c.incoming != nil { // a preloaded stream and its tail must agree, whatever changes between them
		rewriter.age, rewriter.keepsIDs = 0, true
	}
	return &restoring{Client: c.withPatience(), rewriter: rewriter, id: id, progress: newProgress(c.Notify, fmt.Sprintf("project %s: restored", id), v.streams)}
}

func (r *restoring) notify(format string, args ...any) {
	r.progress.mu.Lock()
	defer r.progress.mu.Unlock()
	r.Notify(fmt.Sprintf("project %s: ", r.id) + fmt.Sprintf(format, args...))
}

// start closes the project on the node, and deletes its streams.
func (r *restoring) start(ctx context.Context, req RestoreRequest) (plan RestorePlan, err error) {
	err = r.ask(ctx, http.MethodPut, "/"+string(r.id), req, &plan)
	return plan, err
}

func (r *restoring) run(ctx context.Context, later []*Verified) error {
	req := r.request(later)
	plan, err := r.start(ctx, req)
	if err != nil {
		return err
	}
	for _, line := range r.differences(plan) {
		if !slices.Contains(r.announced, line) {
			r.notify("%s", line)
		}
	}
	for _, s := range r.preloaded {
		if r.stream(s.Config.Name).Config.Name != "" {
			continue
		}
		// The queue was deleted or has hibernated, and another stream may need its subjects.
		if err := r.sendStream(ctx, http.MethodPost, opDiscard, &Stream{Config: s.Config}); err != nil {
			return err
		}
	}
	group, within := errgroup.WithContext(ctx)
	group.SetLimit(restoredAtOnce)
	for _, s := range r.streams {
		if s.whole != nil {
			group.Go(func() error { return r.continueStream(within, s) })
		} else if s.Config.Name != schema.AuditStream || !req.NoTrail && !plan.KeepsTrail {
			group.Go(func() error { return r.sendStream(within, http.MethodPut, s.Config.Name, s) })
		}
	}
	settings := r.project.revocations
	if r.id == r.project.ID {
		settings = slices.Concat(settings, r.project.Settings)
	}
	var end finished
	err = group.Wait()
	if err == nil {
		r.notify("waiting for replication")
		err = r.ask(ctx, http.MethodPost, "/"+string(r.id)+"/", settings, &end)
	}
	if err != nil && r.incoming == nil {
		err = fmt.Errorf("%w; the project is unavailable until a restore completes", err)
	}
	if err != nil {
		return err
	}
	r.notify("restored %s, %s", r.countQueuesAndTopics(), megabytes(r.Bytes()))
	if plan.Held {
		r.notify(`held: it calls no HTTP target, SNS subscription or alarm webhook until "dms project activate %s"`, r.id)
	}
	if n := r.httpTargets(); n > 0 && r.isCopy {
		r.notify(`paused %s; resume each with "dms group resume", and give a target its secret with --secret-file, `+
			"and any Authorization value with --authorization-file",
			counted(n, "HTTP target or subscription", "HTTP targets and subscriptions"))
	}
	if n := len(r.project.Settings) - end.Left; n > 0 && r.id == r.project.ID && !plan.KeepsSettings && r.incoming == nil {
		r.notify("restored %s; delete or rotate again any key that you changed after the backup", countedSettings(n))
	}
	if end.Left > 0 {
		r.notify("skipped %s that this cluster cannot decrypt or read", countedSettings(end.Left))
	}
	return nil
}

func (v *Verified) countQueuesAndTopics() string {
	topics := 0
	for _, q := range v.queues {
		if strings.HasPrefix(q.name, domain.TopicPrefix) {
			topics++
		}
	}
	text := counted(len(v.queues)-topics, "queue", "queues")
	if topics > 0 {
		text += " and " + counted(topics, "topic", "topics")
	}
	return text
}

func countedSettings(n int) string {
	return counted(n, "access key or alarm", "access keys or alarms")
}

func (r *restoring) request(later []*Verified) RestoreRequest {
	p := r.project
	req := RestoreRequest{
		Project: Project{
			ID: r.id, Name: p.Name, Limits: p.Limits, BoundOnly: p.BoundOnly, Ended: p.Ended,
			PubSub: p.PubSub, Held: p.Held || r.Hold,
		},
		Bytes: r.Bytes(), NoTrail: r.id != p.ID || r.stream(schema.AuditStream).Last == 0, Later: make(map[tenancy.ProjectID]int64),
		Copy: r.isCopy, Move: r.incoming,
	}
	for _, s := range r.streams {
		if _, isQueue := schema.ParseStreamName(s.Config.Name); isQueue && !schema.IsTopicStream(s.Config) {
			req.Queues++
		}
	}
	for _, v := range later {
		req.Later[v.project.ID] = v.Bytes()
	}
	return req
}

func (r *restoring) differences(plan RestorePlan) (lines []string) {
	add := func(format string, args ...any) { lines = append(lines, fmt.Sprintf(format, args...)) }
	if plan.Name != "" && plan.Name != r.project.Name {
		add("its name is %q", plan.Name)
	}
	switch old, now := r.project.Limits.StoredBytes, plan.Limits.StoredBytes; {
	case plan.KeepsLimits:
		add("keeping its current limits")
	case now < old:
		add("quota lowered from %s to %s to fit the disks", megabytes(old), megabytes(now))
	case now > old:
		add("quota raised from %s to %s to fit the data", megabytes(old), megabytes(now))
	}
	if plan.KeepsSettings {
		add("keeping its current access keys and alarms; those in the backup are not restored")
	}
	if plan.KeepsTrail {
		add("keeping its current audit trail")
	}
	return lines
}

// sendStream uploads a stream, and retries after transient failures.
func (r *restoring) sendStream(ctx context.Context, method, path string, s *Stream) error {
	head := *s
	head.Parts = nil
	for attempt := 1; ; attempt++ {
		err := r.upload(ctx, method, path, head, []*Stream{s}, &struct{}{})
		if err == nil {
			return nil
		}
		if isFinal(err) || attempt == restoreAttempts || !tick.Sleep(ctx, backupstore.RetryPause) {
			return fmt.Errorf("stream %s: %w", s.Config.Name, err)
		}
		r.notify("stream %s: %v; retrying", s.Config.Name, err)
	}
}

// upload sends a line of JSON, followed by one archive with the messages of the streams.
func (r *restoring) upload(ctx context.Context, method, path string, head any, all []*Stream, out any) error {
	write := func(w io.Writer) error {
		if _, err := w.Write(append(jsclient.JSON(head), '\n')); err != nil {
			return err
		}
		return writeArchive(w, all[0].State(), func(add func(jsclient.Message) error) error {
			for _, s := range all {
				err := r.each(ctx, s, r.progress.add, func(m jsclient.Message) error {
					if !r.rewrite(s, &m) {
						return nil
					}
					return add(m)
				})
				if err != nil {
					return err
				}
			}
			return nil
		})
	}
	return pipe(write, func(body io.Reader) error { return r.exchange(ctx, method, "/"+string(r.id)+"/"+path, body, out) })
}
