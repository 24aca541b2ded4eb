package home

import (
	"context"
	"errors"
	"strings"
	"time"

	"dms/tenancy/streams"

	"github.com/nats-io/nats.go"
)

// How a node notices that another one is gone, once for all questions between them. When there is no route to a node any more, the own
// member says at once that nobody listens there. A mistake costs a question that is asked again.

const (
	probeEvery = 200 * time.Millisecond
	// probeFor is how long a node is watched after the last question. A poll that waits is checked more often.
	probeFor = 3 * aliveWithin
)

// life is another node that is watched.
type life struct {
	ctx    context.Context
	needed time.Time // for the last time; guarded by Node.mu
}

// lifeOf returns a context that ends when the other node is gone, or there was no question for probeFor.
func (n *Node) lifeOf(node string) context.Context {
	n.mu.Lock()
	defer n.mu.Unlock()
	l := n.lives[node]
	if l == nil {
		ctx, end := context.WithCancel(context.Background()) // a node that stops still asks others
		l = &life{ctx: ctx}
		n.lives[node] = l
		go n.watch(node, end) // ends with either node
	}
	l.needed = time.Now()
	return l.ctx
}

// lifeOfAsker is lifeOf for the node that has sent a question. It is nil if that is not known.
func (n *Node) lifeOfAsker(question *nats.Msg) context.Context {
	node, _, ok := strings.Cut(strings.TrimPrefix(question.Reply, nodePrefix), answersInfix)
	if !ok {
		return nil
	}
	return n.lifeOf(node)
}

func (n *Node) watch(node string, end func()) {
	for asked := time.Now(); streams.Sleep(n.base, probeEvery-time.Since(asked)); { // at once after a question that was lost
		asked = time.Now()
		gone := n.isGone(node)
		n.mu.Lock()
		over := gone || time.Since(n.lives[node].needed) > probeFor
		if over {
			delete(n.lives, node)
		}
		n.mu.Unlock()
		if over {
			end()
			return
		}
	}
}

// isGone asks a node about no queue. One that is only slow is not gone.
func (n *Node) isGone(node string) bool {
	ctx, cancel := context.WithTimeout(n.base, probeEvery)
	defer cancel()
	c, err := n.otherNodes.Start(&nats.Msg{Subject: nodePrefix + node})
	if err == nil {
		_, err = c.Wait(ctx)
	}
	return errors.Is(err, nats.ErrNoResponders)
}
