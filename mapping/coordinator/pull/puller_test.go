package pull

import (
	"fmt"
	"reflect"
	"testing"

	"github.com/nats-io/nats.go"
)

func TestPullerReportsHowPullEnded(t *testing.T) {
	delivery := func(count, seq, pending int) *nats.Msg {
		return &nats.Msg{Sub: &nats.Subscription{}, Reply: fmt.Sprintf("$JS.ACK.s.c.%d.%d.%d.0.%d", count, seq, seq+10, pending)}
	}
	status := func(text string) *nats.Msg { return &nats.Msg{Header: nats.Header{"Description": {text}}} }
	size := int64(delivery(1, 1, 1).Size())
	for name, c := range map[string]struct {
		in       []*nats.Msg
		messages int
		want     Result
	}{
		"end of the stream":  {[]*nats.Msg{delivery(1, 1, 1), delivery(1, 2, 0)}, 2, Result{Delivery: 12}},
		"batch completed":    {[]*nats.Msg{delivery(1, 1, 5), status("Batch Completed")}, 1, Result{Delivery: 11, Pending: 5, Ended: true}},
		"exact byte limit":   {[]*nats.Msg{delivery(1, 1, 5), delivery(1, 2, 4), delivery(1, 3, 3)}, 3, Result{Delivery: 13, Pending: 3, Ended: true}},
		"next one too large": {[]*nats.Msg{delivery(1, 1, 5), status("Message Size Exceeds MaxBytes")}, 1, Result{Delivery: 11, Pending: 5, Ended: true}},
		"first too large":    {[]*nats.Msg{status("Message Size Exceeds MaxBytes")}, 0, Result{Ended: true, TooLarge: true}},
		"expired":            {[]*nats.Msg{status("Request Timeout")}, 0, Result{Ended: true}},
		"consumer deleted":   {[]*nats.Msg{status("Consumer Deleted")}, 0, Result{Ended: true, Failed: true}},
		"redelivery":         {[]*nats.Msg{delivery(2, 1, 0)}, 0, Result{Delivery: 11, Redelivered: true}},
	} {
		var got []Result
		p := &Puller{receive: func(_ *Puller, r Result) { got = append(got, r) }}
		p.limit.Store(3 * size)
		for _, m := range c.in {
			p.handle(m)
		}
		if len(got) != 1 || len(got[0].Messages) != c.messages {
			t.Errorf("%s: got %+v, want one result with %d messages", name, got, c.messages)
		} else if got[0].Messages = nil; !reflect.DeepEqual(got[0], c.want) {
			t.Errorf("%s: got %+v, want %+v", name, got[0], c.want)
		}
	}
}
