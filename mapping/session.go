package mapping

import (
	"context"
	"log/slog"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"dms/mapping/browse"
	"dms/mapping/coordinator"
	"dms/mapping/domain"
	"dms/mapping/migrate"
	"dms/mapping/schema"
	"dms/mapping/store"
	"dms/tenancy"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/panics"
	"dms/tenancy/storage/jsclient"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"golang.org/x/sync/semaphore"
)

// session is this node's connection to one project, with the project's local queue coordinators and its jobs.
type session struct {
	store        *store.Project
	coordinators *coordinator.Manager
	b            *Broker

	users   int       // number of calls that are using the session; guarded by Broker.mu
	writers int       // the users that may change the project; guarded by Broker.mu
	lastUse time.Time // guarded by Broker.mu

	once   sync.Once
	err    error
	isOpen atomic.Bool
	closed chan nats.Status // has an element once the connection is closed

	notifications *nats.Subscription
	failed        panics.Backoff // by job ID or notification subject

	stats    *statsCollector
	jobs     *jobs
	creating *semaphore.Weighted // limits concurrent queue creations

	counting   *semaphore.Weighted // lets one caller at a time count the queues
	queueCount recentCount

	reader browse.Reader

	holder cachedHolder

	idlePolls idlePolls

	finding       *semaphore.Weighted // see maxConcurrentFinds
	findingShared *semaphore.Weighted // see maxSharedFinds
	partnerFinds  partnerTurns

	series sync.Map // maps each running multi-part send (*domain.Series) to the number of parts that earlier attempts stored
}

func newSession(b *Broker, id tenancy.ProjectID) *session {
	project := store.New(b.base, b.Host, id, b.log)
	s := &session{store: project, coordinators: coordinator.New(b.Node, project), b: b, lastUse: time.Now()}
	s.jobs, s.creating, s.counting = newJobs(s), semaphore.NewWeighted(maxConcurrentCreates), semaphore.NewWeighted(1)
	s.finding, s.findingShared = semaphore.NewWeighted(maxConcurrentFinds), semaphore.NewWeighted(maxSharedFinds)
	s.reader = browse.Reader{Store: project, Coordinators: s.coordinators, Node: b.Node, Slots: semaphore.NewWeighted(searchSlots())}
	return s
}

func (s *session) opened() bool { return s.isOpen.Load() }

// broken reports whether the connection is closed for good, which happens only when the project's account is deleted.
// Callers hold Broker.mu, so Conn.IsClosed would make all projects wait for a blocked write of this one.
func (s *session) broken() bool { return s.opened() && len(s.closed) > 0 }

// open connects the session once. It ignores the caller's cancellation, because all callers share the result.
func (s *session) open(ctx context.Context) error {
	s.once.Do(func() {
		defer func() {
			if s.err != nil && s.store.Account != nil {
				s.store.Account.Conn.Close()
			}
		}()
		defer panics.Recover(s.store.Log, "connection", &s.err)
		dial, cancel := context.WithTimeout(s.store.Base, jsclient.FailoverTimeout)
		defer cancel()
		if s.err = s.connect(dial); s.err == nil {
			s.isOpen.Store(true)
		}
	})
	return store.ToError(s.err)
}

func (s *session) connect(ctx context.Context) (err error) {
	if err := s.store.Connect(ctx); err != nil {
		return err
	}
	s.closed = s.store.Account.Conn.StatusChanged(nats.CLOSED) // if it is closed already, Subscribe fails below
	if err := migrate.Prepare(ctx, s.store); err != nil {
		return errcode.Wrap(errcode.Unavailable, err)
	}
	s.stats = newStatsCollector(s)
	if s.notifications, err = s.store.Account.Conn.Subscribe("wake.>", s.receiveNotification); err != nil {
		return err
	}
	s.coordinators.Open()
	s.store.Spawn(panics.Retrying(s.store.Base, s.store.Log, "orphan scan", s.resume))
	return nil
}

