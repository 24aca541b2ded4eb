package store

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/tick"
	"dms/tenancy/storage/jsclient"

	"github.com/nats-io/nats.go/jetstream"
	"golang.org/x/sync/semaphore"
)

// Each NATS server creates streams sequentially. Excess requests would queue there, time out and be retried, which adds work
// for all servers. The node therefore limits concurrent stream creations. More slots would only delay other projects.

const (
	// nodeCreateSlots limits concurrent stream creations on a node, and projectCreateSlots limits them for one project.
	nodeCreateSlots    = 8
	projectCreateSlots = 4
	// slotTimeout limits how long a stream creation holds its concurrency slot, so that a stuck one does not block the
	// others.
	slotTimeout = time.Second
	// overloadedCreateSlots limits concurrent stream creations while the node is overloaded, because each new stream adds a
	// Raft group and an election.
	overloadedCreateSlots = 2
)

// Create creates a stream, or finds the one that an earlier attempt created. It returns once the stream is listed by the
// JetStream meta leader (the server that manages the cluster's streams). It waits for that listing even if another node
// created the stream. Until then, readers would get "stream not found".
//
// Before the creation, Create waits until every server would accept a replica for the project. Otherwise JetStream would
// delete the stream again, along with any messages stored meanwhile.
func (s *Streams) Create(ctx context.Context, c jetstream.StreamConfig) error {
	done, err := acquireCreateSlot(ctx, s.createSlots, s.project.Host.createSlots, s.project.Host.Capacity.Overloaded())
	if err != nil {
		return err
	}
	defer done()
	if err := s.project.Host.Projects.Settle(ctx, s.project.ID); err != nil {
		return unavailableUnlessDeleted(err)
	}
	limited, cancel := context.WithTimeout(ctx, jsclient.FailoverTimeout)
	defer cancel()
	for backoff := tick.NewBackoff(jsclient.FirstPause, jsclient.LongestPause); ; {
		if err = s.requestStream(limited, c); !errors.Is(err, errNoPeers) {
			break
		}
		done() // other projects must not wait for this one's room
		// If the cluster is not full, "no peers" is transient: the servers have not discovered each other yet.
		if err := s.evictStream(limited); err != nil {
			return err
		}
		if !backoff.Wait(limited) {
			return errcode.Wrap(errcode.Unavailable, err)
		}
	}
	if err == nil || errors.Is(err, jetstream.ErrStreamNameAlreadyInUse) {
		s.project.Catalog.AwaitListed(ctx, c.Name, c.Subjects[0], true)
	}
	return err
}

var errNoPeers = errors.New("too few servers can take another stream")

func (s *Streams) requestStream(ctx context.Context, c jetstream.StreamConfig) error {
	return s.project.Host.creations.RetryDuringElection(ctx, func(ctx context.Context) error {
		_, err := s.project.JS.CreateStream(ctx, c)
		switch jsclient.Code(err) {
		case jsclient.CodeNoStream: // an earlier attempt is still in progress; see confirmMissing in tenancy/storage/jsclient
			return fmt.Errorf("%w: %v", jetstream.ErrNoStreamResponse, err)
		case jsclient.CodeNoPeers:
			return fmt.Errorf("%w: %v", errNoPeers, err)
		}
		return err
	})
}

// evictStream also waits for coordinators, because a queue counts as empty only after its consumed messages are removed.
func (s *Streams) evictStream(ctx context.Context) error {
	return s.project.Host.Coordinators.AwaitRoom(ctx, s.project.ID, func() error { return s.project.Host.Capacity.EvictStream(ctx, s.project.ID) })
}

// acquireCreateSlot acquires a stream-creation slot from the project's semaphore and then from the node's, so a project that
// resumes many queues cannot starve other projects. Both slots are released by calling done, or automatically after
// slotTimeout. An overloaded node allows one creation per project, with a longer timeout.
func acquireCreateSlot(ctx context.Context, project, node *semaphore.Weighted, overloaded bool) (done func(), err error) {
	ofProject, ofNode, longest := int64(1), int64(1), slotTimeout
	if overloaded {
		ofProject, ofNode, longest = projectCreateSlots, nodeCreateSlots/overloadedCreateSlots, jsclient.FailoverTimeout/2
	}
	ctx, cancel := context.WithTimeout(ctx, jsclient.FailoverTimeout)
	defer cancel()
	if err := project.Acquire(ctx, ofProject); err != nil {
		return nil, ToError(err)
	}
	if err := node.Acquire(ctx, ofNode); err != nil {
		project.Release(ofProject)
		return nil, ToError(err)
	}
	end := sync.OnceFunc(func() {
		node.Release(ofNode)
		project.Release(ofProject)
	})
	overdue := time.AfterFunc(longest, end)
	return func() {
		overdue.Stop()
		end()
	}, nil
}

// ensure creates a stream unless it exists. Like Create, it returns once the stream is listed.
func (s *Streams) ensure(ctx context.Context, c jetstream.StreamConfig) error {
	err := jsclient.RetryDuringElection(ctx, func(ctx context.Context) error {
		_, err := s.project.JS.Stream(ctx, c.Name)
		return err
	})
	switch {
	case err == nil:
		s.project.Catalog.AwaitListed(ctx, c.Name, c.Subjects[0], true)
	case errors.Is(err, jetstream.ErrStreamNotFound):
		err = s.Create(ctx, c)
	}
	if errors.Is(err, jetstream.ErrStreamNameAlreadyInUse) {
		return nil
	}
	return err
}

