package consumers

import (
	"time"

	"dms/mapping/domain"
)

// Update is a change of a batch in flight. Unless this node delivered the batch, it notifies the others.
type Update struct {
	Batch   string `json:"batch"`
	Indexes uint16 `json:"places"` // in the batch, as bits
	// Offset is the index of the lowest bit, a multiple of domain.MaxBatch.
	Offset int `json:"offset,omitempty"`
	// Until is when the messages are redelivered, in Unix milliseconds, or 0 if they are no longer in flight.
	Until int64 `json:"until,omitempty"`
}

// Whole means all indexes that one Update covers.
const Whole = 1<<domain.MaxBatch - 1

// maxNews limits the changes for the other nodes, which get them every second in one message of at most about 300 KiB.
const maxNews = 5_000

// Notify records a change that was made through this node.
func (m *Memory) Notify(w Update) {
	m.mu.Lock()
	defer m.mu.Unlock()
	// If a change is lost, the messages count as in flight until their time ends.
	if !m.change(w) && len(m.news) < maxNews {
		m.news = append(m.news, w)
	}
}

// OnReport records changes that were made through other nodes.
func (m *Memory) OnReport(updates []Update) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, w := range updates {
		m.change(w)
	}
}

// News returns the changes for the other nodes, each once.
func (m *Memory) News() []Update {
	m.mu.Lock()
	defer m.mu.Unlock()
	news := m.news
	m.news = nil
	return news
}

// change reports whether this node knows the batch.
func (m *Memory) change(w Update) bool {
	h := m.held[w.Batch]
	if h == nil {
		return false
	}
	for place := range h.until {
		if place >= w.Offset && w.Indexes&(1<<(place-w.Offset)) != 0 && h.until[place] != 0 {
			h.until[place] = w.Until
		}
	}
	if n, _ := h.inFlight(time.Now()); n == 0 {
		m.release(w.Batch, h)
	}
	return true
}
