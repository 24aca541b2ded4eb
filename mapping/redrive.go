package mapping

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"
	"uuid"

	"dms/mapping/browse"
	"dms/mapping/coordinator"
	"dms/mapping/domain"
	"dms/mapping/filter"
	"dms/mapping/schema"
	"dms/mapping/store"
	"dms/tenancy"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/tick"
	"dms/tenancy/storage/jsclient"
)

// dryRunFor limits the scan of a dry run.
const dryRunFor = 10 * time.Second

// Redrive starts a job that moves a group's dead letters back to the group, or to a queue. A dry run only counts them.
// With req.Holder, it moves those in that dead-letter queue, and uses only the project of ref.
// The job covers the unacknowledged dead letters that exist when it starts.
//
// Each message is stored at its destination before its dead letter is removed, under an ID derived from the job and the sequence. A job
// that resumes after the two minutes of deduplication may deliver a message twice.
func (b *Broker) Redrive(ctx context.Context, ref domain.GroupRef, req domain.Redrive) (domain.Job, error) {
	if err := req.Validate(); err != nil {
		return domain.Job{}, err
	}
	s, release, err := b.session(ctx, ref.Project)
	if err != nil {
		return domain.Job{}, err
	}
	defer release()
	wanted, err := s.reader.Compile(ctx, req.Search)
	if err != nil {
		return domain.Job{}, err
	}
	r, err := s.openDeadLetters(ctx, ref, req.Holder, req.DryRun)
	if err != nil {
		return domain.Job{}, err
	}
	if req.Target == domain.ToOther {
		other := domain.QueueRef{Project: ref.Project, Queue: req.Other}
		to, err := s.store.ActiveQueue(ctx, other)
		if err != nil {
			return domain.Job{}, err
		}
		if req.Holder != nil && to.Mode == domain.FIFO && r.q.Mode != domain.FIFO {
			return domain.Job{}, errcode.Errorf(errcode.BadManageBody, "messages cannot be moved from a standard dead-letter queue to a FIFO queue")
		}
		req.OtherName = to.Name
	}
	slices.Sort(req.Sequences)
	req.Sequences = slices.Compact(req.Sequences)
	now := time.Now().UnixMilli()
	r.wanted = wanted
	r.Job = schema.Job{Queue: r.ref.Queue, State: domain.JobRunning, Owner: b.Node.Name(), Created: now, Updated: now}
	r.SetRedrive(r.ref.Group, req)
	if err := r.measureChosen(ctx, req.IDs); err != nil {
		return domain.Job{}, store.ToError(err)
	}
	if req.DryRun {
		err := r.count(ctx)
		return s.jobOf("", r.Job), store.ToError(err)
	}
	return s.startJob(ctx, r.Job)
}

// openDeadLetters returns a job without a request, for the dead letters that a group stores, or else those in the holder.
func (s *session) openDeadLetters(ctx context.Context, ref domain.GroupRef, holder *domain.Holder, dryRun bool) (r *redrive, err error) {
	if holder != nil {
		return s.openHolder(ctx, *holder, dryRun)
	}
	r = &redrive{s: s, ref: ref}
	if r.q, err = s.store.ActiveQueue(ctx, ref.QueueRef); err == nil {
		_, err = s.store.Group(ctx, r.q, ref.Group)
	}
	return r, err
}

// startJob records and starts a job, if the project's limits allow another.
func (s *session) startJob(ctx context.Context, j schema.Job) (domain.Job, error) {
	if err := s.jobs.starting.Take(ctx); err != nil {
		return domain.Job{}, store.ToError(err)
	}
	defer s.jobs.starting.End()
	unlock, err := s.store.Lock(ctx, "jobs")
	if err != nil {
		return domain.Job{}, err
	}
	defer unlock()
	if err := s.checkJobLimits(ctx); err != nil {
		return domain.Job{}, store.ToError(err)
	}
	id := domain.JobID(uuid.New().String())
	revision, err := s.writeJob(ctx, id, &j, 0)
	if err != nil {
		return domain.Job{}, store.ToError(fmt.Errorf("job %s: %w", id, err))
	}
	s.jobs.start(id, j, revision)
	return s.jobOf(id, j), nil
}

