package mapping

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"dms/deploy/engine/enginetest"
	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/tenancy"
	"dms/tenancy/base/errcode"
)

func TestSelectQueuesReadsOnlyItsResult(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	writer, reader := newBroker(t, p, 0, 1), newBroker(t, p, 1, 1)
	refs := map[string]domain.QueueRef{}
	create := func(name string) {
		q, err := writer.CreateQueue(t.Context(), p.ID, domain.NewQueue{Name: name, Mode: domain.Normal})
		if err != nil {
			t.Fatal(err)
		}
		refs[name] = q.Ref
	}
	for _, name := range []string{"b2", "a", "b1", "c", "b3"} {
		create(name)
	}
	s, release, err := reader.session(t.Context(), p.ID)
	if err != nil {
		t.Fatal(err)
	}
	defer release()
	// check returns the number of requests that the selection took.
	check := func(prefix string, limit int, want ...string) uint64 {
		t.Helper()
		before := s.store.Account.Conn.Stats().OutMsgs
		queues, err := reader.SelectQueues(t.Context(), p.ID, domain.WithCounts, limit, func(_ domain.QueueID, name string) bool { return strings.HasPrefix(name, prefix) })
		same := slices.EqualFunc(queues, want, func(q domain.Queue, name string) bool { return q.Name == name && q.Ref == refs[name] })
		if err != nil || !same {
			t.Fatalf("prefix %q, limit %d: got %v, %v; want %v", prefix, limit, queues, err, want)
		}
		return s.store.Account.Conn.Stats().OutMsgs - before
	}
	check("", 10, "a", "b1", "b2", "b3", "c")
	check("b", 2, "b1", "b2")
	check("x", 2)

	// Another node's changes show at once, also when a name gets a new queue.
	for _, name := range []string{"b1", "b2"} {
		if err := writer.DeleteQueue(t.Context(), refs[name]); err != nil {
			t.Fatal(err)
		}
	}
	create("b2")
	check("b", 2, "b2", "b3")

	const others = 10
	for i := range others {
		create(fmt.Sprint("d", i))
	}
	check("a", 10, "a")
	if requests := min(check("a", 10, "a"), check("a", 10, "a"), check("a", 10, "a")); requests >= others { // slow replies add retries
		t.Errorf("selecting one queue took %d requests", requests)
	}
}

