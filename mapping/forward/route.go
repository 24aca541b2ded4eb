package forward

import (
	"context"
	"sync"

	"dms/mapping/domain"
	"dms/tenancy"
)

// RouteConfig connects a Route to its group.
type RouteConfig struct {
	// Memory pays for the compiled route.
	Memory *tenancy.MemoryAccount
	// Compile is called when the route is first used, and again if its result could not be cached.
	Compile func(domain.Routing) (Selector, error)
	// OnFailure is called for each message that the filter could not evaluate. This package holds no lock during the call.
	OnFailure func(seq uint64, v domain.Verdict)
}

// A Route is one revision of a group's filter and target. It is safe for concurrent use.
type Route struct {
	domain.Routing
	ctx    context.Context
	config RouteConfig

	// mu guards compiled. It is held during compilation, so callers of Selector must not hold a coordinator's lock.
	mu       sync.Mutex
	compiled *Selector // nil until first use, and while the project has no memory for it
}

// NewRoute returns a route that releases its memory when ctx ends.
func NewRoute(ctx context.Context, r domain.Routing, c RouteConfig) *Route {
	return &Route{Routing: r, ctx: ctx, config: c}
}

// Selector compiles the route. It caches the result if that fits into the project's memory budget.
func (r *Route) Selector() (Selector, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.compiled != nil {
		return *r.compiled, nil
	}
	s, err := r.config.Compile(r.Routing)
	s.onFailure = r.config.OnFailure
	if bytes, account := r.compiledSize(), r.config.Memory; err == nil && account.TryAdd(tenancy.MemoryFilters, bytes) {
		r.compiled = &s
		context.AfterFunc(r.ctx, func() { account.Add(tenancy.MemoryFilters, -bytes) })
	}
	return s, err
}

// compiledSize estimates the bytes of the route's Selector.
func (r *Route) compiledSize() int64 {
	size := 512 + 150*len(r.Filter)
	if r.Target != nil {
		size += 40 * len(r.Target.SNS["FilterPolicy"])
	}
	return int64(size)
}
