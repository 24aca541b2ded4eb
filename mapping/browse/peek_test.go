package browse

import (
	"context"
	"testing"

	"dms/mapping/domain"
	"dms/mapping/store"
	"dms/tenancy/base/errcode"
	"dms/tenancy/storage/jsclient"
)

func TestACursorIsForItsRequestOnly(t *testing.T) {
	p := domain.Peek{Source: domain.InQueue, Limit: 10, Search: domain.Search{Text: "x"}}
	p.Cursor = peekCursor(p, 42)
	if got, err := parsePeekCursor(p); err != nil || got != 42 {
		t.Fatalf("%d, %v", got, err)
	}
	p.Limit = 20
	if _, err := parsePeekCursor(p); err != nil {
		t.Errorf("another size of the page: %v", err)
	}
	other := p
	other.Newest = true
	for _, p := range []domain.Peek{other, {Cursor: "", Source: domain.InQueue}, {Cursor: p.Cursor + "A"}, {Cursor: "AAAA"}, {Cursor: p.Cursor}} {
		if _, err := parsePeekCursor(p); !store.Has(err, errcode.BadParameters) {
			t.Errorf("%+v: %v", p, err)
		}
	}
}

func FuzzPeekCursor(f *testing.F) {
	p := domain.Peek{Source: domain.InQueue}
	f.Add(peekCursor(p, 7))
	f.Add("")
	f.Fuzz(func(t *testing.T, cursor string) {
		p.Cursor = cursor
		place, err := parsePeekCursor(p)
		if err == nil && peekCursor(p, place) != cursor {
			t.Errorf("%q is the place %d, whose cursor is %q", cursor, place, peekCursor(p, place))
		}
	})
}

func TestBackwardScanBuffersFewLargeMessages(t *testing.T) {
	const messages, size = 20, 400 << 10
	w, payload := &walk{view: &view{low: 1, high: messages}}, make([]byte, size)
	// Like JetStream, read ends with the message that reaches the byte limit.
	read := func(_ context.Context, from uint64, limit int) (got []jsclient.Message, _ error) {
		for seq := from; seq <= w.high && len(got) < limit && len(got)*size < BatchBytes; seq++ {
			got = append(got, jsclient.Message{Seq: seq, Payload: payload})
		}
		return got, nil
	}
	for next := uint64(messages); next > 0; {
		batch, err := w.readBackward(t.Context(), BatchMessages, read)
		if err != nil || len(batch) == 0 || len(batch)*size > 2*BatchBytes+size {
			t.Fatalf("%d messages are held: %v", len(batch), err)
		}
		for _, m := range batch {
			if m.Seq != next {
				t.Fatalf("got message %d, want %d", m.Seq, next)
			}
			w.advance(m, true)
			next--
		}
	}
}
