package coordinator

import (
	"reflect"
	"testing"
	"time"

	"dms/mapping/domain"
	"dms/mapping/groupstate"
	"dms/mapping/schema"
	"dms/tenancy/storage/jsclient"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/nats.go"
)

func fullLeasedBatch() LeasedBatch {
	found := jsclient.Message{
		Seq: 1 << 40, Subject: "q.a", Stored: time.Unix(1_800_000_000, 123).UTC(), Payload: []byte(`{"body":"x"}`),
		Header: nats.Header{schema.HeaderTrace: {"00-trace"}, schema.HeaderID: {"a", ""}},
	}
	plain := jsclient.Message{Seq: 2, Subject: "q.b", Stored: found.Stored, Payload: []byte(`{}`)}
	return LeasedBatch{
		Kind: domain.Redriven, Gen: 3, Deadline: 1_800_000_000_004, Late: true, Origin: LeaseOrigin{Batch: 1<<63 + 5, At: 6},
		Messages: []leasedMessage{{groupstate.Delivery{Seq: found.Seq, Failures: 7, First: 8}, found}, {groupstate.Delivery{Seq: plain.Seq}, plain}},
	}
}

func fullSettleRequest() SettleRequest {
	first := Delivery{Batch: NewBatchID(), Index: 99, Seq: 1 << 40, Count: 2, Gen: 3, Until: 1_800_000_000_004, Success: true, Release: true, Delay: time.Hour, Reason: "é"}
	return SettleRequest{
		Group: "g-1", Kind: domain.Dead, Each: true, Stopped: true, Again: true, Ago: time.Second,
		All: []Delivery{first, {Success: true}, {Release: true}},
	}
}

func fullUseRequest() UseRequest {
	first := Use{Batch: NewBatchID(), Seq: 1 << 40, Gen: 3, Delete: true, Hide: time.Hour}
	return UseRequest{Group: "g-1", Kind: domain.Redriven, Again: true, All: []Use{first, {Seq: 2}}}
}

// A new field that its binary encoding omits would be lost only between nodes, so each must have a value in the examples.
func TestTheExamplesOfBinaryEncodingsSetEveryField(t *testing.T) {
	batch, request, use := fullLeasedBatch(), fullSettleRequest(), fullUseRequest()
	for _, example := range []any{
		batch, batch.Origin, batch.Messages[0], batch.Messages[0].Delivery, batch.Messages[0].Found, request, request.All[0], use, use.All[0],
	} {
		for field, value := range reflect.ValueOf(example).Fields() {
			if value.IsZero() {
				t.Errorf("%T.%s is not set", example, field.Name)
			}
		}
	}
}

func TestALeasedBatchIsTheSameInEveryEncoding(t *testing.T) {
	bare := fullLeasedBatch()
	bare.Messages[0].Found.Subject, bare.Messages[1].Found.Subject = "", ""
	delete(bare.Messages[0].Found.Header, schema.HeaderID)
	for name, test := range map[string]struct {
		request ConsumeRequest
		want    LeasedBatch
	}{
		"JSON":   {ConsumeRequest{}, fullLeasedBatch()},
		"binary": {ConsumeRequest{Binary: true}, fullLeasedBatch()},
		"bare":   {ConsumeRequest{Binary: true, Bare: true}, bare},
	} {
		data := appendLeasedBatch(nil, test.request, fullLeasedBatch())
		var got LeasedBatch
		if err := decodeLeasedBatch(data, &got); err != nil || isBinary(data) != test.request.Binary {
			t.Errorf("%s: the encoding begins with %d, and decoding returns %v", name, data[0], err)
		}
		if d := cmp.Diff(test.want, got); d != "" {
			t.Errorf("%s (-want +got):\n%s", name, d)
		}
		for n := 1; n < len(data); n++ {
			if decodeLeasedBatch(data[:n], new(LeasedBatch)) == nil {
				t.Errorf("%s: %d of %d bytes were accepted", name, n, len(data))
			}
		}
	}
}

func TestAnEmptyPollHasAnEmptyResponse(t *testing.T) {
	var got LeasedBatch
	data := appendLeasedBatch(nil, ConsumeRequest{Binary: true}, LeasedBatch{Gen: 1})
	if err := decodeLeasedBatch(data, &got); err != nil || len(data) > 0 || len(got.Messages) > 0 {
		t.Errorf("the response %q is decoded as %+v, %v", data, got, err)
	}
}

func TestARequestIsTheSameInEveryEncoding(t *testing.T) {
	for _, binary := range []bool{false, true} {
		settle := fullSettleRequest()
		settle.Stopped = !binary // tells the flags apart
		checkRequestEncoding(t, MethodSettle, settle, binary)
		checkRequestEncoding(t, MethodApplyHandles, fullUseRequest(), binary)
	}
}

func checkRequestEncoding[Q, A any](t *testing.T, op method[Q, A], want Q, binary bool) {
	data := op.encodeRequest(want, binary)
	var got Q
	if err := op.decodeRequest(data, &got); err != nil || isBinary(data) != binary || !reflect.DeepEqual(got, want) {
		t.Errorf("%s, binary %t: got %+v, %v; want %+v", op.name, binary, got, err, want)
	}
	for n := range len(data) {
		if op.decodeRequest(data[:n], new(Q)) == nil {
			t.Errorf("%s, binary %t: %d of %d bytes were accepted", op.name, binary, n, len(data))
		}
	}
}

func TestNodesOfThisVersionAgreeOnBinaryRequests(t *testing.T) {
	t.Parallel()
	a, b := twoNodes(t, domain.NewQueue{Mode: domain.FIFO})
	last := a.store(t, "x", 3*domain.MaxBatch)
	a.expect(t, "x", 1, 1)
	b.expect(t, "x", 2, last)
	if got := b.lookupOf(b.q.Ref.Queue).binaryNode.Load(); got != a.node.Name() {
		t.Errorf("the node that accepts binary requests is %v, want %s", got, a.node.Name())
	}
}

func TestOnlyANodeThatHasOfferedItGetsBinaryRequests(t *testing.T) {
	t.Parallel()
	a, _ := twoNodes(t, domain.NewQueue{Mode: domain.Normal})
	const released, current = `{"settled":0}`, `{"settled":0,"binary":true}`
	requests := map[string]<-chan *nats.Msg{"released": a.fakePeer(t, "released"), "current": a.fakePeer(t, "current")}
	for i, step := range []struct {
		node, response string
		wantBinary     bool
	}{{"released", released, false}, {"released", released, false}, {"current", current, false}, {"current", current, true}, {"released", released, false}} {
		done := make(chan string, 1)
		go func() { done <- releasedMethods["settle"](t, a, step.node, "{}") }()
		m := <-requests[step.node]
		if err := m.Respond([]byte(step.response)); err != nil {
			t.Fatal(err)
		}
		if <-done; isBinary(m.Data) != step.wantBinary {
			t.Errorf("request %d, to the %s node, is %q", i+1, step.node, m.Data)
		}
	}
}
