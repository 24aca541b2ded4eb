package mapping

import (
	"context"
	"log/slog"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"dms/mapping/dms"
	"dms/mapping/home"
	"dms/mapping/layout"
	"dms/mapping/project"
	"dms/tenancy"
	"dms/tenancy/streams"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"golang.org/x/sync/semaphore"
)

// session is a project that this node has connected to, with the homes of its queues that are here, and its jobs.
type session struct {
	*home.Homes
	b *Broker

	users   int       // guarded by Broker.mu
	lastUse time.Time // guarded by Broker.mu

	once   sync.Once
	err    error
	isOpen atomic.Bool

	figures *figures
	jobs    *jobs
	making  *semaphore.Weighted // of those who make queues

	counting   *semaphore.Weighted // of the one who counts them
	queueCount recentCount

	searching *semaphore.Weighted // see matches

	holder cachedHolder

	queueNames sync.Map // ids of queues by their names, as SQS clients ask for them
}

func newSession(b *Broker, id tenancy.ProjectID) *session {
	s := &session{Homes: home.New(b.Node, project.New(b.base, b.Host, id, b.log)), b: b, lastUse: time.Now()}
	s.jobs, s.making, s.counting = newJobs(s), semaphore.NewWeighted(madeAtOnce), semaphore.NewWeighted(1)
	s.searching = semaphore.NewWeighted(searchSlots())
	return s
}

func (s *session) opened() bool { return s.isOpen.Load() }

// broken reports whether the connection has ended for good, which it does only when
// its account is deleted.
func (s *session) broken() bool { return s.opened() && s.Conn.IsClosed() }

// open connects the session once, and all callers get the same outcome. It goes on when one caller stops waiting, since others
// may wait for the same connection.
func (s *session) open(ctx context.Context) error {
	s.once.Do(func() {
		dial, cancel := context.WithTimeout(s.Base, streams.HoldFor)
		defer cancel()
		if s.err = s.connect(dial); s.err == nil {
			s.isOpen.Store(true)
		}
	})
	if s.err != nil {
		return project.ToError(s.err)
	}
	return nil
}

func (s *session) connect(ctx context.Context) error {
	if err := s.Project.Connect(ctx); err != nil {
		return err
	}
	s.figures = newFigures(s)
	if _, err := s.Conn.Subscribe("wake.>", s.wake); err != nil {
		s.Conn.Close()
		return err
	}
	s.Homes.Open()
	s.Spawn(s.resume)
	return nil
}

// resume goes on with what a node has left that has stopped: jobs, and queues without a home whose messages are handed out or
// delayed.
func (s *session) resume() {
	if _, err := s.Info(s.Base, layout.DelayStream, nil); err == nil {
		s.Delays.Store(true)
	}
	if err := s.jobs.resume(s.Base); err != nil && s.Base.Err() == nil {
		s.Log.LogAttrs(s.Base, slog.LevelWarn, "failed to list redrive jobs", slog.Any("err", err))
	}
	s.ResumeHomes(s.Base)
}

// wake is called by JetStream when a record has changed, or a message of a FIFO queue or a dead letter was stored.
func (s *session) wake(m *nats.Msg) {
	switch {
	case strings.HasPrefix(m.Subject, layout.WakeQueue):
		key, _, _ := strings.Cut(m.Subject[len(layout.WakeQueue):], ".")
		s.HearMessage(key, m.Header)
	case strings.HasPrefix(m.Subject, layout.WakeCtl):
		sequence, err := strconv.ParseUint(m.Header.Get(jetstream.SequenceHeader), 10, 64)
		if err == nil {
			s.figures.rounds.heard.hear(sequence)
			s.queueCount.follow(sequence)
		}
		s.ctlChanged(strings.Split(m.Subject[len(layout.WakeCtl):], "."), m.Data, sequence)
	case strings.HasPrefix(m.Subject, layout.WakeDead):
		switch t := strings.Split(m.Subject[len(layout.WakeDead):], "."); len(t) {
		case 3:
			s.WakeGroup(t[0], t[1], dms.Dead)
			s.figures.deadChanged(t[0], t[1])
		case 4: // it was given back to its group
			s.WakeGroup(t[1], t[2], dms.Redriven)
			s.figures.deadChanged(t[1], t[2])
		}
	}
}

// ctlChanged is called when a record has changed. It gets the tokens of the record's key, and what is stored under it now.
func (s *session) ctlChanged(tokens []string, value []byte, revision uint64) {
	if len(tokens) != 2 || len(tokens[1]) != 32 {
		return
	}
	switch tokens[0] {
	case "queue":
		if id, err := dms.ParseQueueID(layout.Hyphenate(tokens[1])); err == nil {
			s.RecordChanged(id, value, revision)
			s.forgetDeletedGroups(id)
		}
	case "slept":
		s.figures.sleptChanged()
		s.queueCount.hear()
	case "job":
		if id, err := dms.ParseJobID(layout.Hyphenate(tokens[1])); err == nil {
			s.jobs.changed(id)
		}
	}
}

// busy reports whether the session must stay open although nobody calls.
func (s *session) busy() bool { return s.opened() && (s.jobs.busy() || s.Homes.Busy()) }

// close ends the session's own work, returns what was not handed out, closes the
// connection, and waits for all of it.
func (s *session) close() {
	s.Stop(home.ErrStopping)
	// A session that is still being opened is waited for here.
	s.once.Do(func() { s.err = streams.ErrClosed })
	if s.opened() {
		s.Homes.Close()
	}
	s.Finish()
	if s.opened() {
		// What was returned a moment ago must still go out.
		_ = s.Conn.FlushTimeout(time.Second)
		s.Conn.Close()
	}
}