func (s *session) checkJobLimits(ctx context.Context) error {
	ids, err := s.jobIDs(ctx)
	if err != nil {
		return err
	}
	running := 0
	for _, id := range ids {
		j, revision, err := s.readJob(ctx, id)
		if err != nil && !store.Unreadable(err) {
			return err
		}
		if revision > 0 && !j.Ended() || err != nil { // a job with an unreadable record may be running on another node
			running++
		}
	}
	if running >= domain.MaxRunningJobs || len(ids) >= domain.MaxJobs {
		return errcode.Errorf(errcode.TooManyRequests, "job limit reached: a project can have %d running jobs and start %d per week", domain.MaxRunningJobs, domain.MaxJobs)
	}
	return nil
}

// redrive is a redrive job or move task that is running on this node.
type redrive struct {
	schema.Job
	s        *session
	q        *store.Queue // the queue that has the dead letters
	ref      domain.GroupRef
	id       domain.JobID
	revision uint64
	wanted   *filter.Filter
	target   *store.Queue // the destination queue; nil for domain.ToGroup and domain.ToSources
	// unremoved lists the dead letters that are stored at their destination and counted as moved, but whose removal is unconfirmed.
	unremoved []uint64
	inFlight  int64     // how many of the skipped dead letters were selected, but unavailable
	task      moveTask  // used only by a schema.MoveTask
	held      heldState // used only with Request.Holder
}

// redriveBatch is how many messages a redrive job moves at most before it saves its progress.
const redriveBatch = 250

// prepare finds the queue, the group and the target of the job. The job fails if one of them was deleted.
func (r *redrive) prepare(ctx context.Context) (err error) {
	if r.q, err = r.s.store.ActiveQueue(ctx, r.ref.QueueRef); err != nil {
		return err
	}
	if _, err = r.s.store.Group(ctx, r.q, r.ref.Group); err != nil {
		return err
	}
	if r.wanted, err = filter.Load(r.Request.Search); err != nil {
		return err
	}
	switch r.Request.Target {
	case domain.ToGroup:
		return r.s.markRedriven(ctx, r.q, r.ref)
	case domain.ToQueue:
		r.target = r.q
	case domain.ToOther:
		r.target, err = r.s.store.ActiveQueue(ctx, domain.QueueRef{Project: r.s.store.ID, Queue: r.Request.Other})
	}
	return err
}

// measure sets the sequence range and the total number of dead letters that the job covers.
func (r *redrive) measure(ctx context.Context) error {
	if r.Request.Holder != nil {
		return r.measureHeld(ctx)
	}
	info, err := r.s.store.Account.Info(ctx, schema.DeadStream, nil)
	if jsclient.NoStream(err) {
		return nil
	}
	if err != nil {
		return err
	}
	c, err := r.s.coordinators.ProgressOf(ctx, r.q, r.ref, domain.Dead)
	if err != nil {
		return err
	}
	r.Through, r.End = c.Floor, info.State.LastSeq
	if chosen := r.Request.Sequences; len(chosen) > 0 {
		r.Through, r.End = max(r.Through, chosen[0]-1), min(r.End, chosen[len(chosen)-1])
		r.Total = int64(len(slices.DeleteFunc(slices.Clone(chosen), c.Settled)))
		return nil
	}
	r.Total, _, err = r.s.coordinators.Left(ctx, r.q, r.ref, domain.Dead)
	return err
}

// measureChosen is measure for a request that may select its dead letters by their IDs. It replaces those with their sequences.
func (r *redrive) measureChosen(ctx context.Context, ids []domain.MessageID) error {
	if err := r.measure(ctx); err != nil || len(ids) == 0 {
		return err
	}
	wanted := make(map[domain.MessageID]bool)
	for _, id := range ids {
		wanted[id] = true
	}
	for r.Through < r.End {
		batch, progress, err := r.scan(ctx)
		if err != nil {
			return err
		}
		if len(batch) == 0 {
			break
		}
		for _, f := range batch {
			if f.Seq <= r.End && !progress.Settled(f.Seq) && schema.HasAnyID(f, wanted) {
				r.Request.Sequences = append(r.Request.Sequences, f.Seq)
			}
		}
		r.Through = batch[len(batch)-1].Seq
	}
	r.Through, r.End, r.Total = 0, 0, 0
	if len(r.Request.Sequences) == 0 {
		return nil
	}
	return r.measure(ctx)
}

