package trail

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"dms/tenancy"
	"dms/tenancy/audit"
	"dms/tenancy/storage/jsclient"

	"github.com/nats-io/nats.go/jetstream"
)

type projectTrail struct {
	t       *Trail
	project tenancy.ProjectID
	chain   *audit.Chain
	lock    chan struct{} // holds one value while the fields at the end are not in use

	users   int              // guarded by Trail.mu
	lastUse time.Time        // guarded by Trail.mu
	writing []*pendingRecord // of the calls of Write that have not returned; guarded by Trail.mu

	announced atomic.Pointer[announcements] // to the latest connection

	// The fields below belong to the goroutine that has taken the value out of lock.
	account    *jsclient.Account // nil without a connection
	streamMade bool              // the stream is known to exist, and waits for no migration
	batches    bool              // it takes several records at once
	refreshed  time.Time         // when the latest successful read of the end began
	writeTook  time.Duration     // the latest one that succeeded
	endKnown   bool              // end is up to date, unless another node has written since
	end        chainEnd
	run        run // the latest
}

type chainEnd struct {
	sequence uint64
	hash     []byte // nil if the record has expired, or there never was one
}

func (e chainEnd) is(other chainEnd) bool {
	return e.sequence == other.sequence && bytes.Equal(e.hash, other.hash)
}

func newProjectTrail(t *Trail, project tenancy.ProjectID) (*projectTrail, error) {
	chain, err := audit.NewChain(t.o.Secret, project)
	if err != nil {
		return nil, err
	}
	l := &projectTrail{t: t, project: project, chain: chain, lock: make(chan struct{}, 1), lastUse: time.Now()}
	l.lock <- struct{}{}
	return l, nil
}

func (l *projectTrail) close() {
	<-l.lock // every holder has a timeout
	l.disconnect()
	l.lock <- struct{}{}
}

func (l *projectTrail) disconnect() {
	if l.account != nil {
		l.account.Conn.Close()
	}
	l.account, l.streamMade, l.endKnown = nil, false, false
}

func (l *projectTrail) connected() bool { return l.account != nil && !l.account.Conn.IsClosed() }

// open connects to the account and creates the stream, unless that was done before.
func (l *projectTrail) open(ctx context.Context) error {
	if !l.connected() { // the account may have been deleted and recreated
		l.disconnect()
		conn, err := l.t.o.Connect(ctx, l.project)
		if err != nil {
			return err
		}
		announced, err := listen(conn)
		if err == nil {
			l.announced.Store(announced)
			l.account, err = jsclient.Open(conn, nil, func(string) string { return "" })
		}
		if err != nil {
			conn.Close()
			return err
		}
	}
	if l.streamMade {
		return nil
	}
	js, err := jetstream.New(l.account.Conn)
	if err != nil {
		return err
	}
	stream, err := js.Stream(ctx, streamName)
	switch {
	case errors.Is(err, jetstream.ErrStreamNotFound):
		_, err = js.CreateStream(ctx, streamConfig(l.t.o.Keep))
		if err != nil && !errors.Is(err, jetstream.ErrStreamNameAlreadyInUse) {
			return fmt.Errorf("create the stream: %w", err)
		}
		l.batches = err == nil
	case err != nil:
		return fmt.Errorf("find the stream: %w", err)
	default:
		if !l.adopt(ctx, js, stream.CachedInfo().Config) {
			return nil // the next read of the end checks it again
		}
	}
	l.streamMade = true
	return nil
}

// adopt notes whether an existing stream takes batches, and reports whether its configuration is final. A stream of an earlier
// version lacks batches and announcements, which are both optional. A project's stream gets them from the project's migration.
// The service's own trail belongs to no project, so it gets them here.
func (l *projectTrail) adopt(ctx context.Context, js jetstream.JetStream, c jetstream.StreamConfig) (final bool) {
	l.batches = c.AllowAtomicPublish
	outdated := Modernize(&c)
	if !outdated {
		return true
	}
	if l.project != audit.Service {
		return false
	}
	_, err := js.UpdateStream(ctx, c)
	if err == nil {
		l.batches = true
	}
	return true
}

// Modernize enables batches and announcements in the configuration of a trail's stream, and reports whether one was missing.
func Modernize(c *jetstream.StreamConfig) (changed bool) {
	changed = !c.AllowAtomicPublish || c.RePublish == nil
	c.AllowAtomicPublish, c.RePublish = true, streamConfig(c.MaxAge).RePublish
	return changed
}

// refresh reads the end of the chain from the leader of the stream.
func (l *projectTrail) refresh(ctx context.Context) error {
	started := time.Now()
	l.endKnown = false
	if err := l.open(ctx); err != nil {
		return err
	}
	l.announced.Load().forget() // the stream may be another one by now
	end, err := l.readEnd(ctx)
	if jsclient.NoStream(err) {
		l.streamMade = false // the account was deleted and recreated
	}
	if err != nil {
		return err
	}
	l.end, l.endKnown, l.refreshed = end, true, started
	return nil
}

func (l *projectTrail) readEnd(ctx context.Context) (chainEnd, error) {
	m, err := l.account.Find(ctx, streamName, map[string]any{"last_by_subj": subject})
	if jsclient.Code(err) == jsclient.CodeNoMessage { // nothing was written yet, or all has expired
		var last uint64
		if _, last, err = bounds(ctx, l.account); err != nil || last == 0 {
			return chainEnd{}, err
		}
		// Another node may have written the last record between the two requests.
		if m, err = l.account.Get(ctx, streamName, last); jsclient.Code(err) == jsclient.CodeNoMessage {
			return chainEnd{sequence: last}, nil
		}
	}
	if err != nil {
		return chainEnd{}, err
	}
	return l.endAt(m.Seq, m.Payload), nil
}

// endAt is the end of the chain if this record is the last. If a foreign writer has stored it, the next record has no
// predecessor, and Verify reports that. Rejecting all changes from then on would not help.
func (l *projectTrail) endAt(sequence uint64, data []byte) chainEnd {
	return chainEnd{sequence, l.chain.HashOf(sequence, data)}
}
