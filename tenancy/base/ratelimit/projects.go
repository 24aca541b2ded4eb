package ratelimit

import (
	"strconv"
	"time"

	"dms/tenancy"

	lru "github.com/hashicorp/golang-lru/v2"
	"golang.org/x/time/rate"
)

// maxProjects is how many projects are kept. The least recently used one is evicted first.
const maxProjects = 10_000

// Projects limits the requests and bytes of each project on this node. It is safe for concurrent use.
type Projects struct {
	requests, bytes int // per second, and at once; 0 is no limit
	policy          string
	buckets         *lru.Cache[tenancy.ProjectID, buckets]
}

type buckets struct{ requests, bytes *rate.Limiter }

// NewProjects allows the given requests and bytes per second, and a second's worth at once. 0 means no limit.
func NewProjects(requests, bytes int) *Projects {
	cache, _ := lru.New[tenancy.ProjectID, buckets](maxProjects) // the size is valid
	return &Projects{requests: requests, bytes: bytes, policy: `"project";q=` + strconv.Itoa(requests) + `;w=1`, buckets: cache}
}

// Verdict reports whether a request is admitted.
type Verdict struct {
	OK        bool
	Remaining int           // requests that are left in the bucket
	Wait      time.Duration // until a request may succeed, if OK is false
}

// Admit counts a request of the project. A project that has used too many bytes must wait.
func (p *Projects) Admit(id tenancy.ProjectID, now time.Time) Verdict {
	if p.requests == 0 && p.bytes == 0 {
		return Verdict{OK: true}
	}
	b := p.of(id)
	if p.bytes > 0 {
		if wait := timeUntil(b.bytes, 0, now); wait > 0 {
			return Verdict{Wait: wait}
		}
	}
	if p.requests == 0 {
		return Verdict{OK: true}
	}
	if !b.requests.AllowN(now, 1) {
		return Verdict{Wait: timeUntil(b.requests, 1, now)}
	}
	return Verdict{OK: true, Remaining: max(int(b.requests.TokensAt(now)), 0)}
}

// Refund undoes Admit.
func (p *Projects) Refund(id tenancy.ProjectID, now time.Time) {
	if p.requests > 0 {
		p.of(id).requests.ReserveN(now, -1)
	}
}

// Charge counts the bytes of a request and its response. They are known only at the end, so a project can overdraw, and then waits.
func (p *Projects) Charge(id tenancy.ProjectID, bytes int64, now time.Time) {
	if p.bytes == 0 || bytes <= 0 {
		return
	}
	b := p.of(id).bytes
	// A reservation cannot be larger than the limit.
	for ; bytes > 0; bytes -= int64(p.bytes) {
		b.ReserveN(now, int(min(bytes, int64(p.bytes))))
	}
}

// Policy returns the value of RateLimit-Policy, "" if requests have no limit.
func (p *Projects) Policy() string {
	if p.requests == 0 {
		return ""
	}
	return p.policy
}

// Field returns the value of RateLimit, or "" without a limit; see draft-ietf-httpapi-ratelimit-headers-11.
func (p *Projects) Field(v Verdict) string {
	if p.requests == 0 {
		return ""
	}
	return `"project";r=` + strconv.Itoa(v.Remaining) + ";t=" + strconv.FormatInt(max(Seconds(v.Wait), 1), 10)
}

// Seconds returns a time in whole seconds, rounded up.
func Seconds(d time.Duration) int64 { return int64((d + time.Second - 1) / time.Second) }

func (p *Projects) of(id tenancy.ProjectID) buckets {
	return getOrAdd(p.buckets, id, func() buckets {
		return buckets{rate.NewLimiter(rate.Limit(p.requests), p.requests), rate.NewLimiter(rate.Limit(p.bytes), p.bytes)}
	})
}
