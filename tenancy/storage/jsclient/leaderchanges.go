package jsclient

import (
	"errors"
	"strings"
	"sync"

	"github.com/nats-io/nats.go"
)

// Requests to a former leader get no response. The server's event about a new leader lets callers resend them at once.

// LedPrefix begins the subjects of these events. The name of the stream follows.
// Source: nats-server v2.15.4, server/jetstream_api.go, JSAdvisoryStreamLeaderElectedPre.
const LedPrefix = "$JS.EVENT.ADVISORY.STREAM.LEADER_ELECTED."

// errNewLeader ends the wait for a reply of the former leader.
var errNewLeader = errors.New("the stream's leader has changed")

// unled is an error that the next leader of a stream may end. retryWith pauses only until then.
type unled struct {
	error
	newLeader <-chan struct{}
}

func (e unled) Unwrap() error { return e.error }

// untilLed marks an error as unled if it may pass.
func untilLed(err error, newLeader <-chan struct{}) error {
	if err == nil || newLeader == nil || !IsTransient(err) {
		return err
	}
	return unled{err, newLeader}
}

// maxWatchedStreams limits the memory for streams, some of which may not exist any more.
const maxWatchedStreams = 100_000

// leaderChanges notifies callers that wait for a reply when the stream gets another leader.
type leaderChanges struct {
	streamOf func(subject string) string // maps a subject to the stream that stores it; "" means none

	mu     sync.Mutex
	change map[string]chan struct{} // by the name of the stream
}

// streamAsked returns the stream whose leader serves the subject, or "" for requests that must not be retried.
func (l *leaderChanges) streamAsked(subject string) string {
	for _, request := range [...]string{infoPrefix, msgGetPrefix} {
		if stream, ok := strings.CutPrefix(subject, request); ok {
			return stream
		}
	}
	if l.streamOf == nil {
		return ""
	}
	return l.streamOf(subject)
}

// nextChange returns a channel that is closed when the subject's stream gets a new leader, or nil if streamAsked has none.
func (l *leaderChanges) nextChange(subject string) <-chan struct{} {
	stream := l.streamAsked(subject)
	if stream == "" {
		return nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	c := l.change[stream]
	if c == nil {
		if len(l.change) >= maxWatchedStreams { // callers that wait repeat their request once without need
			for _, c := range l.change {
				close(c)
			}
			clear(l.change)
		}
		if l.change == nil {
			l.change = make(map[string]chan struct{})
		}
		c = make(chan struct{})
		l.change[stream] = c
	}
	return c
}

func (l *leaderChanges) leaderElected(m *nats.Msg) {
	stream := strings.TrimPrefix(m.Subject, LedPrefix)
	l.mu.Lock()
	defer l.mu.Unlock()
	if c := l.change[stream]; c != nil {
		close(c)
		delete(l.change, stream)
	}
}
