package store

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"
	"sync"
	"time"
	"weak"

	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/tick"
	"dms/tenancy/storage/jsclient"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// An empty, unused queue hibernates: its stream is deleted. That must not happen during a publish, so the queue's record lists every
// process that may use the stream, and each must first confirm that the stream is unused.

// streamUses tracks the queues whose streams this process has registered to use.
type streamUses struct {
	mu  sync.Mutex
	all map[domain.QueueID]*streamUse
}

type streamUse struct {
	users int       // number of callers in this process that are using the queue's stream; guarded by streamUses.mu
	ended time.Time // when a caller in this process last finished using the queue's stream
	// registered maps a project ID to a weak pointer to the Project that wrote the registration. The queue ID is not enough: a restore
	// replaces the Project and the record, and a restored copy of a project has the same queue IDs.
	registered  sync.Map
	registering chan struct{} // semaphore held while a caller registers this process in the queue's metadata record
}

func (u *streamUse) isRegistered(s *Project) bool {
	admitted, ok := u.registered.Load(s.ID)
	return ok && admitted.(weak.Pointer[Project]).Value() == s
}

func (u *streamUses) begin(id domain.QueueID) *streamUse {
	u.mu.Lock()
	defer u.mu.Unlock()
	one := u.all[id]
	if one == nil {
		one = &streamUse{registering: make(chan struct{}, 1)}
		u.all[id] = one
	}
	one.users++
	return one
}

func (u *streamUses) end(one *streamUse) {
	u.mu.Lock()
	one.users--
	one.ended = time.Now()
	u.mu.Unlock()
}

// release reports whether the stream has been unused for that long. If so, the process must register again before its next use.
func (u *streamUses) release(id domain.QueueID, unused time.Duration) bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	one := u.all[id]
	if one != nil && (one.users > 0 || time.Since(one.ended) < unused) {
		return false
	}
	delete(u.all, id)
	return true
}

// ReleaseStream reports whether this node agrees to hibernation, which it does if it has run for the given time without using the stream.
// It must then register again before its next use.
func (h *Host) ReleaseStream(id domain.QueueID, unused time.Duration) bool {
	return time.Since(h.started) >= unused && h.uses.release(id, unused)
}

// Use gives the queue a stream, and prevents hibernation until done is called. All publishing and delivering code must call it.
func (s *Streams) Use(ctx context.Context, id domain.QueueID) (done func(), err error) {
	u := s.project.Host.uses.begin(id)
	done = func() { s.project.Host.uses.end(u) }
	if u.isRegistered(s.project) {
		return done, nil
	}
	domain.NotifyStreamWait(ctx)
	registered := false
	defer func() {
		if !registered {
			s.project.Host.uses.end(u)
		}
	}()
	ctx, cancel := context.WithTimeout(ctx, jsclient.FailoverTimeout)
	defer cancel()
	select {
	case u.registering <- struct{}{}:
		defer func() { <-u.registering }()
		err = s.register(ctx, id, u)
	case <-ctx.Done():
		err = context.Cause(ctx)
	}
	if registered = err == nil; !registered {
		return nil, ToError(err)
	}
	return done, nil
}

var errHibernating = errors.New("the queue is hibernated")

// register adds this process to the stream's users in the queue's record. It resumes a hibernating queue.
func (s *Streams) register(ctx context.Context, id domain.QueueID, u *streamUse) error {
	for !u.isRegistered(s.project) {
		r, revision, err := s.project.Records.Of(ctx, id)
		switch {
		case err != nil:
		case r.Stream.Hibernated():
			r, err = s.resume(ctx, id, r)
		default:
			if isEmptyRecord(r, revision) {
				if _, err := s.PresentInfo(ctx, id); err != nil {
					return err // do not create a record for a deleted queue
				}
			}
			r, err = s.project.Records.change(ctx, id, s.addSelf)
		}
		switch {
		case errors.Is(err, errHibernating): // the queue hibernated after the record was read; retry
		case Unreadable(err):
			return nil // no node can decode the record, so none can hibernate the queue
		case err != nil:
			return err
		default:
			s.LearnStream(id, r.Stream.Number)
			s.firstStreamNumbers.Store(id, r.Stream.First)
			u.registered.Store(s.project.ID, weak.Make(s.project))
		}
	}
	return nil
}

