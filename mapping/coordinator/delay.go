package coordinator

import (
	"context"
	"strconv"
	"time"

	"dms/mapping/coordinator/peer"
	"dms/mapping/delay"
	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/mapping/store"
	"dms/tenancy/base/errcode"
	"dms/tenancy/storage/jsclient"
)

func (c *Coordinator) newMover() *delay.Mover {
	m := c.manager
	return delay.NewMover(delay.Config{
		Queue: c.Queue, Storage: delay.StorageOf(m.Store), Memory: m.Store.Memory, Warn: m.Store.LimitedLog,
		Spawn: c.spawn, ReadBySeq: m.readMessages, OnStored: m.NotifyStored,
		Transfer: func(ctx context.Context, move func() error) error {
			return m.Transfer(ctx, func() error {
				if err := c.confirmServing(ctx); err != nil {
					return err
				}
				return move()
			})
		},
	})
}

// moverFenceAfter is the age of the last journal write from which the mover needs a new one. It is about the time of a failover.
const moverFenceAfter = time.Second

// confirmServing fails if this coordinator was replaced while it hung or was partitioned. Its successor may have purged the delayed
// messages that the mover has in memory. The caller does not hold Coordinator.mu.
func (c *Coordinator) confirmServing(ctx context.Context) (err error) {
	var recent bool
	if c.locked(func() { recent = time.Since(c.lastWrite) < moverFenceAfter }); !recent {
		_, err = c.journaledRetained(ctx, true)
	}
	return err
}

var errHoldLost = errcode.Errorf(errcode.Unavailable, "the purge was interrupted, and delayed messages that fell due meanwhile may be in the queue; repeat it")

// delay activates the mover, and responds once the journal shows that the queue has pending work. A purge also waits for the batch
// that is being moved.
func (c *Coordinator) delay(n delay.Notice, respond func(struct{}, error)) {
	held := c.mover.Notify(c.base, n)
	c.mustWrite = c.mustWrite || n.Purged // a replaced coordinator must not confirm the purge
	c.whenJournaled(func(err error) {
		if err == nil && !held {
			err = errHoldLost
		}
		if err != nil || n.Hold == "" && !n.Purged {
			respond(struct{}{}, err)
			return
		}
		c.spawn(func() {
			if c.mover.AwaitBatch(c.base) != nil {
				err = peer.ErrElsewhere
			}
			respond(struct{}{}, err)
		})
	})
}

// HasDelayed reports whether the queue may have messages that were sent with a delay.
func (c *Coordinator) HasDelayed() bool { return c.mover.Active() }

// PrepareDelay must precede storing a delayed message. It creates the delay stream, and marks the queue's journal, so that the
// message is moved even if all nodes stop right after it is stored.
func (m *Manager) PrepareDelay(ctx context.Context, q *store.Queue) error {
	if err := m.Store.DelayStore.Ensure(ctx); err != nil {
		return err
	}
	m.Store.Delays.Store(true)
	_, err := Call(ctx, m, q, MethodDelay, delay.Notice{})
	return err
}

// NotifyDelayed reports to the queue's coordinator, in the background, when the first of the stored messages is due.
func (m *Manager) NotifyDelayed(q *store.Queue, later []*store.Outgoing) {
	d := delay.Notice{}
	for _, o := range later {
		at, _ := strconv.ParseInt(o.Message.Header.Get(schema.HeaderDue), 10, 64)
		if d.Due == 0 || at < d.Due {
			d.Due = at
		}
	}
	m.Store.Spawn(func() {
		ctx, cancel := context.WithTimeout(m.Store.Base, jsclient.FailoverTimeout)
		defer cancel()
		if _, err := Call(ctx, m, q, MethodDelay, d); err != nil {
			m.Store.LimitedLog.Warn(ctx, "failed to notify the queue coordinator; delayed messages may be delivered late", store.ErrAttr(err))
		}
	})
}

func (m *Manager) notifyMover(ctx context.Context, id domain.QueueID, n delay.Notice) error {
	q, err := m.Store.Queue(ctx, id)
	if err == nil {
		_, err = Call(ctx, m, q, MethodDelay, n)
	}
	return err
}

// AwaitSendsBefore waits until this node and its connected peers have finished the keyed sends that they began before a switch of the
// queue's delay, but at most peer.SwitchTimeout.
func (n *Node) AwaitSendsBefore(ctx context.Context, queue domain.QueueRef, count uint64, connectedPeers int) {
	ctx, cancel := context.WithTimeout(ctx, peer.SwitchTimeout)
	defer cancel()
	if n.peers != nil {
		n.peers.AwaitSendsBefore(ctx, peer.DelaySwitch{Project: queue.Project, Queue: queue.Queue, Count: count}, 1+connectedPeers)
	} else if m := n.managerOfProject(queue.Project); m != nil {
		m.Store.Publisher.FinishSendsBefore(ctx, queue.Queue, count)
	}
}

// finishSendsBefore serves AwaitSendsBefore. A node that opens the project later reads a record that has the switch.
func (n *Node) finishSendsBefore(w peer.DelaySwitch, respond func()) {
	m := n.managerOfProject(w.Project)
	if m == nil {
		respond()
		return
	}
	m.Store.Spawn(func() {
		defer respond()
		ctx, cancel := context.WithTimeout(m.Store.Base, peer.SwitchTimeout)
		defer cancel()
		m.Store.Publisher.FinishSendsBefore(ctx, w.Queue, w.Count)
	})
}
