package live

import (
	"context"
	"errors"
	"sync"
	"time"
)

type Options struct {
	// Look starts to read a subject. One goroutine polls the returned function for the current items; it must honor its context.
	Look  func(subject string) func(context.Context) Seen
	Every time.Duration // time between two reads
	// Linger is how long a subject is still read without clients, so that one that reconnects gets only what it has missed.
	Linger time.Duration
}

// Hub has a feed for each subject that clients follow. Close it.
type Hub struct {
	o    Options
	base context.Context
	stop context.CancelFunc
	work sync.WaitGroup // looking, owned by Close

	mu    sync.Mutex
	feeds map[string]*watched
}

// watched is a feed with its clients. Hub.mu guards all but the feed.
type watched struct {
	*feed
	onlookers int
	left      time.Time // when the last one left
}

func NewHub(o Options) (*Hub, error) {
	if o.Look == nil || o.Every <= 0 || o.Linger < 0 {
		return nil, errors.New("live: an option is missing or out of range")
	}
	h := &Hub{o: o, feeds: make(map[string]*watched)}
	h.base, h.stop = context.WithCancel(context.Background())
	return h, nil
}

// Close ends all reading and waits for it. Clients get no more changes.
func (h *Hub) Close() {
	h.mu.Lock()
	h.stop()
	h.mu.Unlock()
	h.work.Wait()
}

// Onlooker follows one subject for a client. Only one goroutine may use it. Call Leave at the end.
type Onlooker struct {
	h       *Hub
	subject string
	w       *watched
	at      uint64
}

// Join begins to follow a subject. mark is the last one that the client has. If it is "" or unknown, the client gets everything.
func (h *Hub) Join(subject, mark string) *Onlooker {
	h.mu.Lock()
	defer h.mu.Unlock()
	w := h.feeds[subject]
	if w == nil {
		w = &watched{feed: newFeed()}
		h.feeds[subject] = w
		if h.base.Err() == nil {
			h.work.Go(func() { h.watch(subject, w) })
		}
	}
	w.onlookers++
	return &Onlooker{h: h, subject: subject, w: w, at: w.parse(mark)}
}

func (o *Onlooker) Leave() {
	o.h.mu.Lock()
	defer o.h.mu.Unlock()
	if o.w.onlookers--; o.w.onlookers == 0 {
		o.w.left = time.Now()
	}
}

// News returns the changes since the last call, the new mark, and a channel that is closed at the next change.
func (o *Onlooker) News() (mark string, updates []Update, more <-chan struct{}) {
	o.at, updates, more = o.w.since(o.at)
	return o.w.mark(o.at), updates, more
}

// watch reads a subject until it has had no clients for a while.
func (h *Hub) watch(subject string, w *watched) {
	tick := time.NewTicker(h.o.Every)
	defer tick.Stop()
	look := h.o.Look(subject)
	for {
		w.see(look(h.base))
		select {
		case <-h.base.Done():
			return
		case <-tick.C:
		}
		h.mu.Lock()
		if w.onlookers == 0 && time.Since(w.left) > h.o.Linger {
			delete(h.feeds, subject)
			h.mu.Unlock()
			return
		}
		h.mu.Unlock()
	}
}
