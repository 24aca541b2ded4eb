package node

import (
	"cmp"
	"context"
	"errors"
	"io"
	"log/slog"
	"os"
	"time"

	"dms/deploy/config"
	"dms/deploy/engine"
	"dms/deploy/membership"
	"dms/deploy/memory"
	"dms/deploy/node/servers"

	"github.com/coreos/go-systemd/v22/daemon"
)

// Start waits for a quorum and starts the API. It returns when the node serves requests, ctx ends or the node fails.
func (n *Node) Start(ctx context.Context) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.started {
		return errStarted
	}
	n.started = true
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer context.AfterFunc(n.background.Context, func() { cancel(errStopped) })()
	defer context.AfterFunc(n.state.failure, func() { cancel(context.Cause(n.state.failure)) })()

	n.log.Info("waiting for the cluster", "api", n.URL(), "admin", n.AdminURL())
	if err := n.startComponents(ctx); err != nil {
		return cmp.Or(context.Cause(n.state.failure), err)
	}
	n.log.Info("ready", "api", n.URL(), "admin", n.AdminURL())
	return nil
}

// Stop drains the API, closes all connections and transfers stream leadership to other nodes. If ctx ends first, the
// error names the interrupted components. Stop may be called before or during Start, and more than once.
func (n *Node) Stop(ctx context.Context) error {
	n.state.draining.Store(true)
	n.finishPushRequests(ctx)
	n.background.Cancel(errStopped)
	n.mu.Lock()
	defer n.mu.Unlock()
	n.started = true
	return errors.Join(n.steps.undo(ctx), n.background.Wait())
}

// finishPushRequests waits for running requests to HTTP targets, for at most three quarters of the time left in ctx, while the node keeps
// serving. A failed node does not wait, because it may be unable to record the results.
func (n *Node) finishPushRequests(ctx context.Context) {
	r := n.running.Load()
	failure := context.Cause(n.state.failure)
	failed := failure != nil && !errors.Is(failure, membership.ErrLeft) // a retired node is healthy
	if r == nil || failed {
		return
	}
	if deadline, ok := ctx.Deadline(); ok {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, time.Until(deadline)*3/4)
		defer cancel()
	}
	r.queues.broker.Node.FinishPushRequests(ctx)
}

// Run starts the node, calls ready once it serves requests, and stops it when ctx ends or the node fails. After
// ErrStuck the process must exit: Run stops nothing then, because components that wait for storage would block forever.
func (n *Node) Run(ctx context.Context, ready func() error) error {
	err := n.Start(ctx)
	switch {
	case err == nil:
		if err = ready(); err == nil {
			n.notifySystemd(daemon.SdNotifyReady)
			err = n.wait(ctx)
		}
	case ctx.Err() != nil, errors.Is(err, membership.ErrLeft):
		err = nil // a requested stop or removal during startup is not an error
	}
	if errors.Is(err, ErrStuck) {
		return err
	}
	stopping, cancel := context.WithTimeout(context.WithoutCancel(ctx), n.config.Stop.Limit)
	defer cancel()
	if err != nil {
		n.log.Error("node failed; shutting down", "err", err)
	} else {
		n.log.Info("shutting down")
		err = n.announceShutdown(min(n.config.Stop.Drain, n.config.Stop.Limit/2))
	}
	return errors.Join(err, n.Stop(stopping))
}

// announceShutdown keeps serving for d while /readyz reports draining, and asks clients to close their connections.
func (n *Node) announceShutdown(d time.Duration) error {
	n.state.draining.Store(true)
	n.notifySystemd(daemon.SdNotifyStopping)
	if n.running.Load() == nil {
		return nil // the API never started, so there is nothing to drain
	}
	select {
	case err := <-n.state.failed:
		return err
	case <-time.After(d):
		return nil
	}
}

// notifySystemd reports the service's state to systemd. It does nothing outside systemd.
func (n *Node) notifySystemd(state string) {
	if _, err := daemon.SdNotify(false, state); err != nil {
		n.log.Warn("failed to notify systemd", "err", err)
	}
}

func (n *Node) wait(ctx context.Context) error {
	select {
	case <-ctx.Done():
		return nil
	case err := <-n.state.failed:
		if errors.Is(err, membership.ErrLeft) {
			return nil // an operator retired the node
		}
		return err
	}
}

// ErrStuck means that the embedded NATS server cannot be shut down. The process must exit, and can be restarted immediately.
var ErrStuck = engine.ErrStuck

// permanentError is a failure to start that a restart by systemd cannot fix.
type permanentError struct{ error }

func (permanentError) NeedsOperator()  {}
func (e permanentError) Unwrap() error { return e.error }

// Serve runs a node as the main task of a process. c is the configuration loaded from path, and logs go to w. Each
// signal on reload reloads the file. If the embedded server is stuck, Serve calls reexec to replace the process.
func Serve(ctx context.Context, path string, c config.Config, w io.Writer, reload <-chan os.Signal, reexec func() error) error {
	var level slog.LevelVar
	log, err := newLogger(c.Log, w, &level)
	if err != nil {
		return err
	}
	for _, warning := range c.Warnings(path) {
		log.WarnContext(ctx, "the configuration may have a mistake", "warning", warning)
	}
	defer memory.TuneCollector(servers.MemoryBudget(c))()
	n, err := New(ctx, c, log)
	if err != nil {
		// The listen addresses are not checked: one may still appear, or become free.
		if os.Getenv("NOTIFY_SOCKET") != "" && (errors.Is(err, os.ErrPermission) || checkStorage(c) != nil) {
			return permanentError{err}
		}
		return err
	}
	n.background.Go(func(ctx context.Context) {
		for {
			select {
			case <-reload:
				n.reload(ctx, path, &level)
			case <-ctx.Done():
				return
			}
		}
	})
	err = n.Run(ctx, func() error { return nil })
	if errors.Is(err, ErrStuck) && ctx.Err() == nil {
		log.Error("re-executing the process", "err", err)
		err = errors.Join(err, reexec())
	}
	return err
}
