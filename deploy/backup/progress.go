package backup

import (
	"fmt"
	"sync"
	"time"
)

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

// counted returns a number with the singular or plural of its noun.
func counted[N int | uint64](n N, one, many string) string {
	if n == 1 {
		return "1 " + one
	}
	return fmt.Sprintf("%d %s", n, many)
}
