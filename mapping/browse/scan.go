package browse

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"iter"
	"slices"
	"time"

	"dms/mapping/domain"
	"dms/tenancy/base/errcode"
	"dms/tenancy/storage/jsclient"
)

// walk scans a view, and counts the scanned messages and bytes. The view shrinks to the unscanned messages.
type walk struct {
	*view
	deadline        time.Time
	messages, bytes int
	window          uint64 // number of sequences that one backward step covers
	started, done   bool
}

func (w *walk) over() bool {
	return w.done || w.low > w.high || w.messages >= MaxScanned || w.bytes >= peekBytes ||
		w.started && time.Now().After(w.deadline)
}

// advance counts a message as scanned, and moves the view's bound past it.
func (w *walk) advance(f jsclient.Message, newest bool) {
	w.messages++
	w.bytes += len(f.Payload)
	if newest {
		w.high = f.Seq - 1
	} else {
		w.low = f.Seq + 1
	}
}

// next reads the next messages in scan order. If a range has none, it advances past that range.
func (w *walk) next(ctx context.Context, newest bool, limit int, all bool) ([]jsclient.Message, error) {
	w.started = true
	if !all {
		limit = BatchMessages
	}
	limit = min(limit, BatchMessages)
	if newest {
		return w.readBackward(ctx, limit, w.read)
	}
	batch, err := w.read(ctx, w.low, limit)
	if len(batch) == 0 {
		w.low = w.high + 1
	}
	return batch, err
}

func (w *walk) read(ctx context.Context, from uint64, limit int) ([]jsclient.Message, error) {
	if copies, err := w.contents.ScanCopies(ctx, from, w.high, limit); err != nil || len(copies) > 0 {
		return copies, err
	}
	if from = max(from, w.contents.Removed+1); from > w.high {
		return nil, nil
	}
	batch, err := w.s.Store.Account.ScanToEnd(ctx, w.stream, w.filter, from, limit, BatchBytes)
	if jsclient.NoStream(err) {
		return nil, nil // the stream was just deleted
	}
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(batch, func(f jsclient.Message) bool { return f.Seq > w.high }), nil
}

// readBackward reads the last messages of the view, newest first. JetStream reads only forwards, so this reads a whole window
// at the end of the view, and widens the next window if it finds few messages.
func (w *walk) readBackward(ctx context.Context, limit int, read func(context.Context, uint64, int) ([]jsclient.Message, error)) ([]jsclient.Message, error) {
	w.window = cmp.Or(w.window, min(uint64(limit), initialScanWindow))
	from := w.low
	if w.high-w.low >= w.window {
		from = w.high - w.window + 1
	}
	var batch []jsclient.Message
	size := 0
	for at := from; at <= w.high; {
		part, err := read(ctx, at, BatchMessages)
		if err != nil {
			return nil, err
		}
		if len(part) == 0 {
			break
		}
		batch = append(batch, part...)
		at = part[len(part)-1].Seq + 1
		for _, f := range part {
			size += len(f.Payload)
		}
		if at <= w.high && (len(batch) > 4*BatchMessages || size > BatchBytes) {
			// Only the older part of the window was read, but the newest messages must come first: retry with a smaller one.
			w.window = max((w.high-from+1)/8, 1)
			return w.readBackward(ctx, limit, read)
		}
	}
	if len(batch) == 0 {
		w.high = from - 1
	}
	if len(batch) < limit/2 && size < BatchBytes/2 {
		w.window = min(2*w.window, maxScanWindow)
	}
	slices.Reverse(batch)
	return batch, nil
}

// all yields the view's stored messages, oldest first, without the size and time limits of Peek. It ends after an error.
func (v *view) all(ctx context.Context) iter.Seq2[jsclient.Message, error] {
	return func(yield func(jsclient.Message, error) bool) {
		for w := (&walk{view: v}); w.low <= w.high; {
			batch, err := w.next(ctx, false, BatchMessages, true)
			if err != nil {
				yield(jsclient.Message{}, err)
				return
			}
			for _, f := range batch {
				if w.advance(f, false); !yield(f, nil) {
					return
				}
			}
		}
	}
}

// A peek cursor is version (1 byte) | checksum (8) | sequence (8), in unpadded base64url. The sequence stays valid as messages arrive and
// expire; the checksum binds it to its request. A cursor contains nothing secret and grants no access.
const (
	peekCursorVersion = 1
	peekCursorSize    = 1 + 8 + 8
)

func peekCursor(p domain.Peek, place uint64) string {
	b := make([]byte, 0, peekCursorSize)
	b = append(b, peekCursorVersion)
	b = append(b, peekSum(p)...)
	b = binary.BigEndian.AppendUint64(b, place)
	return base64.RawURLEncoding.EncodeToString(b)
}

func parsePeekCursor(p domain.Peek) (uint64, error) {
	b, err := base64.RawURLEncoding.Strict().DecodeString(p.Cursor)
	if err != nil || len(b) != peekCursorSize || b[0] != peekCursorVersion {
		return 0, errcode.Errorf(errcode.BadParameters, "invalid cursor: use the next value of the previous page")
	}
	if string(b[1:9]) != string(peekSum(p)) {
		return 0, errcode.Errorf(errcode.BadParameters, "cursor belongs to another request: repeat the parameters of the previous page")
	}
	return binary.BigEndian.Uint64(b[9:]), nil
}

// peekSum returns a checksum of all request parameters except the cursor and the page size.
func peekSum(p domain.Peek) []byte {
	p.Cursor, p.Limit = "", 0
	sum := sha256.New()
	// Normalize the time, so that its zone does not affect the checksum.
	fmt.Fprintln(sum, p.FromTime.UnixNano())
	p.FromTime = p.FromTime.UTC().Truncate(0)
	if err := json.NewEncoder(sum).Encode(p); err != nil {
		panic("browse: a request of our own cannot be encoded: " + err.Error())
	}
	return sum.Sum(nil)[:8]
}