// resume takes over the jobs of stopped nodes, and starts missing coordinators for queues with in-flight or delayed messages.
func (s *session) resume() {
	if _, err := s.store.Account.Info(s.store.Base, schema.DelayStream, nil); err == nil {
		s.store.Delays.Store(true)
	}
	if err := s.jobs.resume(s.store.Base); err != nil && s.store.Base.Err() == nil {
		s.store.Log.LogAttrs(s.store.Base, slog.LevelWarn, "failed to list redrive jobs", slog.Any("err", err))
	}
	s.coordinators.ResumeCoordinators(s.store.Base)
}

// receiveNotification drops a notification that causes a panic. Notifications can be lost anyway.
func (s *session) receiveNotification(m *nats.Msg) {
	_ = s.failed.Do(s.store.Log, "notification", m.Subject, func() error { s.handleNotification(m); return nil })
}

// handleNotification handles JetStream's notifications of a changed record, a new FIFO message or a new dead letter.
func (s *session) handleNotification(m *nats.Msg) {
	switch {
	case strings.HasPrefix(m.Subject, schema.WakeQueue):
		key, _, _ := strings.Cut(m.Subject[len(schema.WakeQueue):], ".")
		s.coordinators.OnMessage(key, m.Header)
	case strings.HasPrefix(m.Subject, schema.WakeCtl):
		sequence, err := strconv.ParseUint(m.Header.Get(jetstream.SequenceHeader), 10, 64)
		if err == nil {
			s.stats.schedule.gaps.observe(sequence)
			s.idlePolls.gaps.observe(sequence)
			s.queueCount.follow(sequence)
		}
		s.ctlChanged(strings.Split(m.Subject[len(schema.WakeCtl):], "."), m.Data, sequence)
		s.store.RecordNotified(sequence)
	case strings.HasPrefix(m.Subject, schema.WakeDead):
		switch t := strings.Split(m.Subject[len(schema.WakeDead):], "."); len(t) {
		case 3:
			s.coordinators.WakeGroup(t[0], t[1], domain.Dead)
			s.stats.deadChanged(t[0], t[1])
		case 4: // a dead letter was redriven to its group
			s.coordinators.WakeGroup(t[1], t[2], domain.Redriven)
			s.stats.deadChanged(t[1], t[2])
			if len(t[1]) == 32 {
				s.idlePolls.Wake(domain.QueueID(schema.Hyphenate(t[1])))
			}
		}
	}
}

// ctlChanged handles a changed record, given the tokens of its key.
func (s *session) ctlChanged(tokens []string, value []byte, revision uint64) {
	if len(tokens) != 2 || len(tokens[1]) != 32 {
		return
	}
	switch tokens[0] {
	case "queue":
		if id, err := domain.ParseQueueID(schema.Hyphenate(tokens[1])); err == nil {
			s.store.RecordChanged(id, value, revision)
			s.idlePolls.Wake(id)
			s.refreshCoordinator(id)
		}
	case "slept":
		s.stats.hibernatedChanged()
		s.queueCount.recordQueue()
	case "job":
		if id, err := domain.ParseJobID(schema.Hyphenate(tokens[1])); err == nil {
			s.jobs.changed(id)
		}
	}
}

// busy reports whether jobs or coordinators require the session to stay open without requests.
func (s *session) busy() bool { return s.opened() && (s.jobs.busy() || s.coordinators.Busy()) }

// close stops the background work, requeues undelivered messages, and closes the connection. It waits for all of that.
func (s *session) close() {
	s.store.Stop(coordinator.ErrStopping)
	// Wait for a concurrent open to finish, and prevent a later one.
	s.once.Do(func() { s.err = jsclient.ErrClosed })
	if s.opened() {
		s.coordinators.Close()
	}
	s.store.Finish()
	if s.opened() {
		// Flush pending requeue requests before closing the connection.
		_ = s.store.Account.Conn.FlushTimeout(time.Second)
		s.store.Account.Conn.Close()
	}
}
