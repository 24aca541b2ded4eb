package trail

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"dms/deploy/engine/enginetest"
	"dms/tenancy"
	"dms/tenancy/audit"
	"dms/tenancy/storage/jsclient"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// joined has a trail hand over records, as node i does.
func joined(t testing.TB, i int) func(*Options) {
	conn := cluster.ConnVia(t, i, audit.Service)
	return func(o *Options) { o.Nodes = conn }
}

// twoNodes are the trails of a project at its writer and at another node.
type twoNodes struct {
	t             *testing.T
	project       tenancy.ProjectID
	writer, other *Trail
	written       int
}

func newTwoNodes(t *testing.T) *twoNodes {
	n := &twoNodes{t: t, project: newProject(t), writer: trailOf(t, 0, joined(t, 0)), other: trailOf(t, 1, joined(t, 1))}
	if err := n.other.Ready(t.Context(), n.project); err != nil {
		t.Fatal(err)
	}
	enginetest.Wait(t, func() string { // the members may have yet to hear who listens
		n.appendAt(n.writer)
		if n.heard() == nil || n.ask([]byte("?")) != answerRejected {
			return "the other node does not reach the writer"
		}
		return ""
	})
	return n
}

func (n *twoNodes) next() audit.Record { n.written++; return change(n.written - 1) }

// appendAt has a node store a record itself.
func (n *twoNodes) appendAt(tr *Trail) {
	n.t.Helper()
	p := &pendingRecord{record: n.next()}
	if err := tr.with(n.t.Context(), n.project, func(ctx context.Context, l *projectTrail) error { return l.append(ctx, p) }); err != nil {
		n.t.Fatal(err)
	}
}

func (n *twoNodes) heard() *announcement {
	n.other.mu.Lock()
	defer n.other.mu.Unlock()
	return n.other.projects[n.project].announced.Load().latest.Load()
}

// freeze has the other node take the writer's last record for one that was just announced, however slow the test is.
func (n *twoNodes) freeze() {
	enginetest.Wait(n.t, func() string {
		if heard := n.heard(); heard.sequence < uint64(n.written) {
			return fmt.Sprint("record ", heard.sequence, " was announced last")
		}
		return ""
	})
	n.heard().heard = time.Now().Add(time.Hour)
}

