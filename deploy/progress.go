package deploy

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"dms/tenancy/streams"
)

const (
	logProgressEvery = 30 * time.Second
	recoveryPoll     = 5 * time.Second
)

// progress describes a long startup step for /readyz, the cluster status and the log.
type progress struct {
	mu     sync.Mutex
	text   string
	logged time.Time
}

func (p *progress) set(log *slog.Logger, text string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.text = text; time.Since(p.logged) >= logProgressEvery {
		p.logged = time.Now()
		log.Info("startup in progress", "progress", text)
	}
}

func (p *progress) clear() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.text = ""
}

// describe appends the progress, if there is any, to the name of a state.
func (p *progress) describe(state string) string {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.text == "" {
		return state
	}
	return state + ": " + p.text
}

// reportRecovery reports how much the process has read, until done is called. The server itself reports nothing while it
// recovers a stream.
func (n *Node) reportRecovery() (done func()) {
	ctx, cancel := context.WithCancel(n.background.ctx)
	began, before := time.Now(), bytesRead()
	wait := n.background.start(func(context.Context) {
		for streams.Sleep(ctx, recoveryPoll) {
			text := fmt.Sprintf("recovering stored data for %v", time.Since(began).Round(time.Second))
			if read := bytesRead() - before; read > 0 {
				text += fmt.Sprintf(", %d MiB read", read>>20)
			}
			n.progress.set(n.log, text)
		}
	})
	return func() {
		cancel()
		wait()
		n.progress.clear()
	}
}
