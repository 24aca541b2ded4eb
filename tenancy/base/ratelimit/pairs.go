package ratelimit

import (
	"time"

	"dms/tenancy"

	lru "github.com/hashicorp/golang-lru/v2"
	"golang.org/x/time/rate"
)

// Pairs limits how often one project does something to another. It is safe for concurrent use.
type Pairs struct {
	every time.Duration
	burst int
	all   *lru.Cache[[2]tenancy.ProjectID, *rate.Limiter]
}

// NewPairs allows each pair burst events at once, and then one in each period.
func NewPairs(every time.Duration, burst int) *Pairs {
	all, _ := lru.New[[2]tenancy.ProjectID, *rate.Limiter](maxSources) // the size is valid
	return &Pairs{every, burst, all}
}

// Allow counts an event, and reports whether it is within the limit.
func (p *Pairs) Allow(from, to tenancy.ProjectID, now time.Time) bool {
	return getOrAdd(p.all, [2]tenancy.ProjectID{from, to}, func() *rate.Limiter { return rate.NewLimiter(rate.Every(p.every), p.burst) }).AllowN(now, 1)
}
