package readiness

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"dms/deploy/node/task"
	"dms/tenancy/base/tick"
)

const (
	logProgressEvery = 30 * time.Second
	recoveryPoll     = 5 * time.Second
)

// Progress describes a long startup step for /readyz, the cluster status and the log.
type Progress struct {
	mu     sync.Mutex
	text   string
	logged time.Time
}

// Set records the progress, and logs it at most every logProgressEvery.
func (p *Progress) Set(log *slog.Logger, text string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.text = text; time.Since(p.logged) >= logProgressEvery {
		p.logged = time.Now()
		log.Info("startup in progress", "progress", text)
	}
}

func (p *Progress) Clear() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.text = ""
}

// Describe appends the progress, if there is any, to the name of a state.
func (p *Progress) Describe(state string) string {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.text == "" {
		return state
	}
	return state + ": " + p.text
}

// ReportRecovery reports how much the process has read until done is called, because the server is silent during recovery.
func (p *Progress) ReportRecovery(tasks *task.Group, log *slog.Logger) (done func()) {
	ctx, cancel := context.WithCancel(tasks.Context)
	began, before := time.Now(), bytesRead()
	wait := tasks.Go(func(context.Context) {
		for tick.Sleep(ctx, recoveryPoll) {
			text := fmt.Sprintf("recovering stored data for %v", time.Since(began).Round(time.Second))
			if read := bytesRead() - before; read > 0 {
				text += fmt.Sprintf(", %d MiB read", read>>20)
			}
			p.Set(log, text)
		}
	})
	return func() {
		cancel()
		wait()
		p.Clear()
	}
}
