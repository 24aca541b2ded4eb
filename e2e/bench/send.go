package main

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
	"time"

	"dms/cmd/dms/load"
)

var kilobyte = strings.Repeat("x", 1024-len(`{"body":""}`))

// keyedBody is a request of messages with different group keys.
func keyedBody(n int) []byte {
	var b bytes.Buffer
	b.WriteString(`{"messages":[`)
	for range n {
		fmt.Fprintf(&b, `{"body":"%s","group_key":"%d"},`, kilobyte, rand.IntN(100))
	}
	b.Truncate(b.Len() - 1)
	b.WriteString(`]}`)
	return b.Bytes()
}

func sendBody(n int) []byte {
	one := `{"body":"` + kilobyte + `"}`
	return []byte(`{"messages":[` + strings.TrimSuffix(strings.Repeat(one+",", n), ",") + `]}`)
}

// A sendPath connects senders to queues. Sender i uses queue i modulo their number.
type sendPath func(ctx context.Context, s *service, queues []testQueue, senders int) (send load.Step, disconnect func(), err error)

// A driver runs senders and measures them.
type driver func(ctx context.Context, s *service, senders int, send load.Step) (result, error)

// closedLoop lets each sender send again as soon as it has a response. Sends that are in flight when the time is over
// are completed and counted, because their CPU time is.
func closedLoop(ctx context.Context, s *service, senders int, send load.Step) (result, error) {
	sendCtx, cancel := context.WithTimeout(ctx, s.options.length+time.Minute)
	defer cancel()
	return timed(ctx, s, func(ctx context.Context) (int64, error) {
		return load.Run(ctx, senders, func(_ context.Context, i int) (int64, error) { return send(sendCtx, i) })
	})
}

// sending measures a path under a load, on new queues.
func sending(path sendPath, queueCount, senders int, drive driver) measurement {
	return func(ctx context.Context, s *service) (result, error) {
		queues, remove, err := s.queues(ctx, queueCount)
		if err != nil {
			return result{}, err
		}
		defer remove()
		send, disconnect, err := path(ctx, s, queues, senders)
		if err != nil {
			return result{}, err
		}
		defer disconnect()
		// The first send to a queue loads its state, which is not part of the measurement.
		if err := inParallel(queueCount, func(i int) error {
			_, err := send(ctx, i)
			return err
		}); err != nil {
			return result{}, err
		}
		return drive(ctx, s, senders, send)
	}
}

// saturated measures the highest rate of a path.
func saturated(path sendPath, queues int) measurement {
	return sending(path, queues, connections, closedLoop)
}

func restSend(n int) measurement { return saturated(overREST("/messages", n), 1) }

// overREST posts n messages at a time to a route below the queue.
func overREST(route string, n int) sendPath {
	return func(ctx context.Context, s *service, queues []testQueue, senders int) (load.Step, func(), error) {
		lines, closeLines, err := s.lines(ctx, senders)
		var paths []string
		for _, q := range queues {
			paths = append(paths, q.path+route)
		}
		return posting(lines, paths, n), closeLines, err
	}
}

// posting gives each sender a connection and a path, to which it posts n messages at a time.
func posting(lines []*line, paths []string, n int) load.Step {
	body := sendBody(n)
	return func(_ context.Context, i int) (int64, error) {
		_, err := lines[i].call(http.MethodPost, paths[i%len(paths)], body)
		return int64(n), err
	}
}
