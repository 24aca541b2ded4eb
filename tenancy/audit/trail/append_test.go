package trail

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"dms/deploy/engine/enginetest"
	"dms/tenancy"
	"dms/tenancy/audit"

	"github.com/nats-io/nats.go/jetstream"
)

// wantEachOnce fails unless the chain holds, and has the first n changes and nothing else.
func wantEachOnce(t *testing.T, tr *Trail, project tenancy.ProjectID, n int) {
	t.Helper()
	entries, times := all(t, tr, project), make(map[string]int)
	for _, e := range entries {
		times[e.Record.RequestID]++
	}
	if len(entries) != n || len(times) != n {
		t.Errorf("%d records tell of %d changes, want %d", len(entries), len(times), n)
	}
}

func TestRecordsThatWaitAreStoredTogether(t *testing.T) {
	for name, batches := range map[string]bool{"a new stream": true, "the service's stream of 0.2.0": false} {
		t.Run(name, func(t *testing.T) {
			project, tr := newProject(t), trailOf(t, 0, nil)
			if !batches {
				project = audit.Service
			}
			config := streamConfig(DefaultKeep)
			config.AllowAtomicPublish = batches
			js := enginetest.JetStream(t, cluster.Conn(t, project))
			if _, err := js.CreateStream(t.Context(), config); err != nil {
				t.Fatal(err)
			}
			defer func() { // all tests share the service's account
				if err := js.DeleteStream(t.Context(), streamName); err != nil {
					t.Error(err)
				}
			}()
			enginetest.Wait(t, func() string {
				held, _ := cluster.Replicas(project)
				if len(held) < 3 {
					return "not all members have the stream"
				}
				return ""
			})
			records := make([]*pendingRecord, maxTogether+20)
			var writers sync.WaitGroup
			err := tr.with(t.Context(), project, func(_ context.Context, l *projectTrail) error {
				for i := range records {
					records[i] = &pendingRecord{record: change(i)}
					writers.Go(func() {
						if err := tr.store(t.Context(), project, records[i]); err != nil {
							t.Error(err)
						}
					})
				}
				enginetest.Wait(t, func() string {
					tr.mu.Lock()
					defer tr.mu.Unlock()
					if len(l.writing) < len(records) {
						return "not all wait"
					}
					return ""
				})
				return nil
			})
			writers.Wait()
			writes := make(map[*sealedBatch]bool)
			for _, p := range records {
				writes[p.sealed] = true
			}
			if err != nil || len(writes) != 2 {
				t.Errorf("%d writes were made, want 2: %v", len(writes), err)
			}
			wantEachOnce(t, tr, project, len(records))
		})
	}
}

func TestNoRecordWaitsForTheMigrationOfItsProject(t *testing.T) {
	project, tr := newProject(t), trailOf(t, 0, nil)
	config := streamConfig(DefaultKeep)
	config.AllowAtomicPublish, config.RePublish = false, nil
	js := enginetest.JetStream(t, cluster.Conn(t, project))
	if _, err := js.CreateStream(t.Context(), config); err != nil {
		t.Fatal(err)
	}
	written := 0
	write := func() (batches bool) {
		err := tr.with(t.Context(), project, func(ctx context.Context, l *projectTrail) error {
			defer func() { batches = l.batches }()
			return l.append(ctx, &pendingRecord{record: change(written)})
		})
		if written++; err != nil {
			t.Fatal(err)
		}
		return batches
	}
	if write() {
		t.Fatal("batches are used on a stream that does not take them")
	}
	Modernize(&config)
	if _, err := js.UpdateStream(t.Context(), config); err != nil {
		t.Fatal(err)
	}
	enginetest.Wait(t, func() string {
		write() // so that the next one follows an announcement
		if write() {
			return ""
		}
		return "the node has not noticed the migration"
	})
	wantEachOnce(t, tr, project, written)
}

func TestNodesThatWriteInTurnNeedNotReadTheEnd(t *testing.T) {
	for name, announces := range map[string]bool{"a new stream": true, "a stream that did not announce": false} {
		t.Run(name, func(t *testing.T) {
			project, trails := newProject(t), []*Trail{trailOf(t, 0, nil), trailOf(t, 1, nil)}
			config := streamConfig(DefaultKeep)
			if !announces {
				config.RePublish = nil
			}
			js := enginetest.JetStream(t, cluster.Conn(t, project))
			if _, err := js.CreateStream(t.Context(), config); err != nil {
				t.Fatal(err)
			}
			if !announces { // the project is migrated after the nodes have opened its trail
				for _, tr := range trails {
					if err := tr.Ready(t.Context(), project); err != nil {
						t.Fatal(err)
					}
				}
				Modernize(&config)
				if _, err := js.UpdateStream(t.Context(), config); err != nil {
					t.Fatal(err)
				}
			}
			written := 0
			enginetest.Wait(t, func() string { // the leader may have yet to hear that a node listens
				before := []time.Time{lastRefresh(t, trails[0], project), lastRefresh(t, trails[1], project)}
				for range 4 {
					if err := trails[written%2].Write(t.Context(), project, change(written)); err != nil {
						t.Fatal(err)
					}
					written++
				}
				for i, tr := range trails {
					if !lastRefresh(t, tr, project).Equal(before[i]) {
						return fmt.Sprint("node ", i, " has read the end")
					}
				}
				return ""
			})
			wantEachOnce(t, trails[0], project, written)
		})
	}
}

