package mapping

import (
	"fmt"
	"testing"

	"dms/mapping/dms"
	"dms/mapping/layout"
)

func TestBulkSendCountsItsOwnTagSets(t *testing.T) {
	t.Parallel()
	f := newFixture(t, dms.NewQueue{})
	sendTagged := func(prefix string, n int) error {
		var req dms.Send
		for i := range n {
			req.Messages = append(req.Messages, dms.Message{Payload: payload("m"), Labels: []string{fmt.Sprint(prefix, i)}})
		}
		_, err := f.b.Send(t.Context(), f.queue, req)
		return err
	}
	const room = layout.MaxLabelSets - 10
	if err := sendTagged("a", 10); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		wantAt(t, sendTagged("b", room+1), dms.BadLabel, dms.MessageAt(room))
	}
	if err := sendTagged("c", room); err != nil {
		t.Errorf("the rejected requests used up tag sets: %v", err)
	}
}
