package pull

import (
	"context"
	"slices"

	"github.com/nats-io/nats.go/jetstream"
)

// JetStream puts a consumer on a random replica of its stream, and has no option to choose one. A consumer therefore reaches
// a particular server only by being created again.
// Source: nats-server v2.15.4, server/jetstream_cluster.go, createGroupForConsumer.

const (
	// maxMoves limits the creations of one call of MoveHere. With three replicas, all of them miss in 1 call of 130.
	maxMoves = 12
	// maxLag is how many Raft entries a replica may be behind its leader, and still get a consumer.
	maxLag = 1000
)

// MoveHere recreates the consumer until it is on the server of Conn, and reports whether it is there. It leaves the consumer alone
// if that server has no usable replica of the stream. It stops when the throttle has no spare capacity, so that it never delays
// a group that has no consumer yet. After a move, the caller must reset the consumer. After an error, the consumer may not exist.
func (c Consumer) MoveHere(ctx context.Context) (here bool, err error) {
	consumer, err := c.JS.Consumer(ctx, c.Stream, c.Name)
	if err != nil {
		return false, err
	}
	if c.isHere(consumer) {
		return true, nil
	}
	stream, err := c.JS.Stream(ctx, c.Stream)
	if err != nil || !hasReplica(stream.CachedInfo().Cluster, c.Conn.ConnectedServerName()) {
		return false, err
	}
	for moves := 0; moves < maxMoves && !c.isHere(consumer) && c.Creating.HasSpare(); moves++ {
		if consumer, err = c.create(ctx, true); err != nil {
			return false, err
		}
	}
	return c.isHere(consumer), nil
}

func (c Consumer) isHere(consumer jetstream.Consumer) bool {
	cluster := consumer.CachedInfo().Cluster
	return cluster == nil || cluster.Leader == c.Conn.ConnectedServerName()
}

// hasReplica reports whether a server has a replica of a stream that is not far behind.
func hasReplica(stream *jetstream.ClusterInfo, server string) bool {
	return stream != nil && (stream.Leader == server || slices.ContainsFunc(stream.Replicas, func(r *jetstream.PeerInfo) bool {
		return r.Name == server && !r.Offline && r.Lag <= maxLag
	}))
}
