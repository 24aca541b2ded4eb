package mapping

import (
	"context"
	"iter"
	"slices"
	"time"

	"dms/tenancy/streams"
)

// walk goes through a view and counts what it costs. The view's ends are always around
// what has not been looked at.
type walk struct {
	*view
	ends            time.Time
	messages, bytes int
	window          uint64 // places passed over when looking backwards
	begun, done     bool
}

func (w *walk) over() bool {
	return w.done || w.low > w.high || w.messages >= peekMessages || w.bytes >= peekBytes ||
		w.begun && time.Now().After(w.ends)
}

// looked moves an end of the view past a message.
func (w *walk) looked(f streams.Message, newest bool) {
	w.messages++
	w.bytes += len(f.Payload)
	if newest {
		w.high = f.Seq - 1
	} else {
		w.low = f.Seq + 1
	}
}

// next reads the next messages of the walk. When a stretch holds none it moves on.
func (w *walk) next(ctx context.Context, newest bool, most int, all bool) ([]streams.Message, error) {
	w.begun = true
	if !all {
		most = peekBatch
	}
	most = min(most, peekBatch)
	if newest {
		return w.back(ctx, most)
	}
	batch, err := w.read(ctx, w.low, most)
	if len(batch) == 0 {
		w.low = w.high + 1
	}
	return batch, err
}

// read reads messages from the sequence on up to the view's end.
func (w *walk) read(ctx context.Context, from uint64, most int) ([]streams.Message, error) {
	if copies, err := w.contents.ScanCopies(ctx, from, w.high, most); err != nil || len(copies) > 0 {
		return copies, err
	}
	if from = max(from, w.contents.Removed+1); from > w.high {
		return nil, nil
	}
	batch, err := w.s.ScanToEnd(ctx, w.stream, w.filter, from, most, peekRead)
	if streams.NoStream(err) {
		return nil, nil // deleted a moment ago
	}
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(batch, func(f streams.Message) bool { return f.Seq > w.high }), nil
}

// back reads the messages before the view's end, latest first. JetStream reads forwards only. So back reads all messages
// of a window before the end, and takes a wider window when it has found few.
func (w *walk) back(ctx context.Context, most int) ([]streams.Message, error) {
	if w.window == 0 {
		w.window = min(uint64(most), narrowWindow)
	}
	from := w.low
	if w.high-w.low >= w.window {
		from = w.high - w.window + 1
	}
	var batch []streams.Message
	size := 0
	for at := from; at <= w.high; {
		part, err := w.read(ctx, at, peekBatch)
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
		if at <= w.high && (len(batch) > 4*peekBatch || size > peekRead) {
			// The window was too wide. What was read of it is its older part, which cannot
			// be shown yet.
			w.window = max((w.high-from+1)/8, 1)
			return w.back(ctx, most)
		}
	}
	if len(batch) == 0 {
		w.high = from - 1
	}
	if len(batch) < most/2 && size < peekRead/2 {
		w.window = min(2*w.window, widestWindow)
	}
	slices.Reverse(batch)
	return batch, nil
}

// all yields the view's stored messages, oldest first, without the limits of a page. It ends after an error.
func (v *view) all(ctx context.Context) iter.Seq2[streams.Message, error] {
	return func(yield func(streams.Message, error) bool) {
		for w := (&walk{view: v}); w.low <= w.high; {
			batch, err := w.next(ctx, false, peekBatch, true)
			if err != nil {
				yield(streams.Message{}, err)
				return
			}
			for _, f := range batch {
				if w.looked(f, false); !yield(f, nil) {
					return
				}
			}
		}
	}
}
