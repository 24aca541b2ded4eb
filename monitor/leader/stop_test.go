package leader

import (
	"context"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"dms/monitor/alarm"
)

// silentJournal answers no write.
type silentJournal struct{ Journal }

func (silentJournal) Append(ctx context.Context, _, _ string, _ []byte) error {
	<-ctx.Done()
	return ctx.Err()
}

func TestAWatcherStopsInTimeWhenResultsCannotBeStored(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{t: t, m: newMemory()}
		r := newWatcher(w.node("n1", func(o *Options) { o.Journal, o.Begin = silentJournal{w.m}, make(chan struct{}) }))
		a := &watchedAlarm{project: project}
		r.alarms[journalKey(project, a.rule.ID)] = a
		for i := range maxSends {
			n := alarm.Notice{ID: strconv.Itoa(i)}
			r.sending[n.ID+" "+n.Webhook] = project
			r.results <- result{a: a, n: n}
		}
		ctx, stop := context.WithCancel(t.Context())
		stop()
		begin := time.Now()
		r.run(ctx)
		if took := time.Since(begin); took < deliverFor || took > endWithin {
			t.Errorf("it stops after %v, want %v to %v", took, deliverFor, endWithin)
		}
	})
}
