package coordinator

import (
	"cmp"
	"time"

	"dms/mapping/domain"
)

// reservation is what a journal write reserves of max_in_flight: a successor counts that many leases, and none expires before until
// (Unix milliseconds). It cannot tell that their requests have ended, so other requests can take their place without a write.
type reservation struct {
	leases int
	until  int64
}

// currentReservation returns the reservation of a write that begins now. The caller holds Coordinator.mu.
func (p *pusher) currentReservation() (r reservation) {
	for _, request := range p.requests {
		if leased, until := p.group.buffer(domain.Live).Leased(request.batch); len(leased) > 0 {
			r = reservation{r.leases + 1, min(cmp.Or(r.until, until), until)}
		}
	}
	return r
}

// reservedDeadline reports whether a new lease of an HTTP target is within the reservations of both writes that a successor may find.
// If so, it returns a deadline by which the request ends within them, and otherwise the lease's own. The caller holds Coordinator.mu.
func (g *servedGroup) reservedDeadline(deadline int64, now time.Time) (until int64, reserved bool) {
	p := g.pusher()
	if p == nil || g.coord.Queue.Mode != domain.Normal || g.gate.isSlow() {
		return deadline, false
	}
	needed := max(g.inFlight(), len(p.requests)+1) // a skip or a seek ends a lease, but not its request
	until = min(deadline, p.stored.until, p.writing.until)
	if needed > min(p.stored.leases, p.writing.leases) || time.UnixMilli(until).Sub(now) < p.current.Timeout+pushLeaseMargin/2 {
		return deadline, false
	}
	return until, true
}
