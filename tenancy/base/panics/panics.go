// Package panics confines a panic to the work of one project. Such work fails over, so a panic that ended the process would end
// one node after the other.
//
// Recover only where the work releases its locks and slots with defer, and where its state is discarded afterwards.
package panics

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"runtime/debug"
	"strings"
	"sync/atomic"

	"golang.org/x/sync/errgroup"
)

// ErrPanicked is the result of work that has panicked. Tenants may see it, so it has no details.
var ErrPanicked = errors.New("internal error; see the node's log")

var count atomic.Int64

// Count returns the number of panics that this process has recovered from.
func Count() int64 { return count.Load() }

type captured struct {
	value, stack string
	logged       atomic.Bool
}

func (c *captured) Error() string { return "panic: " + c.value + "\n" + c.stack }

// Capture counts the result of recover, and returns it with its stack. A panic with the returned error is not counted again.
func Capture(v any) error { return capture(v) }

func capture(v any) *captured {
	if c, ok := v.(*captured); ok {
		return c
	}
	c := &captured{value: fmt.Sprint(v), stack: string(debug.Stack())}
	if strings.Contains(c.stack, "\ngithub.com/nats-io/nats-server/") { // the embedded server may have left a lock held
		crash(c)
	}
	count.Add(1)
	return c
}

// crash panics where nothing can recover.
func crash(c *captured) {
	go func() { panic(c) }()
	select {}
}

// Fatal ends the process after a panic, even if a caller recovers. Defer it in code that changes state which all projects share.
func Fatal() {
	if v := recover(); v != nil {
		crash(capture(v))
	}
}

// Report counts and logs the result of recover, unless that has been done. attrs are as for slog.Logger.Error.
func Report(log *slog.Logger, work string, v any, attrs ...any) {
	if c := capture(v); !c.logged.Swap(true) {
		log.With(attrs...).Error("recovered from a panic", "work", work, "panic", c.value, "stack", c.stack)
	}
}

// Recover stops and reports a panic, and then sets *err to ErrPanicked unless err is nil. It must be deferred directly.
func Recover(log *slog.Logger, work string, err *error) {
	if v := recover(); v != nil {
		if Report(log, work, v); err != nil {
			*err = ErrPanicked
		}
	}
}

// Group is an errgroup.Group that passes a panic on to the caller of Wait, which owns the affected state. The zero value is ready.
type Group struct {
	group  errgroup.Group
	cancel context.CancelCauseFunc
	err    atomic.Pointer[error]
	panic  atomic.Pointer[captured]
}

// WithContext returns a group, and a context that ends with the first error or panic, or when Wait returns.
func WithContext(ctx context.Context) (*Group, context.Context) {
	ctx, cancel := context.WithCancelCause(ctx)
	return &Group{cancel: cancel}, ctx
}

func (g *Group) SetLimit(n int) { g.group.SetLimit(n) }

func (g *Group) Go(f func() error) {
	g.group.Go(func() error {
		defer func() {
			if v := recover(); v != nil {
				g.panic.CompareAndSwap(nil, capture(v))
				g.fail(ErrPanicked)
			}
		}()
		if err := f(); err != nil {
			g.fail(err)
		}
		return nil
	})
}

func (g *Group) fail(err error) {
	if g.err.CompareAndSwap(nil, &err) && g.cancel != nil {
		g.cancel(err)
	}
}

// Wait waits for all goroutines, and returns the first error. It panics if one of them has.
func (g *Group) Wait() error {
	_ = g.group.Wait() // fail has the errors
	if g.cancel != nil {
		g.cancel(nil)
	}
	if c := g.panic.Load(); c != nil {
		panic(c)
	}
	if err := g.err.Load(); err != nil {
		return *err
	}
	return nil
}