// count performs a dry run, for at most dryRunFor.
func (r *redrive) count(ctx context.Context) error {
	takesAll := len(r.Request.Sequences) == 0 && len(r.Request.IDs) == 0 && r.Request.Search.Empty()
	if takesAll && r.Request.Holder == nil {
		_, leased, err := r.s.coordinators.Left(ctx, r.q, r.ref, domain.Dead)
		r.Skipped = leased
		r.Moved = r.Total - r.Skipped
		r.State = domain.JobDone
		return err
	}
	end := time.Now().Add(dryRunFor)
	r.Request.Stop = false
	for r.Through < r.End {
		if time.Now().After(end) {
			r.Problem = "too many dead letters for one dry run; the counts cover only those scanned"
			return nil
		}
		_, err := r.choose(ctx)
		if err != nil {
			return err
		}
	}
	r.finish()
	return nil
}

// finish ends a job that has processed all its dead letters.
func (r *redrive) finish() {
	if r.State = domain.JobDone; r.Request.Holder == nil {
		return
	}
	r.Total = r.Moved + r.Skipped + r.Failed // it included the dead letters of other sources
	if r.Failed > 0 && !r.Request.DryRun {   // as a move task does
		r.State = domain.JobFailed
	}
}

// scan reads the next dead letters, and then their group's progress, to exclude those that were acknowledged meanwhile.
func (r *redrive) scan(ctx context.Context) (batch []jsclient.Message, c coordinator.Progress, err error) {
	kind := domain.Dead
	if r.Request.Holder != nil {
		kind, r.held.destinations = domain.Live, nil
		batch, err = r.s.reader.ScanQueue(ctx, r.q, r.Through+1, redriveBatch)
	} else {
		batch, err = r.s.store.Account.ScanToEnd(ctx, schema.DeadStream, schema.DeadFilter(r.ref), r.Through+1, redriveBatch, browse.BatchBytes)
	}
	if err == nil && len(batch) > 0 && r.ref.Group != "" {
		c, err = r.s.coordinators.ProgressFrom(ctx, r.q, r.ref, kind, batch[0].Seq)
	}
	return batch, c, err
}

// choose reads the next dead letters, and returns those to move. It advances r.Through, r.Skipped and r.Moved.
func (r *redrive) choose(ctx context.Context) ([]jsclient.Message, error) {
	batch, c, err := r.scan(ctx)
	if err != nil {
		return nil, err
	}
	if len(batch) == 0 {
		r.Through = r.End
		return nil, nil
	}
	var chosen []jsclient.Message
	began := time.Now()
	for i, f := range batch {
		if i > 0 && time.Since(began) > jobStep/8 {
			break // a costly filter would otherwise make every step time out
		}
		if r.State == domain.JobFailed {
			break
		}
		if f.Seq > r.End {
			r.Through = r.End
			break
		}
		r.Through = f.Seq
		if len(r.Request.Sequences) > 0 && !slices.Contains(r.Request.Sequences, f.Seq) {
			continue
		}
		if ok, err := r.selects(ctx, f, c); err != nil {
			return nil, err
		} else if !ok {
			continue
		}
		chosen = append(chosen, f)
		r.Moved++ // undone if storing the message fails
		if r.Request.Rate > 0 && len(chosen) >= r.Request.Rate {
			break // one batch holds at most the messages that the rate allows per second
		}
	}
	return chosen, nil
}

