package jsclient

import (
	"context"
	"sync"
	"time"
)

// ResponseTimes estimates, as in RFC 6298, how long JetStream takes to confirm one project's writes of one kind on this node. Retrying too
// early would make overload worse.
type ResponseTimes struct {
	mu           sync.Mutex
	mean, spread time.Duration
	running      int        // calls
	coalesced    *coalescer // of the client that makes the calls, or nil
}

// RetryDuringElection is like the package-level function, but gives each attempt as much time as most requests took lately.
func (p *ResponseTimes) RetryDuringElection(ctx context.Context, f func(context.Context) error) error {
	begin := time.Now()
	p.addRunning(1)
	defer p.addRunning(-1)
	err := retryWith(ctx, p.Limit, f)
	if err == nil {
		p.Observe(time.Since(begin))
	}
	return err
}

// Limit returns the time limit of an attempt. It is that of attemptLimit, or longer.
func (p *ResponseTimes) Limit(number int, left time.Duration) time.Duration {
	return max(p.coalesced.attemptLimit(number, left), min(p.usualMost(), left-lastAttempt))
}

func (p *ResponseTimes) addRunning(n int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.running += n
}

// longestTurn is how long storage that is overloaded may need for each call that is ahead of another one.
const longestTurn = 100 * time.Millisecond

// longest is the longest time that storage itself explains. More than that is a wait for a new leader.
func (p *ResponseTimes) longest() time.Duration {
	return max(longestAttempt, time.Duration(p.running)*longestTurn)
}

// Observe adds a measurement. Concurrent calls depend on each other, so they count as one. Source: RFC 7323, appendix G.
func (p *ResponseTimes) Observe(took time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	took = min(took, p.longest())
	if p.mean == 0 {
		p.mean, p.spread = took, took/2
		return
	}
	alike := time.Duration(max(1, p.running/2))
	p.spread += ((took - p.mean).Abs() - p.spread) / (4 * alike)
	p.mean += (took - p.mean) / (8 * alike)
}

// usualMost returns the time within which nearly all replies come. After that a reply is probably lost.
func (p *ResponseTimes) usualMost() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	return min(p.mean+4*p.spread, p.longest())
}
