package coordinator

import (
	"testing"
	"time"

	"dms/mapping/domain"
	"dms/mapping/groupstate"
	"dms/mapping/schema"
	"dms/tenancy/storage/jsclient"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/nats.go"
)

func TestGrantedBatchSurvivesEncoding(t *testing.T) {
	t.Parallel()
	sent := time.UnixMilli(1769860800123).UTC()
	g := LeasedBatch{Kind: domain.Live, Gen: 2, Deadline: 7, Messages: []leasedMessage{
		{groupstate.Delivery{Seq: 3, Failures: 1, First: 5}, jsclient.Message{Seq: 3, Subject: "q.a", Header: nats.Header{schema.HeaderTrace: {"t"}}, Stored: sent, Payload: []byte(`{"body":"<a> \n"}`)}},
		{groupstate.Delivery{Seq: 4}, jsclient.Message{Seq: 4, Subject: "q.b", Stored: sent, Payload: []byte{}}},
	}}
	data := encodeLeasedBatch(g)
	var got LeasedBatch
	if err := decodeLeasedBatch(data, &got); err != nil {
		t.Fatal(err)
	}
	if d := cmp.Diff(g, got, cmp.AllowUnexported(leasedMessage{}, jsclient.Message{})); d != "" {
		t.Errorf("a batch (-sent +got):\n%s", d)
	}
	for n := 1; n < len(data); n++ {
		if err := decodeLeasedBatch(data[:n], new(LeasedBatch)); err == nil {
			t.Fatalf("%d of %d bytes are taken for a batch", n, len(data))
		}
	}
	if err := decodeLeasedBatch(encodeLeasedBatch(LeasedBatch{}), &LeasedBatch{}); err != nil {
		t.Errorf("no batch: %v", err)
	}
}