// requestsOf calls f, and counts the different JetStream requests meanwhile whose subject or body contains a text. It sees all those
// of the second broker of threeNodes, but also some of other brokers and projects.
func requestsOf(t *testing.T, f func()) (count func(text string) int) {
	t.Helper()
	conn, err := cluster.Local().SystemConn(1)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	sub, err := conn.SubscribeSync("$JS.API.STREAM.>")
	if err := errors.Join(err, conn.Flush()); err != nil {
		t.Fatal(err)
	}
	f()
	if err := conn.Flush(); err != nil {
		t.Fatal(err)
	}
	requests := make(map[string]bool) // a slow reply makes the client repeat its request
	for pending, _, _ := sub.Pending(); pending > 0; pending-- {
		m, err := sub.NextMsgWithContext(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		requests[m.Subject+" "+string(m.Data)] = true
	}
	return func(text string) (n int) {
		for request := range requests {
			if strings.Contains(request, text) {
				n++
			}
		}
		return n
	}
}

// listedQueues returns a broker that has created some queues, half of them with a stream, and another one that has not used them.
func listedQueues(t *testing.T, p tenancy.Project) (writer, reader *Broker, refs []domain.QueueRef) {
	nodes := threeNodes(t, p)
	for i := range 6 {
		ref, _ := newQueue(t, nodes[0], p, domain.NewQueue{Name: fmt.Sprint("q", i)})
		if refs = append(refs, ref); i%2 == 0 {
			send(t, nodes[0], ref, "a")
		}
	}
	return nodes[0], nodes[1], refs
}

func allQueues(domain.QueueID, string) bool { return true }

func TestListingsReadOnlyTheChangedQueues(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	writer, reader, refs := listedQueues(t, p)
	var listed []domain.Configuration
	list := func() {
		var err error
		if listed, err = reader.Configurations(t.Context(), p.ID); err != nil || len(listed) != len(refs) {
			t.Fatalf("got %d queues, %v", len(listed), err)
		}
	}
	count := requestsOf(t, list)
	for _, ref := range refs {
		if count(schema.RecordKey(ref.Queue)) == 0 {
			t.Errorf("the first listing has not read the record of %s", ref.Queue)
		}
	}
	round := 0
	enginetest.Wait(t, func() string { // a listing that overtakes a notification reads all records
		round++
		tags := []domain.Tag{{Key: "round", Value: fmt.Sprint(round)}}
		if err := writer.PutTags(t.Context(), refs[0], tags); err != nil {
			t.Fatal(err)
		}
		count := requestsOf(t, list)
		if !slices.ContainsFunc(listed, func(c domain.Configuration) bool { return slices.Equal(c.Tags, tags) }) {
			t.Fatalf("the listing lacks the tags %v", tags)
		}
		for _, ref := range refs[1:] {
			if n := count(schema.QueueToken(ref.Queue)) + count(schema.StreamName(ref.Queue)); n > 0 {
				return fmt.Sprintf("%d requests for an unchanged queue", n)
			}
		}
		return ""
	})
}

func TestListingsSeeChangesWithoutNotifications(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	writer, reader, refs := listedQueues(t, p)
	check := func(want string, attempts int) {
		t.Helper()
		for _, detail := range []domain.Detail{domain.NamesOnly, domain.WithSettings, domain.WithCounts} {
			queues, err := reader.SelectQueues(t.Context(), p.ID, detail, 10, allQueues)
			var got []string
			for _, q := range queues {
				if got = append(got, q.Name); detail >= domain.WithSettings && q.Name == "q3" && q.MaxConsumeCount != attempts {
					t.Errorf("detail %d: q3 has outdated settings", detail)
				}
			}
			if err != nil || strings.Join(got, " ") != want {
				t.Errorf("detail %d: got %v, %v; want %s", detail, got, err, want)
			}
		}
	}
	check("q0 q1 q2 q3 q4 q5", 0)
	s, release, err := reader.session(t.Context(), p.ID)
	if err != nil {
		t.Fatal(err)
	}
	defer release()
	if err := s.notifications.Unsubscribe(); err != nil {
		t.Fatal(err)
	}
	w, release, err := writer.session(t.Context(), p.ID)
	if err != nil {
		t.Fatal(err)
	}
	defer release()
	newQueue(t, writer, p, domain.NewQueue{Name: "q6"})
	_, err = writer.UpdateQueue(t.Context(), refs[3], domain.QueueChange{MaxConsumeCount: new(3)})
	// The deletion of q5 stops before its cleanup, and so leaves the marker by which listings find it.
	err = errors.Join(err, writer.DeleteQueue(t.Context(), refs[0]), writer.DeleteQueue(t.Context(), refs[1]),
		w.store.Streams.EndStreams(t.Context(), refs[5].Queue, func() {}))
	if err != nil {
		t.Fatal(err)
	}
	check("q2 q3 q4 q6", 3)
}

func TestAKnownNameIsFoundWithoutASearch(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	nodes := threeNodes(t, p)
	writer, reader := nodes[0], nodes[1]
	for _, hasStream := range []bool{true, false} {
		name := fmt.Sprint(p.ID, "-", hasStream) // no other test searches for it
		ref, _ := newQueue(t, writer, p, domain.NewQueue{Name: name})
		if hasStream {
			send(t, writer, ref, "a")
		}
		searches := func(want domain.QueueRef) int {
			t.Helper()
			return requestsOf(t, func() {
				if got, err := reader.QueueNamed(t.Context(), p.ID, name, true); err != nil || got != want {
					t.Errorf("%s: got %v, %v; want %v", name, got, err, want)
				}
			})(schema.NameSubject(name))
		}
		if first, second := searches(ref), searches(ref); first != 1 || second != 0 {
			t.Errorf("%s: the lookups took %d and %d searches, want 1 and 0", name, first, second)
		}
		enginetest.Wait(t, func() string { // the writer may ask for the stream's info too
			count := requestsOf(t, func() { searches(ref) })
			if n := count("INFO." + schema.StreamName(ref.Queue)); n > 0 {
				return fmt.Sprintf("%s: %d requests for a stream's info", name, n)
			}
			return ""
		})
		if err := writer.DeleteQueue(t.Context(), ref); err != nil {
			t.Fatal(err)
		}
		ref, _ = newQueue(t, writer, p, domain.NewQueue{Name: name})
		searches(ref)
		if err := writer.DeleteQueue(t.Context(), ref); err != nil {
			t.Fatal(err)
		}
		_, err := reader.QueueNamed(t.Context(), p.ID, name, true)
		wantCode(t, err, errcode.QueueNotFound)
	}
}
