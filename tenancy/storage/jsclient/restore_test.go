package jsclient

import (
	"bytes"
	"fmt"
	"testing"
	"time"

	"dms/deploy/engine/enginetest"

	"github.com/klauspost/compress/s2"
	"github.com/nats-io/nats-server/v2/server/archive"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// archived is a stream with n messages from sequence 101 on, each sent a second after the one before.
func archived(t *testing.T, n int, first time.Time) *bytes.Buffer {
	t.Helper()
	var b bytes.Buffer
	zip := s2.NewWriter(&b)
	w := archive.NewWriter(zip)
	put := func(h archive.Header, data string) {
		err := w.WriteHeader(&h)
		if err == nil {
			_, err = w.Write([]byte(data))
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	state := fmt.Sprintf(`{"messages":%d,"bytes":%d,"first_seq":101,"last_seq":%d}`, n, 1000*n, 100+n)
	put(archive.Header{Name: "state.json", PayloadSize: int64(len(state))}, state)
	for i := range n {
		header := fmt.Sprintf("NATS/1.0\r\nNats-Msg-Id: m%d\r\n\r\n", i)
		body := fmt.Sprintf("%01000d", i)
		put(archive.Header{Name: "q.1.a", Sequence: uint64(101 + i), Timestamp: first.Add(time.Duration(i) * time.Second).UnixNano(),
			HeaderSize: int64(len(header)), PayloadSize: int64(len(body))}, header+body)
	}
	put(archive.Header{}, "")
	if err := zip.Close(); err != nil {
		t.Fatal(err)
	}
	return &b
}

func TestARestoredStreamHasItsSequencesAndTimes(t *testing.T) {
	const n = 3000
	project := enginetest.NewProject().ID
	first := time.Now().Add(-2 * time.Hour).Truncate(time.Second)
	c := jetstream.StreamConfig{
		Name: "q_1", Subjects: []string{"q.1.>"}, Replicas: 3, AllowDirect: true, Duplicates: 2 * time.Minute,
		MaxMsgs: -1, MaxBytes: -1, MaxConsumers: -1, MaxMsgSize: -1, MaxMsgsPerSubject: -1,
	}
	for i := range 3 { // whichever member the stream is restored on
		a, err := Open(cluster.ConnVia(t, i, project), func(string) string { return "" }, func(string) string { return "" })
		if err != nil {
			t.Fatal(err)
		}
		state := jetstream.StreamState{Msgs: n, Bytes: 1000 * n, FirstSeq: 101, LastSeq: 100 + n}
		if err := a.Restore(t.Context(), c, state, archived(t, n, first)); err != nil {
			t.Fatalf("through member %d: %v", i, err)
		}
		enginetest.Wait(t, func() string {
			if err := cluster.Accounts().Replicated(t.Context(), project, 3); err != nil {
				return err.Error()
			}
			return ""
		})
		m, err := a.Get(t.Context(), "q_1", 101+60)
		if err != nil || !m.Stored.Equal(first.Add(time.Minute)) || m.Header.Get(jetstream.MsgIDHeader) != "m60" {
			t.Errorf("a message is %v of %s, %v; want m60 of %s", m.Header, m.Stored, err, first.Add(time.Minute))
		}
		ack, err := a.Publish(t.Context(), &nats.Msg{Subject: "q.1.b", Header: nats.Header{}}, fmt.Sprint("new", i))
		if err != nil || ack.Sequence != 101+n {
			t.Errorf("the next message is %d, %v; want %d", ack.Sequence, err, 101+n)
		}
		if err := a.Restore(t.Context(), c, state, archived(t, n, first)); Code(err) == 0 {
			t.Errorf("a stream that is there is restored: %v", err)
		}
		if _, err := a.Conn.Request("$JS.API.STREAM.DELETE.q_1", nil, 5*time.Second); err != nil {
			t.Fatal(err)
		}
	}
}
