package project

import (
	"context"
	"errors"
	"math"
	"sync"
	"time"
	"weak"

	"dms/mapping/dms"
	"dms/mapping/layout"
	"dms/tenancy/streams"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// A queue without messages that nobody uses sleeps: it has no stream. A stream must not go while a message is on its way to it.
// So the queue's record names all processes that may use the stream, and it goes only when each of them has said that it does
// not.

// streamUses are the queues whose records name this process.
type streamUses struct {
	mu  sync.Mutex
	all map[dms.QueueID]*streamUse
}

type streamUse struct {
	users int       // guarded by streamUses.mu
	ended time.Time // when there was the last one
	// admitted holds a weak pointer to the admitted Project, by project ID. A restore replaces the Project and the record,
	// and a restored copy of a project has the same queue IDs.
	admitted sync.Map
	asking   chan struct{} // holds a value while one caller writes into the record
}

func (u *streamUse) admits(s *Project) bool {
	admitted, ok := u.admitted.Load(s.ID)
	return ok && admitted.(weak.Pointer[Project]).Value() == s
}

func (u *streamUses) begin(id dms.QueueID) *streamUse {
	u.mu.Lock()
	defer u.mu.Unlock()
	one := u.all[id]
	if one == nil {
		one = &streamUse{asking: make(chan struct{}, 1)}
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

// release reports whether this process has not used the queue's stream for some time. Then it asks again before it does.
func (u *streamUses) release(id dms.QueueID, unused time.Duration) bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	one := u.all[id]
	if one != nil && (one.users > 0 || time.Since(one.ended) < unused) {
		return false
	}
	delete(u.all, id)
	return true
}

// ReleaseStream reports whether this node has not used the stream of a queue for some time, and has it ask before it does so
// again. One that has just started does not know.
func (h *Host) ReleaseStream(id dms.QueueID, unused time.Duration) bool {
	return time.Since(h.began) >= unused && h.uses.release(id, unused)
}

// Use keeps the stream of a queue from going until done is called. A queue that sleeps is woken. Whoever stores something in a
// queue, and each home, has to call it.
func (s *Project) Use(ctx context.Context, id dms.QueueID) (done func(), err error) {
	u := s.Host.uses.begin(id)
	done = func() { s.Host.uses.end(u) }
	if u.admits(s) {
		return done, nil
	}
	ctx, cancel := context.WithTimeout(ctx, streams.HoldFor)
	defer cancel()
	select {
	case u.asking <- struct{}{}:
		err = s.admit(ctx, id, u)
		<-u.asking
	case <-ctx.Done():
		err = context.Cause(ctx)
	}
	if err != nil {
		done()
		return nil, ToError(err)
	}
	return done, nil
}

var errAsleep = errors.New("the queue is hibernated")

// admit writes this process into the queue's record.
func (s *Project) admit(ctx context.Context, id dms.QueueID, u *streamUse) error {
	for !u.admits(s) {
		r, revision, err := s.Records.Of(ctx, id)
		switch {
		case err != nil:
		case r.Stream.Asleep():
			r, err = s.wake(ctx, id, r)
		default:
			if isNone(r, revision) {
				if _, err := s.PresentInfo(ctx, id); err != nil {
					return err // a deleted queue gets no record
				}
			}
			r, err = s.Records.change(ctx, id, s.admitThis)
		}
		switch {
		case errors.Is(err, errAsleep): // since it was read
		case Unreadable(err):
			return nil // no node can read it, so the stream stays
		case err != nil:
			return err
		default:
			s.LearnStream(id, r.Stream.Number)
			s.firsts.Store(id, r.Stream.First)
			u.admitted.Store(s.ID, weak.Make(s))
		}
	}
	return nil
}

// admitThis adds this process to the users of a queue's stream, if there is one.
func (s *Project) admitThis(r *layout.Record) error {
	if r.Stream.Asleep() {
		return errAsleep
	}
	r.Stream.Admit(layout.User{Node: s.Host.Node, Process: s.Host.Process})
	return nil
}

// wake makes the next stream of a queue that sleeps, and admits this process. Of several nodes that do so at the same time, one
// is the first, and the others find what it made.
func (s *Project) wake(ctx context.Context, id dms.QueueID, r *layout.Record) (*layout.Record, error) {
	number := r.Stream.Number
	config, err := r.Stream.NextConfig()
	if err != nil {
		return nil, err
	}
	if kept, changed := r.Attributes.KeptFor(); changed { // perhaps while it fell asleep
		config = layout.WithRetention(config, kept)
	}
	for {
		if err = s.Create(ctx, config); streams.Code(err) != streams.CodeSubjectsOverlap {
			break
		}
		// The record may be an old one, from a leader that was replaced.
		now, _, err := s.Records.latest(ctx, id)
		if err == nil && (now.Stream.Number != number || !now.Stream.Asleep()) {
			err = errAsleep
		}
		if err == nil {
			err = s.RemoveStreams(ctx, id, number)
		}
		if err != nil {
			return nil, err
		}
		if !streams.Sleep(ctx, streams.FirstPause) {
			return nil, context.Cause(ctx)
		}
	}
	if err != nil && !errors.Is(err, jetstream.ErrStreamNameAlreadyInUse) {
		return nil, err
	}
	r, err = s.Records.change(ctx, id, func(r *layout.Record) error {
		if r.Stream.Number < number || r.Stream.Number == number && !r.Stream.Asleep() {
			return dms.Errorf(dms.QueueNotFound, "the queue does not exist")
		}
		if r.Stream.Number == number {
			r.Stream.Wake()
		}
		return s.admitThis(r)
	})
	if Has(err, dms.QueueNotFound) { // deleted meanwhile
		return nil, errors.Join(err, s.EndStream(ctx, id, config.Name))
	}
	if err != nil {
		return nil, err
	}
	if kept, changed := r.Attributes.KeptFor(); !changed || kept == config.MaxAge {
		return r, nil
	}
	q, err := s.Queue(ctx, id) // whoever has changed the retention meanwhile saw a queue that slept
	if err != nil {
		return nil, err
	}
	return r, s.ApplyRetention(ctx, q)
}

// RemoveStreams removes the streams of a queue up to a number, from which it has gone on.
func (s *Project) RemoveStreams(ctx context.Context, id dms.QueueID, number uint32) error {
	names, err := s.Names(ctx, layout.QueueSubjects(id))
	if err != nil {
		return err
	}
	for _, name := range names {
		if _, n, ok := layout.ParseNumberedStream(name); ok && n <= number {
			if err := s.DeleteStream(ctx, name); err != nil {
				return err
			}
		}
	}
	return nil
}

// EndStreams deletes the stream of a queue, and has it get no other one. Another node may wake the queue meanwhile, or put it to
// sleep. So the record must still be the one that told which stream there is. Before it goes, endHome tells whoever waits.
func (s *Project) EndStreams(ctx context.Context, id dms.QueueID, endHome func()) error {
	for {
		r, revision, err := s.Records.Of(ctx, id)
		if Unreadable(err) { // for all nodes, so that none wakes the queue
			defer endHome()
			return s.RemoveStreams(ctx, id, math.MaxUint32)
		}
		if err != nil {
			return err
		}
		s.LearnStream(id, r.Stream.Number)
		// Without the record nobody could tell a deleted queue from one that lacks a group, while a member still has the stream, or
		// a node serves the groups.
		if err := s.EndStream(ctx, id, s.PresentStream(id)); err != nil {
			return err
		}
		endHome()
		_, err = s.Records.Put(ctx, layout.RecordKey(id), []byte(noRecord), revision, time.Minute)
		if errors.Is(err, ErrConflict) && streams.Sleep(ctx, streams.FirstPause) {
			continue
		}
		return err
	}
}

// EndStream deletes a stream of a queue, and waits until nobody lists it or answers for it.
func (s *Project) EndStream(ctx context.Context, id dms.QueueID, stream string) error {
	if err := s.DeleteStream(ctx, stream); err != nil {
		return err
	}
	s.AwaitListed(ctx, stream, layout.QueueSubjects(id), false)
	s.AwaitDeleted(ctx, stream)
	return nil
}

// DeleteStream deletes a stream. It is no error if there is none.
func (s *Project) DeleteStream(ctx context.Context, name string) error {
	err := streams.Hold(ctx, func(ctx context.Context) error { return s.JS.DeleteStream(ctx, name) })
	if errors.Is(err, jetstream.ErrStreamNotFound) {
		return nil
	}
	return err
}

// LearnStream notes which stream a queue has. Its number only rises.
func (s *Project) LearnStream(id dms.QueueID, number uint32) {
	for number > 0 {
		known, found := s.numbers.LoadOrStore(id, number)
		if !found || known.(uint32) >= number || s.numbers.CompareAndSwap(id, known, number) {
			s.numbered.Store(true)
			return
		}
	}
}

// present returns the stream that a queue has at present, for the one it was made with. Others stay as they are.
func (s *Project) present(stream string) string {
	if !s.numbered.Load() {
		return stream
	}
	id, number, ok := layout.ParseNumberedStream(stream)
	if known, _ := s.numbers.Load(id); ok && number == 0 && known != nil {
		return layout.NumberedStream(id, known.(uint32))
	}
	return stream
}

// PresentStream is the name of the stream that a queue has at present, as far as this node knows.
func (s *Project) PresentStream(id dms.QueueID) string {
	if number, ok := s.numbers.Load(id); ok {
		return layout.NumberedStream(id, number.(uint32))
	}
	return layout.StreamName(id)
}

// forPresent has a message refused by every stream of the queue but the present one. Members that are behind may still have an
// earlier one.
func (s *Project) forPresent(id dms.QueueID, m *nats.Msg) {
	first, _ := s.firsts.Load(id)
	if number, ok := s.numbers.Load(id); ok && number != first {
		m.Header[jetstream.ExpectedStreamHeader] = []string{layout.NumberedStream(id, number.(uint32))}
	}
}

// isOutdated reports whether an earlier stream of the queue has refused a message.
func isOutdated(err error) bool { return streams.Code(err) == streams.CodeOtherStream }
