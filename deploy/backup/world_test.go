package backup_test

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"dms/deploy/backup"
	"dms/deploy/backup/backupstore"
	"dms/deploy/engine/enginetest"
	"dms/mapping"
	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/mapping/store"
	"dms/mapping/store/storetest"
	"dms/tenancy"
	"dms/tenancy/base/seal"
	"dms/tenancy/base/tick"
	"dms/tenancy/registry"
	"dms/tenancy/storage/jsclient"

	"github.com/nats-io/nats.go/jetstream"
)

// otherOperations panics in the methods that a test does not replace.
type otherOperations struct{ backup.Service }

// world is a project on real storage whose messages move while a backup reads it.
type world struct {
	storetest.Node
	otherOperations
	instance
	t       *testing.T
	project tenancy.Project
	broker  *mapping.Broker
	account *jsclient.Account
	reads   chan string // the backup sends the stream that it has read, and then waits to send again

	x, y, rest domain.GroupRef // x and y are each other's dead-letter queue; rest keeps its own dead letters
	owed       map[string]bool // payloads that must still be delivered
	sent       int
	others     []domain.GroupRef // of further queues that collect reads
	hibernates bool              // new queues have no stream
	passes     int               // of a follower, in place of an ordinary backup
}

func (w *world) Project(context.Context, tenancy.ProjectID) (tenancy.Project, error) {
	return w.project, nil
}

func (w *world) Hibernates() bool { return w.hibernates }

func (w *world) BackedUpProjects(context.Context) ([]backup.Project, error) {
	return []backup.Project{{ID: w.project.ID}}, nil
}

func (w *world) Revocations(context.Context) ([]backup.Setting, error) { return nil, nil }

func (w *world) MoveStatus(context.Context, tenancy.ProjectID) (registry.Status, error) {
	return registry.Status{}, nil
}

func (w *world) Settings(context.Context, tenancy.ProjectID) ([]backup.Setting, error) {
	return nil, nil
}

func (w *world) Backup(ctx context.Context, id tenancy.ProjectID, have map[string]uint64, take mapping.TakeMessages) ([]mapping.BackedUp, error) {
	return w.broker.Backup(ctx, id, have, w.pausing(ctx, take))
}

func (w *world) BackupChanges(ctx context.Context, id tenancy.ProjectID, base mapping.BackupBase, take mapping.TakeMessages) (mapping.BackupChanges, error) {
	return w.broker.BackupChanges(ctx, id, base, w.pausing(ctx, take))
}

func (w *world) pausing(ctx context.Context, take mapping.TakeMessages) mapping.TakeMessages {
	return func(stream string, restart bool, all []jsclient.Message) error {
		for i := 0; i < 2 && !restart; i++ {
			select {
			case w.reads <- stream:
			case <-ctx.Done():
			}
		}
		return take(stream, restart, all)
	}
}

// StartRestore removes all streams, and the broker with its caches.
func (w *world) StartRestore(ctx context.Context, _ backup.RestoreRequest) (plan backup.RestorePlan, err error) {
	if err := w.broker.Close(ctx); err != nil {
		return plan, err
	}
	names, err := w.account.Names(ctx, ">")
	for _, name := range names {
		w.deleteStream(ctx, name)
	}
	return plan, err
}

func (w *world) deleteStream(ctx context.Context, name string) {
	js, _ := jetstream.New(w.account.Conn)
	_ = js.DeleteStream(ctx, name) // if the stream remains, its restore fails
}

func (w *world) RestoreStream(ctx context.Context, _ tenancy.ProjectID, s backup.Stream, archive io.Reader) error {
	w.deleteStream(ctx, s.Config.Name)
	if s.Config.Name == schema.SpillStream {
		s.Config = schema.RestoredSpill(s.Config)
	}
	return w.account.Restore(ctx, s.Config, s.State(), archive)
}