// addSelf adds this process to the stream's users in r, or returns errHibernating.
func (s *Streams) addSelf(r *schema.Record) error {
	if r.Stream.Hibernated() {
		return errHibernating
	}
	r.Stream.Admit(schema.User{Node: s.project.Host.Node, Process: s.project.Host.Coordinators.Name()})
	return nil
}

// resume creates the next stream of a hibernating queue, registers this process, and returns the updated record. Of several nodes, one
// creates the stream and the others find it.
func (s *Streams) resume(ctx context.Context, id domain.QueueID, r *schema.Record) (*schema.Record, error) {
	number := r.Stream.Number
	config, err := r.Stream.NextConfig()
	if err != nil {
		return nil, err
	}
	if kept, changed := r.Attributes.KeptFor(); changed { // apply the stored retention, which may have changed while the queue was entering hibernation
		config = schema.WithRetention(config, kept)
	}
	for {
		if err = s.Create(ctx, config); jsclient.Code(err) != jsclient.CodeSubjectsOverlap {
			break
		}
		// Another stream has the queue's subjects. r may have come from a replaced leader, so read it again linearizably.
		now, _, err := s.project.Records.latest(ctx, id)
		if err == nil && (now.Stream.Number != number || !now.Stream.Hibernated()) {
			err = errHibernating
		}
		if err == nil {
			err = s.RemoveStreams(ctx, id, number)
		}
		if err != nil {
			return nil, err
		}
		if !tick.Sleep(ctx, jsclient.FirstPause) {
			return nil, context.Cause(ctx)
		}
	}
	if err != nil && !errors.Is(err, jetstream.ErrStreamNameAlreadyInUse) {
		return nil, err
	}
	r, err = s.project.Records.change(ctx, id, func(r *schema.Record) error {
		if r.Stream.Number < number || r.Stream.Number == number && !r.Stream.Hibernated() {
			return errcode.Errorf(errcode.QueueNotFound, "the queue does not exist")
		}
		if r.Stream.Number == number {
			r.Stream.Wake()
		}
		return s.addSelf(r)
	})
	if Has(err, errcode.QueueNotFound) { // the queue was deleted meanwhile
		return nil, errors.Join(err, s.EndStream(ctx, id, config.Name))
	}
	if err != nil {
		return nil, err
	}
	if kept, changed := r.Attributes.KeptFor(); !changed || kept == config.MaxAge {
		return r, nil
	}
	q, err := s.project.Queue(ctx, id) // reapply the retention: a concurrent update saw a hibernating queue and skipped the stream
	if err != nil {
		return nil, err
	}
	return r, s.ApplyRetention(ctx, q)
}

// RemoveStreams deletes a queue's streams up to the given number; see schema.NumberedStream.
func (s *Streams) RemoveStreams(ctx context.Context, id domain.QueueID, number uint32) error {
	return s.eachStream(ctx, id, number, func(name string) error { return s.DeleteStream(ctx, name) })
}

// endStreamsUpTo is RemoveStreams for a queue's deletion. It uses EndStream, because listings take a stream as proof of its queue.
func (s *Streams) endStreamsUpTo(ctx context.Context, id domain.QueueID, number uint32) error {
	return s.eachStream(ctx, id, number, func(name string) error { return s.EndStream(ctx, id, name) })
}

// eachStream calls f with the names of a queue's streams up to the given number, until it fails.
func (s *Streams) eachStream(ctx context.Context, id domain.QueueID, number uint32, f func(name string) error) error {
	names, err := s.project.Account.Names(ctx, schema.QueueSubjects(id))
	if err != nil {
		return err
	}
	for _, name := range names {
		if _, n, ok := schema.ParseNumberedStream(name); ok && n <= number {
			if err := f(name); err != nil {
				return err
			}
		}
	}
	return nil
}

