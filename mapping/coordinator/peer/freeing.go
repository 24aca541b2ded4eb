package peer

import (
	"context"
	"errors"
	"strconv"
	"strings"
	"sync"
	"time"

	"dms/tenancy"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/tick"

	"github.com/nats-io/nats.go"
)

const (
	freeingSubject = "node.freeing"
	// announceEvery limits a project's announcements. freeingLag covers that pause, a round of the coordinator that deletes
	// consumed messages, and the 2.5 s until every node's estimate of the usage reflects a deletion.
	announceEvery = 500 * time.Millisecond
	freeingLag    = 4 * time.Second
	// While announcements continue, a request waits at most maxRoomWait. A project may have maxRoomWaiters on a node.
	maxRoomWait    = 6 * time.Second
	maxRoomWaiters = 32
	roomRetryEvery = 250 * time.Millisecond
)

var errQuota = &errcode.Error{Code: errcode.QuotaExceeded}

// Freeing tracks the projects whose storage is being freed through any node. Their usage is overstated for a few seconds.
type Freeing struct {
	conn    *nats.Conn
	until   sync.Map // from a project's ID to the result of Until
	waiters sync.Map // from a project's ID to a channel with an element for each call of AwaitRoom that waits
}

// NewFreeing receives the announcements of other nodes until ctx ends. conn is nil if there are no other nodes.
func NewFreeing(ctx context.Context, conn *nats.Conn) (*Freeing, error) {
	f := &Freeing{conn: conn}
	if conn == nil {
		return f, nil
	}
	return f, subscribe(ctx, conn, freeingSubject, func(m *nats.Msg) { f.note(tenancy.ProjectID(m.Data)) })
}

func (f *Freeing) note(id tenancy.ProjectID) { f.until.Store(id, time.Now().Add(freeingLag)) }

// Announce notifies all nodes that a project's storage is being freed. Call it before the write that frees the storage, so that
// the announcement arrives before the client's next request, and again afterwards if that write can take long.
func (f *Freeing) Announce(id tenancy.ProjectID) {
	if time.Until(f.Until(id)) > freeingLag-announceEvery {
		return
	}
	if f.note(id); f.conn != nil {
		_ = f.conn.Publish(freeingSubject, []byte(id))
	}
}

// Until returns when the project's usage reflects everything that has been announced so far.
func (f *Freeing) Until(id tenancy.ProjectID) time.Time {
	stored, _ := f.until.Load(id)
	until, _ := stored.(time.Time)
	return until
}

// AwaitRoom calls try, and repeats it after errcode.ErrNoSpaceYet. It also repeats it after QuotaExceeded while the project's
// storage is being freed.
func (f *Freeing) AwaitRoom(ctx context.Context, id tenancy.ProjectID, try func() error) error {
	began := time.Now()
	end, err := began.Add(maxRoomWait), try()
	transient := func() bool {
		return errors.Is(err, errcode.ErrNoSpaceYet) || errors.Is(err, errQuota) && began.Before(f.Until(id))
	}
	if !transient() {
		return err
	}
	waiters, _ := f.waiters.LoadOrStore(id, make(chan struct{}, maxRoomWaiters))
	select {
	case waiters.(chan struct{}) <- struct{}{}:
		defer func() { <-waiters.(chan struct{}) }()
	default:
		return errcode.ErrNoSpaceYet
	}
	for transient() && began.Before(end) {
		if !tick.Sleep(ctx, roomRetryEvery) {
			return errcode.Wrap(errcode.Unavailable, context.Cause(ctx))
		}
		began, err = time.Now(), try()
	}
	return err
}

const (
	usagePrefix    = "node.usage."
	reclaimSubject = "node.reclaim"
	// reclaimTimeout is how long Reclaim waits for a node. One that is down frees nothing, but a connected one may only be slow.
	reclaimTimeout = time.Second
)

func (c *Client) AnnounceUsage(id tenancy.ProjectID, bytes int64) {
	_ = c.calls.Conn.Publish(usagePrefix+string(id), strconv.AppendInt(nil, bytes, 10))
}

// Reclaim makes all nodes delete a project's consumed messages at once. It returns false only if this node and its connected peers have none.
func (c *Client) Reclaim(ctx context.Context, id tenancy.ProjectID, nodes, connectedPeers int) bool {
	ctx, cancel := context.WithTimeout(ctx, reclaimTimeout)
	defer cancel()
	responded := 0
	for freeing := range c.askAll(ctx, reclaimSubject, []byte(id), nodes) {
		if string(freeing) != "false" {
			return true
		}
		responded++
	}
	return responded < min(nodes, 1+connectedPeers)
}

// OnUsage calls measured for each AnnounceUsage, and reclaim for each Reclaim, until ctx ends. Both include this node's own.
func (c *Client) OnUsage(ctx context.Context, measured func(tenancy.ProjectID, int64), reclaim func(tenancy.ProjectID) bool) error {
	return errors.Join(
		subscribe(ctx, c.calls.Conn, usagePrefix+"*", func(m *nats.Msg) {
			if bytes, err := strconv.ParseInt(string(m.Data), 10, 64); err == nil {
				measured(tenancy.ProjectID(strings.TrimPrefix(m.Subject, usagePrefix)), bytes)
			}
		}),
		subscribe(ctx, c.calls.Conn, reclaimSubject, func(m *nats.Msg) {
			_ = m.Respond(strconv.AppendBool(nil, reclaim(tenancy.ProjectID(m.Data)))) // the requester has a timeout
		}),
	)
}
