package kv

import (
	"context"
	"errors"
	"strconv"
	"sync"
	"testing"
	"time"

	"dms/deploy/engine/enginetest"
	"dms/tenancy"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"github.com/nats-io/nats.go/jetstream"
)

var cluster *enginetest.Cluster

func TestMain(m *testing.M) { enginetest.Main(m, &cluster) }

// open opens the bucket of an account as the node beside a member does.
func open(t *testing.T, account tenancy.ProjectID, member int) *Bucket {
	t.Helper()
	b, err := Open(t.Context(), cluster.ConnVia(t, member, account), Config{Name: "things", Expiring: true})
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func write(t *testing.T, b *Bucket, key, value string, at uint64) Record {
	t.Helper()
	data := []byte(value)
	if value == "" {
		data = nil
	}
	i, err := b.Write(t.Context(), key, data, at, 0)
	if err != nil {
		t.Fatalf("write %s at %d: %v", key, at, err)
	}
	return i
}

func read(t *testing.T, b *Bucket, key string) Record {
	t.Helper()
	i, err := b.Get(t.Context(), key)
	if err != nil {
		t.Fatal(err)
	}
	return i
}

// untimed compares items but for the time of writing, which the writer only guesses.
func untimed(want, got any) string {
	return cmp.Diff(want, got, cmpopts.IgnoreFields(Record{}, "Written"))
}

func TestARecordIsChangedByWhoKnowsIt(t *testing.T) {
	account := enginetest.NewProject().ID
	one, two := open(t, account, 0), open(t, account, 1)
	if d := untimed(Record{Key: "a"}, read(t, one, "a")); d != "" {
		t.Errorf("a record that was never there (-want +got):\n%s", d)
	}
	first := write(t, one, "a", "1", 0)
	if d := untimed(Record{Key: "a", Value: []byte("1"), Revision: first.Revision}, read(t, two, "a")); d != "" {
		t.Errorf("through another node (-want +got):\n%s", d)
	}
	if _, err := two.Write(t.Context(), "a", []byte("2"), 0, 0); !errors.Is(err, ErrConflict) {
		t.Errorf("made again: %v", err)
	}
	second := write(t, two, "a", "2", first.Revision)
	if _, err := one.Write(t.Context(), "a", []byte("3"), first.Revision, 0); !errors.Is(err, ErrConflict) {
		t.Errorf("changed from what it was before: %v", err)
	}
	gone := write(t, one, "a", "", second.Revision)
	if d := untimed(Record{Key: "a", Revision: gone.Revision}, read(t, two, "a")); d != "" {
		t.Errorf("deleted (-want +got):\n%s", d)
	}
	if i, err := two.Overwrite(t.Context(), "a", []byte("4"), 0); err != nil || i.Revision <= gone.Revision {
		t.Errorf("put: %+v, %v", i, err)
	}
}

func TestChangesAreFollowedFromARevision(t *testing.T) {
	b := open(t, enginetest.NewProject().ID, 0)
	write(t, b, "a", "1", 0)
	kept := write(t, b, "b", "2", 0)
	again := write(t, b, "a", "3", 1)
	gone := write(t, b, "c", "", 0)
	var got []Record
	for from := uint64(1); ; {
		i, ok, err := b.Next(t.Context(), from)
		if err != nil {
			t.Fatal(err)
		}
		if !ok {
			break
		}
		got = append(got, i)
		from = i.Revision + 1
	}
	if d := untimed([]Record{kept, again, gone}, got); d != "" {
		t.Errorf("changes (-want +got):\n%s", d)
	}
}

func TestARecordWithALifeEnds(t *testing.T) {
	b := open(t, enginetest.NewProject().ID, 0)
	if _, err := b.Write(t.Context(), "a", []byte("1"), 0, time.Second); err != nil {
		t.Fatal(err)
	}
	enginetest.Wait(t, func() string { return untimed(Record{Key: "a"}, read(t, b, "a")) })
}

// TestAWriteSurvivesTheLossOfItsLeader changes one record while its bucket's leader steps
// down again and again: each change is made once, whatever became of the answers.
func TestAWriteSurvivesTheLossOfItsLeader(t *testing.T) {
	account := enginetest.NewProject().ID
	b := open(t, account, 0)
	stepDown := "$JS.API.STREAM.LEADER.STEPDOWN.KV_things"
	var at uint64
	for n := range 5 {
		if _, err := b.js.Conn().Request(stepDown, nil, 5*time.Second); err != nil {
			t.Fatalf("step down: %v", err)
		}
		i := write(t, b, "a", string(rune('a'+n)), at)
		if i.Revision != at+1 {
			t.Errorf("change %d has revision %d after %d", n, i.Revision, at)
		}
		at = i.Revision
	}
}

// TestAQuestionThatNobodyHeardIsAskedAgain changes a bucket while it has no leader: what was asked
// then is never answered, however long the caller would wait.
func TestAQuestionThatNobodyHeardIsAskedAgain(t *testing.T) {
	conn := cluster.ConnVia(t, 0, enginetest.NewProject().ID)
	b, err := Open(t.Context(), conn, Config{Name: "things"})
	if err != nil {
		t.Fatal(err)
	}
	system, err := cluster.Local().SystemConn(0)
	if err != nil {
		t.Fatal(err)
	}
	defer system.Close()
	asked, err := system.SubscribeSync("$JS.API.STREAM.INFO.KV_things")
	if err != nil {
		t.Fatal(err)
	}
	cluster.Kill(1)
	cluster.Kill(2)
	restart := sync.OnceFunc(func() {
		if err := cluster.Local().Restart(1); err != nil { // a new stream may need all members for an election, so wait only once
			t.Error(err)
		}
		cluster.Restart(t, 2)
	})
	defer restart()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	done := make(chan error, 1)
	go func() { done <- b.FenceOldNodes(ctx) }()
	if _, err := asked.NextMsgWithContext(ctx); err != nil {
		t.Fatal(err)
	}
	restart()
	if err := <-done; err != nil {
		t.Fatal(err)
	}
	info, err := b.stream.Info(ctx)
	if err != nil || !info.Config.AllowMsgTTL {
		t.Errorf("the bucket has not changed: %v", err)
	}
}

func TestABucketThatFollowersAnswerIsRefused(t *testing.T) {
	conn := cluster.ConnVia(t, 0, enginetest.NewProject().ID)
	js := enginetest.JetStream(t, conn)
	if _, err := js.CreateKeyValue(t.Context(), jetstream.KeyValueConfig{Bucket: "things", Replicas: 3}); err != nil {
		t.Fatal(err)
	}
	if _, err := Open(t.Context(), conn, Config{Name: "things"}); !errors.Is(err, ErrUnsafe) {
		t.Errorf("opened: %v", err)
	}
}

func TestScanReadsEveryRecordOnceDespiteGaps(t *testing.T) {
	b := open(t, enginetest.NewProject().ID, 0)
	want := make(map[string]uint64)
	const writes = 12 * scanBatch
	for n := range writes {
		key := strconv.Itoa(n)
		if n%3 == 0 || n > 3*scanBatch && n < 8*scanBatch {
			key = "replaced"
		}
		want[key] = write(t, b, key, "x", want[key]).Revision
	}
	var mu sync.Mutex
	got := make(map[string]uint64)
	next, err := b.Scan(t.Context(), 1, func(i Record) {
		mu.Lock()
		defer mu.Unlock()
		got[i.Key] += i.Revision
	})
	if diff := cmp.Diff(want, got); err != nil || next != writes+1 || diff != "" {
		t.Errorf("next revision %d, %v\n%s", next, err, diff)
	}
}
