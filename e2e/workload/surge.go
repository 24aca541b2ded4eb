package workload

import (
	"context"
	"net/http"
	"net/http/httptrace"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"dms/e2e/history"
)

// surgeBatch is how many messages each send of a surge has.
const surgeBatch = 10

// Surge is what came of producers that send as fast as they can, while it was measured.
type Surge struct {
	For     time.Duration
	Stored  int             // messages
	Refused int             // sends that were answered 429 or 503
	Others  map[int]int     // sends with any other answer, by its status; 0 is none
	Took    []time.Duration // of sends that were stored, the shortest first
}

// Goodput is how many messages were stored a second.
func (s Surge) Goodput() float64 { return float64(s.Stored) / s.For.Seconds() }

// Offered is how many sends were made a second.
func (s Surge) Offered() float64 {
	return float64(len(s.Took)+s.Refused+s.others()) / s.For.Seconds()
}

func (s Surge) others() (n int) {
	for _, k := range s.Others {
		n += k
	}
	return n
}

func refused(status int) bool {
	return status == http.StatusTooManyRequests || status == http.StatusServiceUnavailable
}

// note counts one answer.
func (s *Surge) note(mu *sync.Mutex, status int, took time.Duration) {
	mu.Lock()
	defer mu.Unlock()
	switch {
	case status == http.StatusCreated:
		s.Stored += surgeBatch
		s.Took = append(s.Took, took)
	case refused(status):
		s.Refused++
	default:
		s.Others[status]++
	}
}

// Surge sends as fast as so many producers can, beside whatever else goes on. Who is
// refused comes again with the same when the service says so. It is measured when the time to warm up is over and all have
// connected, which takes this process seconds for thousands, and until they are told to stop.
func (w *World) Surge(ctx context.Context, name string, producers int, warm, measured time.Duration) Surge {
	var mu sync.Mutex
	got := Surge{For: measured, Others: make(map[int]int)}
	warmed := time.Now().Add(warm)
	var until atomic.Pointer[time.Time] // nil until it is measured
	load, stop := context.WithCancel(ctx)
	defer stop()
	var wg, connecting sync.WaitGroup
	connecting.Add(producers)
	for i := range producers {
		t := w.tenants[i%len(w.tenants)]
		q := t.queues[i/len(w.tenants)%len(t.queues)]
		p := &producer{caller: w.caller(t, "%s-%d", name, i), queue: q}
		p.steady = true
		wg.Go(func() {
			connected := sync.OnceFunc(connecting.Done)
			defer connected()
			// A call that has begun is ended by its own limit.
			calls := httptrace.WithClientTrace(context.WithoutCancel(ctx), &httptrace.ClientTrace{WroteRequest: func(httptrace.WroteRequestInfo) { connected() }})
			Pause(load, time.Duration(p.rng.Int64N(int64(warm)/2)))
			begin := time.Now()
			again := func(out outcome) bool {
				connected() // or it cannot
				// No wait for the others hides a send that is neither stored nor refused.
				failed := out.status != http.StatusCreated && !refused(out.status)
				if now, end := time.Now(), until.Load(); end != nil && now.Before(*end) || end == nil && failed {
					got.note(&mu, out.status, now.Sub(begin))
				}
				if !refused(out.status) {
					return false
				}
				Pause(load, out.wait)
				begin = time.Now()
				return load.Err() == nil
			}
			for load.Err() == nil {
				batch := make([]message, surgeBatch)
				for i := range batch {
					batch[i] = p.next()
				}
				begin = time.Now()
				p.sendUntil(calls, p.queue, "key-"+history.NewNonce(), batch, again)
			}
		})
	}
	connecting.Wait()
	Pause(ctx, time.Until(warmed))
	until.Store(new(time.Now().Add(measured)))
	Pause(ctx, measured)
	stop()
	wg.Wait()
	slices.Sort(got.Took)
	return got
}

// Probe sends one message after the other to a NORMAL queue and returns how long each
// took, until enough says so or the context ends.
func (w *World) Probe(ctx context.Context, name string, enough func([]time.Duration) bool) []time.Duration {
	t := w.tenants[0]
	p := &producer{caller: w.caller(t, "%s", name), queue: t.queues[0]}
	var took []time.Duration
	for ctx.Err() == nil && !enough(took) {
		begin := time.Now()
		if p.send(context.WithoutCancel(ctx), p.queue, "key-"+history.NewNonce(), []message{p.next()}) == http.StatusCreated {
			took = append(took, time.Since(begin))
		}
	}
	return took
}
