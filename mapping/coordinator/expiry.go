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

// retentionPeriod is the retention of the group state's messages. For dead letters and redriven messages, it is a lower bound.
func (v *readBuffer) retentionPeriod() time.Duration {
	if v.kind != domain.Live {
		return max(domain.Retention, v.q.Retains())
	}
	return v.q.Retains()
}

// mayHaveExpired reports whether a cached message must be read again before the poll gets it.
func (v *readBuffer) mayHaveExpired(b body, p *poll, now time.Time) bool {
	return now.Sub(b.Stored) > v.retentionPeriod() && (b.read.Before(p.arrivedAt) || now.Sub(b.read) > expiryCheckEvery)
}

// recheckRetention makes the next poll check the oldest message, regardless of its age. It may have expired under a shorter
// retention that has been raised again.
func (v *readBuffer) recheckRetention() {
	if oldest, _ := v.Oldest(); oldest != 0 && v.kind == domain.Live {
		v.retentionChanged = time.Now()
	}
}

// nextExpiryCheck returns the oldest message of an ordered group state, or 0, and when to check that it is still stored. While it
// is in flight or delayed it blocks its key, and no delivery would discover that it has expired.
func (v *readBuffer) nextExpiryCheck() (seq uint64, at time.Time) {
	if !v.retentionChanged.IsZero() {
		seq, _ = v.Oldest()
		return seq, time.Time{}
	}
	if !v.Ordered() {
		return 0, time.Time{}
	}
	seq, stored := v.Oldest()
	at = time.UnixMilli(stored).Add(v.retentionPeriod())
	if again := v.oldestSeen.Add(expiryCheckEvery); again.After(at) {
		at = again
	}
	return seq, at
}

// skipExpired drops the messages that both the clock and the stream's leader show as expired, and reports whether there were any. With a
// node down, querying the other replicas would take so long that the next messages expire. It releases h.mu during the request.
func (g *servedGroup) skipExpired(v *readBuffer) (skipped bool, err error) {
	oldest, stored := v.Oldest()
	if v.kind != domain.Live || stored == 0 || time.Since(time.UnixMilli(stored)) <= v.retentionPeriod() {
		return false, nil
	}
	var first uint64
	var retention time.Duration
	err = g.h.withoutLock(func(ctx context.Context) error {
		info, err := g.h.s.Store.StreamInfo(ctx, v.q.Ref.Queue, nil)
		if err == nil {
			first, retention = info.State.FirstSeq, info.Config.MaxAge
		}
		return err
	})
	if err != nil || first <= oldest {
		return false, err
	}
	last := min(first-1, v.LastStoredBefore(time.Now().Add(-retention).UnixMilli()))
	if last < oldest {
		return false, nil
	}
	v.Purged(last)
	v.dropSettledBodies()
	return true, nil
}

// skipUnreadExpired runs when a read has found no more messages. An in-flight message that is known only from the journal has then expired
// unread, and would block the redriven messages of its key. It releases h.mu during the request.
func (g *servedGroup) skipUnreadExpired(v *readBuffer) error {
	if v.kind != domain.Live || !v.Ordered() || v.Out() == 0 || v.LastKnown() < v.ReadFrom() {
		return nil
	}
	gen := v.Gen()
	var first uint64
	err := g.h.withoutLock(func(ctx context.Context) (err error) {
		first, err = g.h.firstSeq(ctx)
		return err
	})
	if err == nil && first > 0 && v.Gen() == gen {
		v.Purged(first - 1)
		v.dropSettledBodies()
	}
	return err
}

// dropMissing drops the wanted messages that a read by sequence did not find.
func (v *readBuffer) dropMissing(wanted []uint64, got []jsclient.Message, started time.Time) {
	oldest, _ := v.Oldest()
	for _, seq := range wanted {
		switch found := hasSeq(got, seq); {
		case found && seq == oldest:
			if v.oldestSeen = time.Now(); started.After(v.retentionChanged) {
				v.retentionChanged = time.Time{}
			}
		case found:
		case v.Waits(seq):
			v.Expired(seq)
		case seq == oldest:
			v.Purged(seq)
		}
	}
}

func hasSeq(all []jsclient.Message, seq uint64) bool {
	return slices.ContainsFunc(all, func(f jsclient.Message) bool { return f.Seq == seq })
}
