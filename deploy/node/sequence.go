package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"
)

// slowStartAfter is how long a step may take before a warning names it.
const slowStartAfter = 30 * time.Second

// sequence records the steps of a node's startup, so that shutdown can undo them in reverse order. A step looks like this:
//
//	s.begin("name")
//	thing, err := open(dependencies)
//	if err != nil {
//		return err
//	}
//	s.onClose(thing.Close)
//
// Code that fails needs no cleanup of its own, because Node.Stop undoes the steps so far. A sequence is not safe for concurrent use.
type sequence struct {
	log   *slog.Logger
	steps []step
	slow  *time.Timer // warns about the current step; nil before the first
}

type step struct {
	name string
	stop stop // nil if there is nothing to undo
}

// stop shuts down a component, within the deadline of the context.
type stop func(context.Context) error

// begin ends the current step, and starts the next one. The name appears in logs and in errors of the shutdown.
func (s *sequence) begin(name string) {
	s.end()
	s.steps = append(s.steps, step{name: name})
	s.slow = time.AfterFunc(slowStartAfter, func() { s.log.Warn("startup is slow", "part", name) })
}

// end ends the current step without starting another.
func (s *sequence) end() {
	if s.slow != nil {
		s.slow.Stop()
	}
}

// onStop sets the function that undoes the current step. A step has at most one.
func (s *sequence) onStop(f stop) { s.steps[len(s.steps)-1].stop = f }

// onClose is onStop for a function that takes no deadline and cannot fail. It ignores nil.
func (s *sequence) onClose(f func()) {
	if f != nil {
		s.onStop(func(context.Context) error {
			f()
			return nil
		})
	}
}

// serve is a whole step for a service that nothing else depends on. If start returns a stop function together with an error,
// shutdown still calls it.
func (s *sequence) serve(name string, start func() (stop func(), err error)) error {
	s.begin(name)
	end, err := start()
	s.onClose(end)
	return err
}

// undo calls each stop function once, in reverse order, and continues after errors. All share the deadline of ctx.
func (s *sequence) undo(ctx context.Context) error {
	var errs []error
	for len(s.steps) > 0 {
		last := s.steps[len(s.steps)-1]
		s.steps = s.steps[:len(s.steps)-1]
		if last.stop == nil {
			continue
		}
		began := time.Now()
		err := last.stop(ctx)
		if err != nil {
			errs = append(errs, fmt.Errorf("stop %s: %w", last.name, err))
		}
		s.log.Debug("stopped", "part", last.name, "took", time.Since(began), "clean", err == nil)
	}
	return errors.Join(errs...)
}