// selects reports whether the job must move a dead letter, and otherwise counts it as skipped or failed.
func (r *redrive) selects(ctx context.Context, f jsclient.Message, c coordinator.Progress) (ok bool, err error) {
	m, ok := browse.InDead(f)
	unavailable := c.View(f.Seq).Until > 0
	settled := c.Settled(f.Seq)
	if h := r.Request.Holder; h != nil {
		m, ok, unavailable = browse.InHolder(f), true, !settled && r.blocksKey(f, unavailable || !c.Covers(f.Seq))
		if settled || !h.Selects(*m.Dead) {
			return false, nil
		}
	}
	if r.Request.Search.QueueSequences {
		m.Sequence = m.QueueSequence(r.namedQueue())
	}
	if ok {
		ok, err = r.s.reader.Matches(ctx, r.wanted, m, &r.FilterErrors)
	}
	switch {
	case err != nil:
		return false, err
	case !ok || settled || unavailable:
		r.Skipped++
		if ok && !settled {
			r.inFlight++
		}
		return false, nil
	case !r.ReturnsToSources():
		return true, nil
	}
	to, err := r.sourceOf(ctx, *m.Dead)
	if err == nil && to.problem != "" {
		r.recordFailed(fmt.Sprintf("message %s %s", m.ID, to.problem))
	}
	return to.problem == "", err
}

// namedQueue returns the queue that the request has named, or "" if that is a source of the queue that has the dead letters.
func (r *redrive) namedQueue() domain.QueueID {
	if h := r.Request.Holder; h != nil && h.From != "" && h.From != r.q.Name {
		return ""
	}
	return r.ref.Queue
}

func (r *redrive) recordFailed(problem string) {
	r.Failed++
	if r.Problem = problem; r.Request.Stop {
		r.State = domain.JobFailed
	}
}

// run executes the job until it ends or another node takes it over.
func (r *redrive) run(ctx context.Context) error {
	defer r.task.release()
	backoff := tick.NewBackoff(200*time.Millisecond, jobStep/2)
	for !r.Ended() {
		var began time.Time
		var wait time.Duration
		var moved int
		err := r.s.coordinators.Transfer(ctx, func() (err error) {
			began = time.Now()
			moved, err = r.step(ctx)
			switch {
			case ctx.Err() != nil:
				return context.Cause(ctx)
			case errors.Is(err, tenancy.ErrFrozen): // the step is repeated after the freeze
			case err != nil:
				if r.failed(err); r.State != domain.JobFailed {
					wait = backoff.Next()
				}
			default:
				if backoff.Reset(); r.Failed == 0 {
					r.Problem = r.task.waiting // the step succeeded, so replace any earlier error message
				}
				if r.complete() && r.State == domain.JobRunning {
					r.finish()
				}
			}
			return r.save(ctx)
		})
		if err != nil {
			return err
		}
		if r.Request.Rate > 0 {
			wait = max(wait, time.Duration(moved)*time.Second/time.Duration(r.Request.Rate)-time.Since(began))
		}
		if !tick.Sleep(ctx, wait) {
			return context.Cause(ctx)
		}
	}
	return nil
}

// failed records the error of a step, and fails the job if the error is permanent or the request stops on errors.
func (r *redrive) failed(err error) {
	r.s.store.Log.LogAttrs(r.s.store.Base, slog.LevelWarn, "redrive step failed", slog.String("job", string(r.id)), slog.Any("err", err))
	own, known := errors.AsType[*errcode.Error](store.ToError(err))
	r.Problem = "storage is temporarily unavailable"
	if known && own.Message != "" {
		r.Problem = own.Message
	}
	final := known && (own.Code == errcode.QueueNotFound || own.Code == errcode.GroupNotFound || own.Code == errcode.BadParameters)
	if final || r.Request.Stop {
		r.State = domain.JobFailed
	}
}

// save writes the job's progress to its record. It detects cancellation, and takeover by another node.
func (r *redrive) save(ctx context.Context) error {
	for {
		revision, err := r.s.writeJob(ctx, r.id, &r.Job, r.revision)
		if err == nil {
			r.revision = revision
			return nil
		}
		if !errors.Is(err, store.ErrConflict) {
			return err
		}
		now, revision, err := r.s.readJob(ctx, r.id)
		switch {
		case err != nil:
			return err
		case revision == r.revision:
			if !tick.Sleep(ctx, jsclient.FirstPause) { // the conflicting write is not visible yet
				return context.Cause(ctx)
			}
		case revision == 0 || now.Owner != r.Owner:
			return errJobTaken
		default:
			r.revision, r.State = revision, now.State // the job was cancelled
		}
	}
}

var errJobTaken = errors.New("another node is running the job")
