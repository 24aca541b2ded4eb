package mapping

import (
	"context"
	"crypto/rand"
	"errors"
	"slices"
	"time"

	"dms/mapping/dms"
	"dms/mapping/layout"
	"dms/mapping/project"
	"dms/tenancy/streams"

	"github.com/nats-io/nats.go/jetstream"
)

// How a queue goes to sleep. DESIGN.md says why no message is lost. project/hibernation.go wakes it.

// RestQuestion asks a node about a queue that may go to sleep.
type RestQuestion struct {
	Queue dms.QueueRef `json:"queue"`
	// Unused is how long the node must not have used the queue's stream. Then the node asks before it uses the stream again.
	Unused time.Duration `json:"unused"`
	// Replicas asks for the node's replicas of the stream instead.
	Replicas bool `json:"replicas,omitempty"`
}

// Rest is what a node answers.
type Rest struct {
	User     layout.User `json:"user"`
	Rests    bool        `json:"rests,omitempty"`
	Replicas []Replica   `json:"replicas,omitempty"` // that the node has of the stream, if they were asked for
	Ended    string      `json:"ended,omitempty"`    // instead of an answer: the name of a node that has left for good
}

// Replica is what a node has of a stream.
type Replica struct {
	Messages uint64 `json:"messages,omitempty"`
	Last     uint64 `json:"last,omitempty"` // sequence
}

// Rest answers for this node, but for its replicas.
func (b *Broker) Rest(q RestQuestion) Rest {
	r := Rest{User: layout.User{Node: b.Host.Node, Process: b.Process}}
	if !q.Replicas {
		b.LetGoUnused(q.Queue, q.Unused)
		for end := time.Now().Add(homeEnds); ; {
			if r.Rests = b.ReleaseStream(q.Queue.Queue, q.Unused); r.Rests || time.Now().After(end) || !streams.Sleep(b.base, streams.FirstPause) {
				break
			}
		}
	}
	return r
}

// homeEnds is how long the home of a queue may take to end.
const homeEnds = 200 * time.Millisecond

// errNoSleep ends an attempt to put a queue to sleep that is in use again.
var errNoSleep = errors.New("the queue is used")

// Sleep puts a queue to sleep that has no messages and that no node has used for some time. It reports whether the queue sleeps.
func (b *Broker) Sleep(ctx context.Context, ref dms.QueueRef, unused time.Duration) (bool, error) {
	if b.askRest == nil {
		return false, nil
	}
	s, release, err := b.session(ctx, ref.Project)
	if err != nil {
		return false, err
	}
	defer release()
	info, asleep, err := s.FindStream(ctx, ref.Queue, nil)
	if asleep != nil || streams.NoStream(err) {
		return asleep != nil, nil
	}
	if err != nil {
		return false, project.ToError(err)
	}
	since, long := info.Created, unused
	if info.State.LastTime.After(since) {
		since, long = info.State.LastTime, max(unused, info.Config.Duplicates) // until its id is forgotten, a message may be sent again
	}
	if info.State.Msgs > 0 || time.Since(since) < long {
		return false, nil
	}
	err = s.sleep(ctx, ref, info.Config, unused)
	if errors.Is(err, errNoSleep) {
		return false, nil
	}
	return err == nil, project.ToError(err)
}

func (s *session) sleep(ctx context.Context, ref dms.QueueRef, config jetstream.StreamConfig, unused time.Duration) error {
	found, err := layout.ParseQueueConfig(ref, config)
	if err != nil {
		return err
	}
	if delayed, err := s.hasDelayed(ctx, ref.Queue); err != nil || delayed {
		return errors.Join(err, errNoSleep)
	}
	q, err := s.Queue(ctx, ref.Queue)
	if err != nil {
		return err
	}
	r, err := s.FreshRecord(ctx, q)
	if err != nil {
		return err
	}
	if r.Stream.Asleep() { // but its last stream was not deleted
		return s.RemoveStreams(ctx, ref.Queue, r.Stream.Number)
	}
	attempt := rand.Text()
	r, err = s.Change(ctx, q, func(r *layout.Record) error {
		if r.Stream.Asleep() {
			return errNoSleep
		}
		r.Stream.Closing = attempt
		return nil
	})
	if err != nil {
		return err
	}
	if err := s.awaitRest(ctx, ref, r.Stream.Users, unused); err != nil {
		return err // whoever uses the queue next ends the attempt
	}
	if e, err := s.ExtentOf(ctx, q.Queue, r); err != nil || e.Count > 0 {
		return errors.Join(err, errNoSleep)
	}
	seq, err := s.lastSequence(ctx, ref)
	if err != nil {
		return err
	}
	if err := s.ClaimName(ctx, found.Name, ref.Queue); err != nil {
		return err
	}
	if err := s.ListSlept(ctx, ref.Queue); err != nil {
		return err
	}
	_, err = s.Change(ctx, q, func(r *layout.Record) error {
		if r.Stream.Closing != attempt {
			return errNoSleep
		}
		r.Stream.Sleep(ref.Queue, config, seq)
		return nil
	})
	if err != nil {
		return err
	}
	return s.EndStream(ctx, ref.Queue, config.Name)
}

// hasDelayed reports whether messages wait until they are due.
func (s *session) hasDelayed(ctx context.Context, id dms.QueueID) (bool, error) {
	for _, filter := range []string{layout.DelayFilter(id), layout.DueFilter(id)} {
		if m, err := s.Next(ctx, layout.DelayStream, filter, 1); err != nil || m != nil {
			return m != nil, err
		}
	}
	return false, nil
}

// awaitRest asks all nodes. Each process that may use the stream must say that it does not, or have ended.
func (s *session) awaitRest(ctx context.Context, ref dms.QueueRef, users []layout.User, unused time.Duration) error {
	answers, err := s.b.askRest(ctx, RestQuestion{Queue: ref, Unused: unused})
	if err != nil {
		return err
	}
	for _, u := range users {
		rests := func(a Rest) bool {
			return a.Ended == u.Node || a.User.Node == u.Node && (a.Rests || a.User.Process != u.Process)
		}
		if !slices.ContainsFunc(answers, rests) {
			return errNoSleep
		}
	}
	return nil
}

// lastSequence is the sequence of the last message that the queue had. A leader may be damaged, or not know that there is another
// one. So all replicas have to agree that there are no messages.
func (s *session) lastSequence(ctx context.Context, ref dms.QueueRef) (uint64, error) {
	info, err := s.Info(ctx, layout.StreamName(ref.Queue), nil)
	if err != nil {
		return 0, err
	}
	answers, err := s.b.askRest(ctx, RestQuestion{Queue: ref, Replicas: true})
	if err != nil {
		return 0, err
	}
	last, empty := info.State.LastSeq, 0
	for _, a := range answers {
		for _, r := range a.Replicas {
			last = max(last, r.Last)
			if r.Messages == 0 {
				empty++
			}
		}
	}
	if info.State.Msgs > 0 || empty != layout.Replicas {
		return 0, errNoSleep
	}
	return last, nil
}