// lazyStream is a per-project stream that is created on first use.
type lazyStream struct {
	create func(context.Context) error

	lock     jsclient.Turn // mutex with a cancellable wait; guards done, failure and failedAt
	done     bool
	failure  error // error of the last failed attempt to create the stream, ignoring cancelled attempts
	failedAt time.Time
}

func newLazyStream(s *Project, config func() jetstream.StreamConfig) *lazyStream {
	return &lazyStream{create: func(ctx context.Context) error { return s.Streams.ensure(ctx, config()) }}
}

// Ensure creates the stream if necessary. Callers that waited during an attempt share its result; if each made its own
// attempt, the last could wait for minutes.
func (n *lazyStream) Ensure(ctx context.Context) error {
	asked := time.Now()
	if err := n.lock.Take(ctx); err != nil {
		return err
	}
	defer n.lock.End()
	if n.done {
		return nil
	}
	if n.failedAt.After(asked) {
		return n.failure
	}
	err := n.create(ctx)
	if n.done = err == nil; err != nil && ctx.Err() == nil {
		n.failure, n.failedAt = err, time.Now()
	}
	return err
}

// CheckExists returns QueueNotFound if JetStream no longer has the queue. When a stream does not respond, that distinguishes a
// deletion, possibly through another node, from a leader election. It resumes a hibernated queue.
func (s *Streams) CheckExists(ctx context.Context, id domain.QueueID) error {
	_, err := s.StreamInfo(ctx, id, nil)
	return ToError(err)
}

// StreamInfo is like FindStream, but resumes a hibernated queue.
func (s *Streams) StreamInfo(ctx context.Context, id domain.QueueID, request []byte) (jetstream.StreamInfo, error) {
	for {
		info, hibernated, err := s.FindStream(ctx, id, request)
		if hibernated == nil || err != nil {
			return info, err
		}
		done, err := s.Use(ctx, id)
		if err != nil {
			return info, err
		}
		done()
	}
}

// PresentInfo is like FindStream, but describes a hibernated queue as the empty stream that it would get.
func (s *Streams) PresentInfo(ctx context.Context, id domain.QueueID) (jetstream.StreamInfo, error) {
	info, hibernated, err := s.FindStream(ctx, id, nil)
	if hibernated == nil || err != nil {
		return info, err
	}
	return hibernatedInfo(hibernated)
}

func hibernatedInfo(r *schema.Record) (info jetstream.StreamInfo, err error) {
	info.Config, err = r.Stream.NextConfig()
	info.State.FirstSeq, info.State.LastSeq = info.Config.FirstSeq, info.Config.FirstSeq-1
	return info, err
}

// FindStream returns a queue's stream info from the stream leader or, if the queue is hibernated and so has no stream, its
// metadata record. request is the optional JSON body of the info request.
func (s *Streams) FindStream(ctx context.Context, id domain.QueueID, request []byte) (info jetstream.StreamInfo, hibernated *schema.Record, err error) {
	if q, ok := s.project.KnownQueue(id); ok && q.hibernating.Load() { // the queue probably still has no stream, so check its record first
		if r, _, err := s.project.Records.Of(ctx, id); err == nil && r.Stream.Hibernated() {
			return info, r, nil
		}
	}
	for {
		asked := s.PresentStream(id)
		if info, err = s.project.Account.Info(ctx, asked, request); err == nil && s.forceExpiry(ctx, id, &info) {
			info, err = s.project.Account.Info(ctx, asked, request)
		}
		if !jsclient.NoStream(err) {
			return info, nil, err
		}
		r, exists, failed := s.resolveMissingStream(ctx, id, asked)
		switch {
		case failed != nil:
			return info, nil, failed
		case r.Stream.Hibernated():
			return info, r, nil
		case !exists:
			s.project.Drop(id)
			return info, nil, err
		}
	}
}

// resolveMissingStream reads the queue's metadata record to determine why the named stream was not found. If exists is true,
// the queue is hibernating (idle and without a stream) or has a newer stream, whose name is now cached. Another goroutine
// may have cached that name since the failed lookup. If exists is false, the queue was deleted.
func (s *Streams) resolveMissingStream(ctx context.Context, id domain.QueueID, stream string) (r *schema.Record, exists bool, err error) {
	r, revision, err := s.project.Records.Of(ctx, id)
	if err != nil || r.Stream.Hibernated() {
		return r, true, err
	}
	s.LearnStream(id, r.Stream.Number)
	if s.PresentStream(id) != stream {
		return r, true, nil
	}
	if isEmptyRecord(r, revision) {
		return r, false, nil
	}
	// A replaced leader of the metadata store may have returned an outdated record, so read it again linearizably.
	if r, _, err = s.project.Records.latest(ctx, id); err != nil {
		return r, false, err
	}
	s.LearnStream(id, r.Stream.Number)
	return r, r.Stream.Hibernated() || s.PresentStream(id) != stream, nil
}