func (w *world) FinishRestore(ctx context.Context, id tenancy.ProjectID, _ []backup.Setting) (int, error) {
	for w.Replicated(ctx, id, 3) != nil && tick.Sleep(ctx, 20*time.Millisecond) {
	}
	return 0, ctx.Err()
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (w *world) startBroker() {
	b, err := mapping.New(mapping.Options{
		Environment: store.Environment{Projects: w, Cluster: w, Capacity: w},
		SealingKeys: []seal.Key{{ID: 1, Secret: [32]byte{1}}}, Log: slog.New(slog.NewTextHandler(w.t.Output(), &slog.HandlerOptions{Level: slog.LevelWarn})),
	})
	must(w.t, err)
	w.broker = b
	w.t.Cleanup(func() { must(w.t, b.Close(context.Background())) })
}

func newWorld(t *testing.T, cluster *enginetest.Cluster) *world {
	w := &world{Node: storetest.Node{Accounts: cluster.Accounts()}, t: t, project: enginetest.NewProject(), reads: make(chan string), owed: make(map[string]bool)}
	w.project.Limits.StoredBytes = 1 << 20 // so small that coordinators free space at once
	cluster.Provision(t, w.project)
	var err error
	w.account, err = jsclient.Open(cluster.Conn(t, w.project.ID), schema.StreamOf, schema.OwnSubject)
	must(t, err)
	w.startBroker()
	create := func(name string) domain.QueueRef {
		q, err := w.broker.CreateQueue(t.Context(), w.project.ID, domain.NewQueue{Name: name, Mode: domain.Normal, MaxConsumeCount: 1, Keep: domain.KeepUnread})
		must(t, err)
		return q.Ref
	}
	w.x.QueueRef, w.y.QueueRef = create("x"), create("y")
	for from, to := range map[*domain.GroupRef]domain.QueueID{&w.x: w.y.Queue, &w.y: w.x.Queue} {
		from.Group, err = w.broker.CreateSQSGroup(t.Context(), from.QueueRef)
		must(t, err)
		must(t, w.broker.ChangeSQS(t.Context(), from.QueueRef, func(map[string]string) (domain.SQSChange, error) {
			return domain.SQSChange{Attributes: map[string]string{domain.SQSDeadQueue: string(to)}}, nil
		}))
	}
	groups, err := w.broker.CreateGroupsAt(t.Context(), create("rest"), []domain.NewGroup{{Name: "readers"}})
	must(t, err)
	w.rest = groups[0].Ref
	return w
}

func (w *world) groups() []domain.GroupRef { return []domain.GroupRef{w.x, w.y, w.rest} }

// send sends n messages. Those sent during a backup are not owed.
func (w *world) send(g domain.GroupRef, n int, delay time.Duration, owed bool) {
	var req domain.Send
	for range n {
		w.sent++
		payload := fmt.Sprintf(`{"body":%d}`, w.sent)
		req.Messages = append(req.Messages, domain.Message{Payload: []byte(payload), Delay: delay})
		if owed {
			w.owed[payload] = true
		}
	}
	sent, err := w.broker.Send(w.t.Context(), g.QueueRef, req)
	must(w.t, err)
	for _, s := range sent {
		must(w.t, s.Err)
	}
}

func (w *world) receive(g domain.GroupRef, kind domain.Kind, n int) []domain.Delivery {
	batch, err := w.broker.Receive(w.t.Context(), g, domain.Receive{Kind: kind, Max: n, AckWait: domain.DefaultAckWait})
	must(w.t, err)
	return batch.Deliveries
}

// settle acknowledges or fails up to n messages, and returns how many.
func (w *world) settle(g domain.GroupRef, kind domain.Kind, n int, success bool) int {
	var acks []domain.Ack
	for _, d := range w.receive(g, kind, n) {
		if acks = append(acks, domain.Ack{Handle: d.Handle, Success: success}); success {
			delete(w.owed, string(d.Payload))
		}
	}
	if len(acks) > 0 {
		_, err := w.broker.AcknowledgeEach(w.t.Context(), g, kind, acks)
		must(w.t, err)
	}
	return len(acks)
}

func (w *world) streamOf(g domain.GroupRef) string {
	names, err := w.account.Names(w.t.Context(), schema.QueueSubjects(g.Queue))
	must(w.t, err)
	return names[0]
}

// failAll dead-letters all messages of a queue and frees their space at once, as in a nearly full project.
func (w *world) failAll(g domain.GroupRef) {
	stream := w.streamOf(g)
	info, err := w.account.Info(w.t.Context(), stream, nil)
	must(w.t, err)
	enginetest.Wait(w.t, func() string {
		for w.settle(g, domain.Live, domain.MaxBatch, false) > 0 {
		}
		_, groups, err := w.broker.Groups(w.t.Context(), g.QueueRef, domain.GroupView{Counters: true})
		if err != nil || groups[0].Available > 0 {
			return fmt.Sprintf("messages are left: %+v, %v", groups, err)
		}
		return ""
	})
	if info.State.Msgs > 0 {
		must(w.t, w.account.Purge(w.t.Context(), stream, "", info.State.LastSeq+1))
	}
}

func (w *world) await(job domain.Job, err error) {
	for err == nil && job.State == domain.JobRunning && tick.Sleep(w.t.Context(), 5*time.Millisecond) {
		job, err = w.broker.Job(w.t.Context(), job.Group.QueueRef, job.ID)
	}
	must(w.t, err)
}

func (w *world) step(random *rand.Rand, owed bool) {
	ctx, i := w.t.Context(), random.IntN(3)
	switch g := w.groups()[i]; random.IntN(10) {
	case 0, 1:
		w.send(g, 2, time.Duration(random.IntN(3))*100*time.Millisecond, owed)
	case 2:
		w.settle(g, domain.Live, 1, random.IntN(2) == 0)
	case 3, 4:
		targets := []domain.Redrive{{Target: domain.ToGroup}, {Target: domain.ToQueue}, {Target: domain.ToOther, Other: w.x.Queue}}
		w.await(w.broker.Redrive(ctx, w.rest, targets[i]))
	case 5:
		from := w.groups()[i%2]
		w.await(w.broker.MoveQueued(ctx, from.QueueRef, w.groups()[i%2+1].Queue, "", 0))
		w.failAll(from)
	default:
		w.failAll(g)
	}
}

// interleave calls between after each read that run makes.
func (w *world) interleave(between func(stream string), run func() error) {
	done := make(chan error, 1)
	go func() { done <- run() }()
	for {
		select {
		case stream := <-w.reads:
			between(stream)
			<-w.reads
		case err := <-done:
			must(w.t, err)
			return
		}
	}
}

// backUpAndRestore calls between after each read of the backup, and afterwards before the restore.
func (w *world) backUpAndRestore(between func(stream string), afterwards func()) {
	client, _ := serve(w.t, w, nil)
	client.Notify = func(line string) {
		if strings.Contains(line, "warning: queue") {
			w.t.Error(line)
		}
	}
	dir := backupstore.Dir(w.t.TempDir())
	if w.passes == 0 {
		w.interleave(between, func() error {
			_, err := client.Take(w.t.Context(), dir, "test", nil)
			return err
		})
	}
	follower, random := backup.NewFollower(client, dir, time.Hour), rand.New(rand.NewPCG(uint64(w.sent), 2))
	for pass := 1; pass <= w.passes; pass++ {
		during := between
		if pass < w.passes {
			during = func(string) {}
		}
		for range min(pass-1, 1) * 6 {
			w.step(random, true)
		}
		w.interleave(during, func() error { return follower.Pass(w.t.Context()) })
	}
	afterwards()
	index, err := backup.Open(w.t.Context(), dir, client.Key)
	must(w.t, err)
	must(w.t, client.Restore(w.t.Context(), dir, index.Projects[0], w.project.ID))
	w.startBroker()
}

// collect consumes everything until no message is owed.
func (w *world) collect() {
	enginetest.Wait(w.t, func() string {
		for _, g := range append(w.groups(), w.others...) {
			for w.settle(g, domain.Live, domain.MaxBatch, true)+w.settle(g, domain.Dead, domain.MaxBatch, true) > 0 {
			}
		}
		if len(w.owed) > 0 {
			return fmt.Sprint("lost: ", slices.Sorted(maps.Keys(w.owed)))
		}
		return ""
	})
}
