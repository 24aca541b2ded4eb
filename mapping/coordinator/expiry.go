package coordinator

import (
	"context"
	"slices"
	"time"

	"dms/mapping/domain"
	"dms/tenancy/storage/jsclient"
)

// JetStream does not announce expiry. The clock tells a coordinator when to check, and the stream decides.

// expiryCheckEvery is how long a read proves that a message past its retention is still stored.
const expiryCheckEvery = time.Second

// expiryCheck decides when a group state checks that its oldest message is still stored. Coordinator.mu guards it.
type expiryCheck struct {
	oldestSeen       time.Time     // when a read last found the oldest message
	retention        time.Duration // the retention period that was last applied
	retentionChanged time.Time     // when the retention may have changed; zero once a later read has found the oldest message
}

// retentionPeriod is the retention of the group state's messages. For dead letters and redriven messages, it is a lower bound.
func (buf *readBuffer) retentionPeriod() time.Duration {
	if buf.kind != domain.Live {
		return max(domain.Retention, buf.queue.Retains())
	}
	return buf.queue.Retains()
}

// mayHaveExpired reports whether a cached message must be read again before the poll gets it.
func (buf *readBuffer) mayHaveExpired(b body, p *poll, now time.Time) bool {
	return now.Sub(b.Stored) > buf.retentionPeriod() && (b.read.Before(p.arrivedAt) || now.Sub(b.read) > expiryCheckEvery)
}

// recheckRetention makes the next poll check the oldest message, regardless of its age. It may have expired under a shorter
// retention that has been raised again.
func (buf *readBuffer) recheckRetention() {
	if oldest, _ := buf.Oldest(); oldest != 0 && buf.kind == domain.Live {
		buf.expiry.retentionChanged = time.Now()
	}
}

// nextExpiryCheck returns the oldest message of an ordered group state, or 0, and when to check that it is still stored. While it
// is in flight or delayed it blocks its key, and no delivery would discover that it has expired.
func (buf *readBuffer) nextExpiryCheck() (seq uint64, at time.Time) {
	if !buf.expiry.retentionChanged.IsZero() {
		seq, _ = buf.Oldest()
		return seq, time.Time{}
	}
	if !buf.Ordered() {
		return 0, time.Time{}
	}
	seq, stored := buf.Oldest()
	at = time.UnixMilli(stored).Add(buf.retentionPeriod())
	if again := buf.expiry.oldestSeen.Add(expiryCheckEvery); again.After(at) {
		at = again
	}
	return seq, at
}

// skipExpired drops the messages that both the clock and the stream's leader show as expired, and reports whether there were any. With a
// node down, querying the other replicas would take so long that the next messages expire. It releases Coordinator.mu during the request.
func (g *servedGroup) skipExpired(buf *readBuffer) (skipped bool, err error) {
	oldest, stored := buf.Oldest()
	if buf.kind != domain.Live || stored == 0 || time.Since(time.UnixMilli(stored)) <= buf.retentionPeriod() {
		return false, nil
	}
	var first uint64
	var retention time.Duration
	err = g.coord.withoutLock(func(ctx context.Context) error {
		info, err := g.coord.store.Streams.StreamInfo(ctx, buf.queue.Ref.Queue, nil)
		if err == nil {
			first, retention = info.State.FirstSeq, info.Config.MaxAge
		}
		return err
	})
	if err != nil || first <= oldest {
		return false, err
	}
	last := min(first-1, buf.LastStoredBefore(time.Now().Add(-retention).UnixMilli()))
	if last < oldest {
		return false, nil
	}
	buf.Purged(last)
	buf.dropSettledBodies()
	return true, nil
}

// skipUnreadExpired runs when a read has found no more messages. An in-flight message that is known only from the journal has then expired
// unread, and would block the redriven messages of its key. It releases Coordinator.mu during the request.
func (g *servedGroup) skipUnreadExpired(buf *readBuffer) error {
	if buf.kind != domain.Live || !buf.Ordered() || buf.Out() == 0 || buf.LastKnown() < buf.ReadFrom() {
		return nil
	}
	gen := buf.Gen()
	var first uint64
	err := g.coord.withoutLock(func(ctx context.Context) (err error) {
		first, err = g.coord.firstSeq(ctx)
		return err
	})
	if err == nil && first > 0 && buf.Gen() == gen {
		buf.Purged(first - 1)
		buf.dropSettledBodies()
	}
	return err
}

// dropMissing drops the wanted messages that a read by sequence did not find.
func (buf *readBuffer) dropMissing(wanted []uint64, got []jsclient.Message, started time.Time) {
	oldest, _ := buf.Oldest()
	for _, seq := range wanted {
		switch found := hasSeq(got, seq); {
		case found && seq == oldest:
			buf.expiry.oldestSeen = time.Now()
			if started.After(buf.expiry.retentionChanged) {
				buf.expiry.retentionChanged = time.Time{}
			}
		case found:
		case buf.Waits(seq):
			buf.Expired(seq)
		case seq == oldest:
			buf.Purged(seq)
		}
	}
}

func hasSeq(all []jsclient.Message, seq uint64) bool {
	return slices.ContainsFunc(all, func(f jsclient.Message) bool { return f.Seq == seq })
}
