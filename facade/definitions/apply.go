package definitions

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"dms/mapping/domain"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/panics"
)

type Options struct {
	DryRun bool
	// Check makes a dry run accept secrets without a value, and a caller without the manage permission.
	Check bool
	// Prune, unless empty, removes the owner's extras. It is the Result.Prune of the last request; a dry run accepts any value.
	Prune string
	// DeleteMessages confirms the loss of the messages in the objects for which that plan has shown some.
	DeleteMessages bool
	// Adopt, unless empty, is the present owner of objects that the file names and takes over, or NoOwner.
	Adopt string
	// Budget, unless zero, is the time after which no further object is started. At least one always is.
	// An object with many steps, such as a topic with its subscriptions, is left unfinished after three times as long.
	Budget time.Duration
	// Reserve, unless nil, charges memory to the project before it is allocated.
	Reserve func(bytes int64) (release func(), _ error)
}

// Result lists the changes that a file requires.
type Result struct {
	DryRun   bool     `json:"dry_run"`
	Changes  []Change `json:"changes"`
	Extra    []*Extra `json:"extra"`
	Warnings []string `json:"warnings"`
	// Prune is the Options.Prune of the next request.
	Prune string `json:"prune,omitempty"`
	// Remaining counts the objects that are not finished. Applying the file again continues with them.
	Remaining int `json:"remaining"`
	// Queues are those that may have been written to, also after an error.
	Queues []domain.QueueID `json:"-"`
	// Writes is false if the project already matches the file.
	Writes bool `json:"-"`
}

// StepError is a failure after validation. Other steps may have been applied.
type StepError struct {
	Object string
	Err    error
}

func (e *StepError) Error() string { return e.Object + ": " + e.Err.Error() }
func (e *StepError) Unwrap() error { return e.Err }

// prepare parses and plans a file in the project's turn.
func (p Project) prepare(ctx context.Context, file []byte, o Options, m *meter) (*plan, error) {
	end, err := p.Turns.take(ctx, p.ID)
	if err != nil {
		return nil, err
	}
	defer end()
	file, values := unwrap(file)
	f, err := parse(ctx, file, values, o.Check, m)
	if err != nil {
		return nil, err
	}
	return newPlan(ctx, p, f, o, m, problems{oneLine: !bytes.Contains(bytes.TrimSpace(file), []byte("\n"))})
}

// Apply creates and updates the objects of a YAML or JSON file. It deletes objects only if it prunes.
func (p Project) Apply(ctx context.Context, file []byte, o Options) (Result, error) {
	o.DryRun = o.DryRun || o.Check
	m := &meter{reserve: o.Reserve}
	defer m.close()
	planned, err := p.prepare(ctx, file, o, m)
	if err == nil {
		err = planned.countMessages(ctx)
	}
	if err != nil {
		return Result{}, err
	}
	r := Result{DryRun: o.DryRun, Changes: []Change{}, Extra: append([]*Extra{}, planned.extras...), Warnings: planned.warnings.list()}
	rank := func(e *Extra) string { return fmt.Sprint(e.Action == Keep, !e.Drift) } // removals first, then other drift
	slices.SortStableFunc(r.Extra, func(a, b *Extra) int { return cmp.Compare(rank(a), rank(b)) })
	for _, it := range planned.items {
		if it.Action != Delete {
			r.Changes = append(r.Changes, it.Change)
		}
	}
	if o.DryRun {
		if planned.prune && !o.Check {
			r.Prune = planned.token(func(e *Extra) bool { return e.Messages > 0 || e.pushes })
		}
		return r, nil
	}
	if planned.prune {
		if err := planned.confirm(o.Prune, o.DeleteMessages); err != nil {
			return Result{}, err
		}
	}
	confirmed := planned
	_, before := planned.pending()
	r.Writes = before > 0
	r.Queues, err = planned.run(ctx, o.Budget)
	if errors.Is(err, &errcode.Error{Code: errcode.QueueExists}) || errors.Is(err, &errcode.Error{Code: errcode.GroupExists}) {
		// Another client has just created the object. Continue only if a new plan is shorter, so that callers cannot loop.
		if next, failure := p.prepare(ctx, file, o, m); failure == nil {
			if _, after := next.pending(); after < before {
				planned, err = next, nil
			}
		}
	}
	if r.Remaining, _ = planned.pending(); err == nil && r.Remaining > 0 && planned.prune {
		if planned, err = p.prepare(ctx, file, o, m); err == nil {
			r.Prune, err = confirmed.continuation(planned)
		}
	}
	return r, err
}

// pending counts the unfinished objects and their steps.
func (p *plan) pending() (objects, steps int) {
	for _, it := range p.items {
		n := len(slices.Concat(it.steps[:]...))
		objects, steps = objects+min(n, 1), steps+n
	}
	return objects, steps
}

// run executes steps and removes the finished ones. After an error it lets running steps finish, but starts no others.
func (p *plan) run(ctx context.Context, budget time.Duration) (written []domain.QueueID, _ error) {
	var mu sync.Mutex
	var deadline time.Time
	for when := range phases {
		running, failed := panics.WithContext(ctx)
		running.SetLimit(concurrency)
		for _, it := range p.items {
			switch {
			case len(it.steps[when]) == 0:
				continue
			case deadline.IsZero():
				deadline = time.Now().Add(budget)
			case failed.Err() != nil, budget > 0 && time.Now().After(deadline):
				err := running.Wait()
				return written, err
			}
			running.Go(func() error {
				err := it.run(ctx, when, func() bool { return budget > 0 && time.Since(deadline) > 2*budget })
				mu.Lock()
				defer mu.Unlock()
				if q := it.queue; q != nil && q.Ref.Queue != "" && !slices.Contains(written, q.Ref.Queue) {
					written = append(written, q.Ref.Queue)
				}
				return err
			})
		}
		if err := running.Wait(); err != nil {
			return written, err
		}
	}
	return written, nil
}

func (it *item) run(ctx context.Context, when phase, overdue func() bool) error {
	for first := true; len(it.steps[when]) > 0 && (first || !overdue()); first = false {
		if err := it.steps[when][0](ctx); err != nil {
			return &StepError{it.String(), err}
		}
		it.steps[when] = it.steps[when][1:]
	}
	return nil
}