func lastRefresh(t *testing.T, tr *Trail, project tenancy.ProjectID) (at time.Time) {
	t.Helper()
	if err := tr.with(t.Context(), project, func(_ context.Context, l *projectTrail) error { at = l.refreshed; return nil }); err != nil {
		t.Fatal(err)
	}
	return at
}

func TestTheChainHoldsWhateverIsAnnounced(t *testing.T) {
	project, other := newProject(t), trailOf(t, 1, nil)
	var written int
	write := func(tr *Trail) {
		t.Helper()
		if err := tr.Write(t.Context(), project, change(written)); err != nil {
			t.Fatal(err)
		}
		written++
	}
	for _, heard := range []announcement{{}, {sequence: 1}, {sequence: 1000}} { // nothing, something old, a stream that was another one
		tr := trailOf(t, 0, nil)
		write(tr)
		write(other)
		err := tr.with(t.Context(), project, func(_ context.Context, l *projectTrail) error {
			l.announced.Store(&announcements{conn: l.account.Conn}) // which hears nothing more
			l.announced.Load().last.Store(&heard)
			return nil
		})
		if err == nil && heard.sequence > uint64(written) { // each change begins with that
			err = tr.Ready(t.Context(), project)
		}
		if err != nil {
			t.Fatal(err)
		}
		write(tr)
	}
	wantEachOnce(t, other, project, written)
}

// Three nodes write at once, and callers leave at any moment: while they wait, and while their batch is on its way.
func TestRecordsOfCallersThatLeaveAreStoredOnce(t *testing.T) {
	for _, way := range waysToWrite {
		t.Run(way.name, func(t *testing.T) { writeAndLeave(t, way) })
	}
}

func writeAndLeave(t *testing.T, way wayToWrite) {
	const callers, each = 24, 15
	project := newProject(t)
	trails := way.trails(t, project)
	var writers sync.WaitGroup
	for caller := range callers {
		writers.Go(func() {
			random := rand.New(rand.NewPCG(uint64(caller), 1))
			for i := range each {
				ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond<<random.IntN(8))
				_ = trails[caller%len(trails)].Write(ctx, project, change(caller*each+i)) // or it is written later
				cancel()
			}
		})
	}
	writers.Wait()
	for _, tr := range trails {
		enginetest.Wait(t, func() string {
			if left := tr.flush(t.Context(), false); left > 0 {
				return fmt.Sprint(left, " records are left")
			}
			return ""
		})
	}
	wantEachOnce(t, trails[0], project, callers*each)
}

// The answer was lost, and a leader that has hung is the first to say what lies at the record's place.
func TestARecordIsNotStoredAgainForWhatAFormerLeaderLacks(t *testing.T) {
	project, tr := newProject(t), trailOf(t, 0, nil)
	former := jetstream.StreamConfig{Name: "former", Subjects: []string{"q.former"}, Replicas: 3, MaxBytes: 1 << 20}
	if _, err := enginetest.JetStream(t, cluster.Conn(t, project)).CreateStream(t.Context(), former); err != nil {
		t.Fatal(err)
	}
	err := tr.with(t.Context(), project, func(ctx context.Context, l *projectTrail) error {
		first := &pendingRecord{record: change(0)}
		if err := errors.Join(l.append(ctx, first), l.append(ctx, &pendingRecord{record: change(1)})); err != nil {
			return err
		}
		first.sealed.stored = false
		l.announced.Load().forget() // as if that was lost, too
		responses := 2              // that it is still to give
		l.account.Present = func(stream string) string {
			if responses--; responses >= 0 {
				return former.Name
			}
			return stream
		}
		defer func() { l.account.Present = nil }()
		return l.append(ctx, first)
	})
	if err != nil {
		t.Fatal(err)
	}
	wantEachOnce(t, tr, project, 2)
}

func TestAChangeNeedNotWaitForTheRecordsOfOthers(t *testing.T) {
	project, tr := newProject(t), trailOf(t, 0, nil)
	if err := tr.Ready(t.Context(), project); err != nil {
		t.Fatal(err)
	}
	over, cancel := context.WithCancel(t.Context())
	cancel()
	err := tr.with(t.Context(), project, func(ctx context.Context, l *projectTrail) error {
		if tr.Ready(over, project) == nil {
			t.Error("it may begin although no record was stored lately")
		}
		enginetest.Wait(t, func() string {
			if err := errors.Join(l.append(ctx, &pendingRecord{record: change(0)}), tr.Ready(over, project)); err != nil {
				return err.Error()
			}
			return ""
		})
		return nil
	})
	if err != nil {
		t.Error(err)
	}
}