func (n *twoNodes) ask(request []byte) string {
	c, err := n.other.nodes.calls.Start(&nats.Msg{Subject: writerPrefix + "n1", Data: request})
	if err != nil {
		n.t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(n.t.Context(), 10*time.Second)
	defer cancel()
	m, err := c.Wait(ctx)
	if err != nil {
		return err.Error()
	}
	return string(m.Data)
}

// intercept gives the questions to the writer to f, and answers none.
func (n *twoNodes) intercept(f func(request []byte)) {
	n.writer.nodes.close()
	if _, err := n.other.o.Nodes.Subscribe(writerPrefix+"n1", func(m *nats.Msg) { f(m.Data) }); err != nil {
		n.t.Fatal(err)
	}
}

// writerOfLast returns the node that has stored the last record.
func (n *twoNodes) writerOfLast() (node string) {
	n.t.Helper()
	err := n.other.with(n.t.Context(), n.project, func(ctx context.Context, l *projectTrail) error {
		m, err := l.account.GetStored(ctx, streamName, uint64(n.written))
		node = m.Header.Get(writerHeader)
		return err
	})
	if err != nil {
		n.t.Fatal(err)
	}
	return node
}

func TestTheWriterTakesTheRecordsOfOtherNodes(t *testing.T) {
	n := newTwoNodes(t)
	enginetest.Wait(t, func() string { // a slow machine may miss the time of a handover
		n.appendAt(n.writer)
		n.freeze()
		if err := n.other.Write(t.Context(), n.project, n.next()); err != nil {
			t.Fatal(err)
		}
		if node := n.writerOfLast(); node != "n1" {
			return "the record was stored by " + node
		}
		return ""
	})
	wantEachOnce(t, n.other, n.project, n.written)
	if last := all(t, n.other, n.project)[n.written-1].Record; last.Node != "n2" {
		t.Errorf("the record of n2 tells of node %s", last.Node)
	}
}

func TestARecordIsStoredOnceWhateverBecomesOfItsHandover(t *testing.T) {
	for name, c := range map[string]struct {
		before      int // records that the writer stores first
		takes, late bool
	}{
		"the answer is lost":                     {takes: true},
		"the answer is lost behind others":       {before: 1, takes: true},
		"the answer is lost behind many":         {before: 2 * announcementsKept, takes: true},
		"the question is lost":                   {},
		"the question comes late":                {late: true},
		"the question comes late, behind others": {before: 1, late: true},
	} {
		t.Run(name, func(t *testing.T) {
			n := newTwoNodes(t)
			n.freeze()
			asked := make(chan []byte, 1)
			n.intercept(func(request []byte) { asked <- request })
			mine, done := n.next(), make(chan error, 1)
			var request []byte
			err := n.other.with(t.Context(), n.project, func(context.Context, *projectTrail) error { // it cannot look before the writer is through
				go func() { done <- n.other.Write(t.Context(), n.project, mine) }()
				request = <-asked
				for range c.before {
					n.appendAt(n.writer)
				}
				if c.takes {
					n.writer.take(request)
				}
				return nil
			})
			if err := errors.Join(err, <-done); err != nil {
				t.Fatal(err)
			}
			for i := 0; c.late && i < 2; i++ { // before the writer has written again, and after
				n.writer.take(request)
				n.appendAt(n.writer)
			}
			wantEachOnce(t, n.other, n.project, n.written)
		})
	}
}

func TestANodeHearsNoAnswersToItsFormerLife(t *testing.T) {
	replies := make(map[string]bool)
	for range 2 {
		request := &nats.Msg{Subject: writerPrefix + "hung"}
		if _, err := trailOf(t, 0, joined(t, 0)).nodes.calls.Start(request); err != nil {
			t.Fatal(err)
		}
		replies[request.Reply] = true
	}
	if len(replies) != 2 {
		t.Errorf("both lives wait for an answer at %v", replies)
	}
}

// The answer to a batch was lost, and only its first record is known to lie in the stream.
func TestABatchIsKnownByItsBeginningAndItsWriter(t *testing.T) {
	for writer, want := range map[string]bool{"n1": true, "n2": false} {
		sent := []*nats.Msg{{Data: []byte("first"), Header: nats.Header{writerHeader: {"n1"}}}, {Data: []byte("second")}}
		b, l := &sealedBatch{after: 7, records: sent, end: chainEnd{sequence: 9}}, &projectTrail{end: chainEnd{sequence: 8}}
		l.announced.Store(&announcements{})
		l.announced.Load().hear(&nats.Msg{Data: []byte("first"), Header: nats.Header{jetstream.SequenceHeader: {"8"}, writerHeader: {writer}}})
		if err := l.learnOutcome(t.Context(), b); err != nil || b.stored != want || b.displaced == want {
			t.Errorf("written by %s: stored %t, displaced %t, %v", writer, b.stored, b.displaced, err)
		}
	}
}

func TestARecordIsStoredByItsNodeWhenTheWriterHasEnded(t *testing.T) {
	n := newTwoNodes(t)
	n.freeze()
	n.writer.Close(t.Context())
	if err := n.other.Write(t.Context(), n.project, n.next()); err != nil {
		t.Fatal(err)
	}
	if node := n.writerOfLast(); node != "n2" {
		t.Errorf("the record was stored by %q", node)
	}
	wantEachOnce(t, n.other, n.project, n.written)
}

func TestARecordOfALaterVersionIsLeftToItsNode(t *testing.T) {
	n := newTwoNodes(t)
	request := string(jsclient.JSON(handover{ID: "1", Project: n.project, After: uint64(n.written), Record: change(n.written)}))
	later := strings.Replace(request, `"record":{`, `"record":{"mood":"fine",`, 1)
	if !json.Valid([]byte(later)) || later == request {
		t.Fatal(later)
	}
	if response := n.ask([]byte(later)); response != answerRejected {
		t.Errorf("the answer is %q", response)
	}
	wantEachOnce(t, n.other, n.project, n.written)
}

func TestAWriterTakesARecordOnlyWithinItsOwnRun(t *testing.T) {
	end := chainEnd{2000, []byte("end")}
	for _, c := range []struct {
		what  string
		run   run
		after uint64
		want  bool
	}{
		{"at the end", run{}, 2000, true},
		{"behind the end", run{1990, end}, 2001, false},
		{"at the beginning of its run", run{1990, end}, 1990, true},
		{"before its run", run{1990, end}, 1989, false},
		{"in a run that another node has ended", run{1990, chainEnd{1999, nil}}, 1995, false},
		{"in a run of a stream that was another one", run{1990, chainEnd{2000, []byte("other")}}, 1995, false},
		{"just within reach", run{0, end}, 2001 - handoverReach, true},
		{"out of reach", run{0, end}, 2000 - handoverReach, false},
	} {
		l := &projectTrail{end: end, run: c.run}
		if got := l.mayTake(&handover{After: c.after}, 2001); got != c.want {
			t.Errorf("%s: %t, want %t", c.what, got, c.want)
		}
	}
}

// A batch is sent again after a former leader has said that the chain still ends with the writer's run.
func TestARunDoesNotGrowOverTheRecordOfAnotherNode(t *testing.T) {
	n := newTwoNodes(t)
	late := &handover{After: uint64(n.written)}
	n.appendAt(n.other)
	err := n.writer.with(t.Context(), n.project, func(ctx context.Context, l *projectTrail) error {
		p := &pendingRecord{record: n.next()}
		if err := errors.Join(l.refresh(ctx), l.seal(p)); err != nil {
			return err
		}
		l.announced.Store(&announcements{conn: l.account.Conn}) // which hears nothing more
		l.announced.Load().forget()
		l.end = l.run.end
		err := l.append(ctx, p)
		if l.mayTake(late, l.end.sequence+1) {
			t.Errorf("the writer takes a record that the other node may have stored at %d", late.After+1)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	wantEachOnce(t, n.other, n.project, n.written)
}

// BenchmarkNodesWriteAtOnce has 16 callers on each of three nodes write to one trail.
func BenchmarkNodesWriteAtOnce(b *testing.B) {
	for _, way := range waysToWrite {
		b.Run(way.name, func(b *testing.B) {
			project := newProject(b)
			var writers sync.WaitGroup
			var next atomic.Int64
			trails := way.trails(b, project)
			b.ResetTimer()
			for caller := range 16 * len(trails) {
				writers.Go(func() {
					for i := int(next.Add(1)); i <= b.N; i = int(next.Add(1)) {
						if err := trails[caller%len(trails)].Write(b.Context(), project, change(i)); err != nil {
							b.Error(err)
						}
					}
				})
			}
			writers.Wait()
		})
	}
}

// wayToWrite tells which of three nodes hand over records. Those of earlier versions do not.
type wayToWrite struct {
	name   string
	joined [3]bool
}

var waysToWrite = []wayToWrite{{"racing", [3]bool{}}, {"mixed", [3]bool{true, true, false}}, {"handing over", [3]bool{true, true, true}}}

func (w wayToWrite) trails(t testing.TB, project tenancy.ProjectID) (trails []*Trail) {
	for i, joins := range w.joined {
		var change func(*Options)
		if joins {
			change = joined(t, i)
		}
		tr := trailOf(t, i, change)
		if err := tr.Ready(t.Context(), project); err != nil {
			t.Fatal(err)
		}
		trails = append(trails, tr)
	}
	return trails
}
