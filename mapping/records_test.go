package mapping

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"testing"

	"dms/deploy/engine/enginetest"
	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/stored"
	"dms/tenancy/base/stored/storedtest"
	"dms/tenancy/storage/jsclient"
)

func TestUnknownRecordFieldsArePreserved(t *testing.T) {
	t.Parallel()
	for _, r := range []any{new(schema.Record)} {
		storedtest.Keeps(t, r)
	}
	job := `{"queue":"q","group":"g","request":{"Target":"group","Search":{"Later":[1]},"Later":2},"state":"running","owner":"o","through":0,"end":0,` +
		`"total":0,"moved":0,"skipped":0,"failed":0,"created":0,"updated":0,"later":3}`
	var j schema.Job
	if err := json.Unmarshal([]byte(job), &j); err != nil {
		t.Fatal(err)
	}
	if got := string(jsclient.JSON(j)); got != job {
		t.Errorf("the job becomes\n%s, want\n%s", got, job)
	}
}

func TestUnreadableRecordAffectsOnlyItsQueue(t *testing.T) {
	t.Parallel()
	for _, state := range []string{"awake", "asleep", "woken by another node"} {
		t.Run(state, func(t *testing.T) { testUnreadableRecord(t, state != "awake", state == "woken by another node") })
	}
}

func testUnreadableRecord(t *testing.T, hibernated, woken bool) {
	t.Parallel()
	p := newProject(t)
	b := newBroker(t, p, 0, 2)
	nodeOf(b).hibernates = hibernated
	b.Host.Unreadable = stored.NewUnreadable(testLog(t))
	whole, group := newQueue(t, b, p, domain.NewQueue{})
	bad, _ := newQueue(t, b, p, domain.NewQueue{Name: "bad"})
	if woken {
		send(t, newBroker(t, p, 1, 2), bad, "a")
	}
	s, release, err := b.session(t.Context(), p.ID)
	if err != nil {
		t.Fatal(err)
	}
	defer release()
	_, revision, err := s.store.Records.Get(t.Context(), schema.RecordKey(bad.Queue))
	if err == nil {
		revision, err = s.store.Records.Put(t.Context(), schema.RecordKey(bad.Queue), []byte(`{"groups":"of a later version"}`), revision, 0)
	}
	if err != nil {
		t.Fatal(err)
	}
	s.store.Invalidate(bad.Queue)

	_, created := b.CreateGroupsAt(t.Context(), bad, []domain.NewGroup{{Name: "more"}})
	_, shown := b.Queue(t.Context(), bad)
	tagged := b.PutTags(t.Context(), bad, []domain.Tag{{Key: "a"}})
	for what, err := range map[string]error{"create groups": created, "show": shown, "tag": tagged} {
		if wantCode(t, err, errcode.Unavailable); !errors.Is(err, stored.ErrUnreadable) {
			t.Errorf("%s: %v, want ErrUnreadable", what, err)
		}
	}
	if _, now, err := s.store.Records.Get(t.Context(), schema.RecordKey(bad.Queue)); err != nil || now != revision {
		t.Errorf("the record was written over: revision %d, want %d: %v", now, revision, err)
	}
	if got, want := b.Host.Unreadable.Records(), []string{"queue " + string(bad.Queue)}; !slices.Equal(got, want) {
		t.Errorf("named are %v, want %v", got, want)
	}

	send(t, b, whole, "a")
	acknowledge(t, b, group, domain.Live, acks(receiveExactly(t, b, group, 1)), 1)
	if all, err := b.Queues(t.Context(), p.ID); err != nil || len(all) != 2 {
		t.Errorf("there are %d queues, %v; want 2", len(all), err)
	}
	if all, err := b.FindQueues(t.Context(), p.ID, domain.TagQuery{}); err != nil || len(all) != 1 {
		t.Errorf("of %d queues the tags are known, %v; want 1", len(all), err)
	}
	if err := b.DeleteQueue(t.Context(), bad); err != nil {
		t.Errorf("it cannot be given up: %v", err)
	}
	if left := streamsOf(t, b, bad); len(left) > 0 {
		t.Errorf("%v stay behind", left)
	}
	if got := b.Host.Unreadable.Records(); len(got) > 0 {
		t.Errorf("still named are %v", got)
	}
}

// A node cannot take over a job whose record it cannot decode, so it stops polling the job until the record changes.
func TestAJobThatCannotBeReadIsNotWatched(t *testing.T) {
	t.Parallel()
	f := newFixture(t, domain.NewQueue{})
	f.b.Host.Unreadable = stored.NewUnreadable(testLog(t))
	s, _ := f.opened(t)
	id := domain.JobID("01234567-89ab-4cde-8f01-23456789abcd")
	if _, err := s.store.Records.Put(t.Context(), jobKey(id), []byte(`{"state":7}`), 0, 0); err != nil {
		t.Fatal(err)
	}
	enginetest.Wait(t, func() string {
		if got, want := f.b.Host.Unreadable.Records(), []string{"job " + string(id)}; !slices.Equal(got, want) {
			return fmt.Sprintf("named are %v, want %v", got, want)
		}
		if s.jobs.busy() {
			return "the job is watched"
		}
		return ""
	})
}
