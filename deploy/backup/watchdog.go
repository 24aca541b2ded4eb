package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"dms/deploy/backup/backupstore"
	"dms/tenancy/base/tick"
)

// silenceLimit is how long a node may neither send nor accept data. For a backup, it exceeds the node's own limits.
var silenceLimit = 2 * time.Minute

// errStalled ends a silent request while the service responds to others. A retry may succeed, for example through another node.
var errStalled = errors.New("the request has stalled")

// watchdog cancels a request to a node that has stopped responding. It counts only the time spent waiting for the node.
type watchdog struct {
	waitingSince atomic.Pointer[time.Time] // nil while the client itself works
}

func (w *watchdog) setWaiting(waiting bool) {
	if waiting {
		w.waitingSince.Store(new(time.Now()))
	} else {
		w.waitingSince.Store(nil)
	}
}

// watch returns the reason to cancel the request, or nil when ctx ends. A restore waits for replication in silence, so a patient
// request continues for up to finishLimit while the service responds to probes.
func (w *watchdog) watch(ctx context.Context, c *Client, limit time.Duration, patient bool) error {
	for pause := limit; ; {
		if !tick.Sleep(ctx, pause) {
			return nil
		}
		since := w.waitingSince.Load()
		if pause = limit; since == nil {
			continue
		}
		if silent := time.Since(*since); silent < limit {
			pause -= silent
			continue
		}
		responds := c.responds(ctx, limit/4)
		switch silent := time.Since(*since); {
		case ctx.Err() != nil, w.waitingSince.Load() != since:
		case !responds:
			return fmt.Errorf("%s: %w for %s", c.URL, backupstore.ErrUnresponsive, limit)
		case !patient || silent > finishLimit:
			return fmt.Errorf("%s: %w", c.URL, errStalled)
		default:
			c.Notify(fmt.Sprintf("still waiting for %s after %s", c.URL, silent.Round(time.Second)))
		}
	}
}

// responds reports whether the service lists its projects within the limit. A single failure may be that of another node.
func (c *Client) responds(ctx context.Context, limit time.Duration) bool {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for !c.probe(ctx) {
		if !tick.Sleep(ctx, limit/10) {
			return false
		}
	}
	return true
}

func (c *Client) probe(ctx context.Context) bool {
	r, err := c.newRequest(ctx, http.MethodGet, "", nil)
	if err != nil {
		return false
	}
	response, err := c.send(r)
	if err != nil {
		return false
	}
	_ = response.Body.Close() // only the status matters
	return response.StatusCode == http.StatusOK
}

// sendWatched is send with a watchdog, which runs until the response body is closed.
func (c *Client) sendWatched(r *http.Request, patient bool) (*http.Response, error) {
	ctx, cancel := context.WithCancelCause(r.Context())
	w, limit := &watchdog{}, silenceLimit
	w.setWaiting(true)
	go func() { cancel(w.watch(ctx, c, limit, patient)) }()
	if r = r.WithContext(ctx); r.Body != nil {
		r.Body = watchedRequest{r.Body, w}
	}
	response, err := c.send(r)
	if err != nil {
		err = cmp.Or(context.Cause(ctx), err)
		cancel(nil)
		return nil, err
	}
	w.setWaiting(false)
	response.Body = watchedResponse{response.Body, w, ctx, cancel}
	return response, nil
}

// watchedRequest waits for the node between its reads.
type watchedRequest struct {
	io.ReadCloser
	*watchdog
}

func (b watchedRequest) Read(p []byte) (int, error) {
	b.setWaiting(false)
	defer b.setWaiting(true)
	return b.ReadCloser.Read(p)
}

// watchedResponse waits for the node during its reads.
type watchedResponse struct {
	io.ReadCloser
	*watchdog
	ctx    context.Context
	cancel context.CancelCauseFunc
}

func (b watchedResponse) Read(p []byte) (int, error) {
	b.setWaiting(true)
	defer b.setWaiting(false)
	n, err := b.ReadCloser.Read(p)
	if err != nil && !errors.Is(err, io.EOF) {
		err = cmp.Or(context.Cause(b.ctx), err)
	}
	return n, err
}

func (b watchedResponse) Close() error {
	defer b.cancel(nil)
	return b.ReadCloser.Close()
}

// progressEvery is the shortest interval between two progress lines.
var progressEvery = 2 * time.Second

// progress reports how many bytes of a backup's files have been processed. It is safe for concurrent use.
type progress struct {
	notify func(string)
	label  string
	total  int64 // 0 if unknown

	mu   sync.Mutex
	done int64
	told time.Time
}

func newProgress(notify func(string), label string, all []*Stream) *progress {
	p := &progress{notify: notify, label: label, told: time.Now()}
	for _, s := range all {
		for _, part := range s.Parts {
			p.total += part.Size
		}
	}
	return p
}

func (p *progress) add(bytes int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.done += bytes; time.Since(p.told) < progressEvery {
		return
	}
	p.told = time.Now()
	if done := min(p.done, p.total); p.total > 0 { // retries count twice
		p.notify(fmt.Sprintf("%s %s of %s (%d%%)", p.label, megabytes(done), megabytes(p.total), 100*done/p.total))
	} else {
		p.notify(p.label + " " + megabytes(p.done))
	}
}

func megabytes(n int64) string { return fmt.Sprintf("%.1f MB", float64(n)/1e6) }

func counted[N int | uint64](n N, one, many string) string {
	if n == 1 {
		return "1 " + one
	}
	return fmt.Sprintf("%d %s", n, many)
}