// EndStreams deletes a queue's stream and clears its record, so that no node can recreate the stream. It retries if another node changes
// the record meanwhile. endCoordinator runs before the clearing, and must stop deliveries and notify waiting requests.
func (s *Streams) EndStreams(ctx context.Context, id domain.QueueID, endCoordinator func()) error {
	for {
		r, revision, err := s.project.Records.Of(ctx, id)
		if Unreadable(err) { // no node can decode the record, so none can resume the queue
			defer endCoordinator()
			return s.endStreamsUpTo(ctx, id, math.MaxUint32)
		}
		if err != nil {
			return err
		}
		s.LearnStream(id, r.Stream.Number)
		// Clear the record last. While the stream or the coordinator exists, the queue would otherwise look like one without groups.
		if err := s.EndStream(ctx, id, s.PresentStream(id)); err != nil {
			return err
		}
		endCoordinator()
		_, err = s.project.Records.Put(ctx, schema.RecordKey(id), []byte(emptyRecord), revision, time.Minute)
		if errors.Is(err, ErrConflict) && tick.Sleep(ctx, jsclient.FirstPause) {
			continue
		}
		return err
	}
}

// EndHibernated clears a queue's record if check returns nil. It returns ErrConflict unless the queue hibernates and stays unchanged.
func (s *Streams) EndHibernated(ctx context.Context, id domain.QueueID, check func() error) error {
	r, revision, err := s.project.Records.Of(ctx, id)
	if err != nil || !r.Stream.Hibernated() {
		return cmp.Or(err, ErrConflict)
	}
	if err := cmp.Or(s.endStreamsUpTo(ctx, id, r.Stream.Number), check()); err != nil {
		return err
	}
	defer s.project.Drop(id)
	_, err = s.project.Records.Put(ctx, schema.RecordKey(id), []byte(emptyRecord), revision, time.Minute)
	return err
}

// EndStream deletes one stream of a queue, and waits until no server lists it or responds for it.
func (s *Streams) EndStream(ctx context.Context, id domain.QueueID, stream string) error {
	if err := s.DeleteStream(ctx, stream); err != nil {
		return err
	}
	s.project.Catalog.AwaitListed(ctx, stream, schema.QueueSubjects(id), false)
	s.project.Catalog.AwaitDeleted(ctx, stream)
	return nil
}

// DeleteStream deletes a stream. A missing stream is not an error.
func (s *Streams) DeleteStream(ctx context.Context, name string) error {
	err := jsclient.RetryDuringElection(ctx, func(ctx context.Context) error { return s.project.JS.DeleteStream(ctx, name) })
	if errors.Is(err, jetstream.ErrStreamNotFound) {
		return nil
	}
	return err
}

// LearnStream caches the number of a queue's current stream, unless the cached one is higher.
func (s *Streams) LearnStream(id domain.QueueID, number uint32) {
	for number > 0 {
		known, found := s.streamNumbers.LoadOrStore(id, number)
		if !found || known.(uint32) >= number || s.streamNumbers.CompareAndSwap(id, known, number) {
			s.hasStreamNumbers.Store(true)
			return
		}
	}
}

// resolveStream maps the name of a queue's initial stream to that of its current one. It returns other names unchanged.
func (s *Streams) resolveStream(stream string) string {
	if !s.hasStreamNumbers.Load() {
		return stream
	}
	id, number, ok := schema.ParseNumberedStream(stream)
	if known, _ := s.streamNumbers.Load(id); ok && number == 0 && known != nil {
		return schema.NumberedStream(id, known.(uint32))
	}
	return stream
}

// PresentStream returns the name of a queue's current stream, according to this node's cache.
func (s *Streams) PresentStream(id domain.QueueID) string {
	if number, ok := s.streamNumbers.Load(id); ok {
		return schema.NumberedStream(id, number.(uint32))
	}
	return schema.StreamName(id)
}

// expectCurrentStream makes only the queue's current stream accept the message. A lagging server may still have an older one.
func (s *Streams) expectCurrentStream(id domain.QueueID, m *nats.Msg) {
	first, _ := s.firstStreamNumbers.Load(id)
	if number, ok := s.streamNumbers.Load(id); ok && number != first {
		m.Header[jetstream.ExpectedStreamHeader] = []string{schema.NumberedStream(id, number.(uint32))}
	}
}

// isOutdated reports whether valid messages reached an obsolete stream, or one that is about to be migrated. A retry can succeed.
func isOutdated(err error, out ...*flight) bool {
	if jsclient.Code(err) == jsclient.CodeTooLarge {
		return !slices.ContainsFunc(out, func(o *flight) bool { return o.Message.Size() > schema.MaxStored })
	}
	return jsclient.Code(err) == jsclient.CodeOtherStream
}
