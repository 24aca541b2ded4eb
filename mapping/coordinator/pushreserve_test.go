package coordinator

import (
	"testing"
	"time"

	"dms/mapping/domain"
	"dms/mapping/groupstate"
	"dms/mapping/store"
)

func TestARequestUsesOnlyAReservationThatOutlastsIt(t *testing.T) {
	const timeout = 15 * time.Second
	now := time.UnixMilli(1e12)
	leasedAgo := func(d time.Duration) int64 { return now.Add(timeout + pushLeaseMargin - d).UnixMilli() }
	recent, older := reservation{2, leasedAgo(time.Millisecond)}, reservation{3, leasedAgo(time.Second)}
	expiring, small := reservation{2, leasedAgo(pushLeaseMargin)}, reservation{1, recent.until}
	for name, c := range map[string]struct {
		stored, writing reservation
		mode            domain.Mode
		rate            float64
		running         int
		want            int64 // the grant's deadline, or 0 if it needs a write
	}{
		"within both":                 {stored: older, writing: recent, want: older.until},
		"the running write is older":  {stored: recent, writing: older, want: older.until},
		"a high rate":                 {stored: recent, writing: recent, rate: 10, want: recent.until},
		"too few are stored":          {stored: small, writing: recent},
		"too few are being written":   {stored: recent, writing: small},
		"a stored lease expires":      {stored: expiring, writing: recent},
		"a written lease expires":     {stored: recent, writing: expiring},
		"a low rate":                  {stored: recent, writing: recent, rate: 9},
		"a skipped message's request": {stored: recent, writing: recent, running: 2},
		"FIFO":                        {stored: recent, writing: recent, mode: domain.FIFO},
	} {
		buf := &readBuffer{State: groupstate.New(false)}
		buf.Read(1, 0, true, 0)
		buf.Read(2, 0, true, 0)
		buf.Lease(0, 1<<40, now.UnixMilli(), leasedAgo(0), []uint64{1, 2})
		q := &store.Queue{}
		if q.Mode = domain.Normal; c.mode == domain.FIFO {
			q.Mode = c.mode
		}
		g := &servedGroup{coord: &Coordinator{Queue: q}, buffers: map[domain.Kind]*readBuffer{domain.Live: buf}}
		g.gate.configure(domain.DeliveryPolicy{MaxInFlight: 4, Rate: c.rate}, now)
		g.forwarder = &forwarder{group: g, http: &pusher{stored: c.stored, writing: c.writing, current: &pushTarget{HTTPTarget: domain.HTTPTarget{Timeout: timeout}}}}
		g.forwarder.http.requests = make([]*pushRequest, c.running)
		deadline, used := g.reservedDeadline(leasedAgo(0), now)
		if used != (c.want != 0) || used && deadline != c.want || !used && deadline != leasedAgo(0) {
			t.Errorf("%s: used is %v, with the deadline %d; want %d", name, used, deadline, c.want)
		}
	}
}
