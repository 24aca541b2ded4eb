package main

import (
	"context"
	"io"
	"net"
	"net/http"
	"strings"
	"time"
	"uuid"

	"dms/cmd/dms/load"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// The paths in this file publish directly to the queues' streams, so they have the durability of REST.

var rawPayload = []byte(`{"body":"` + kilobyte + `"}`)

// subjects returns a subject that each queue's stream stores.
func subjects(queues []testQueue) (all []string) {
	for _, q := range queues {
		all = append(all, "q."+strings.TrimPrefix(q.stream, "q_")+".~.~.~")
	}
	return all
}

func publishOne(ctx context.Context, js jetstream.JetStream, subject string, payload []byte) (int64, error) {
	_, err := js.Publish(ctx, subject, payload, jetstream.WithMsgID(uuid.New().String()))
	return 1, err
}

// rawAsync publishes ten messages and then waits for their acknowledgements.
func rawAsync(_ context.Context, s *service, queues []testQueue, _ int) (load.Step, func(), error) {
	to := subjects(queues)
	return func(ctx context.Context, sender int) (int64, error) {
		var acks [batch]jetstream.PubAckFuture
		for i := range acks {
			var err error
			if acks[i], err = s.js.PublishAsync(to[sender%len(to)], rawPayload, jetstream.WithMsgID(uuid.New().String())); err != nil {
				return 0, err
			}
		}
		for _, a := range acks {
			select {
			case <-a.Ok():
			case err := <-a.Err():
				return 0, err
			case <-ctx.Done():
				return 0, ctx.Err()
			}
		}
		return batch, nil
	}, func() {}, nil
}

// rawSync gives each publisher a TCP connection of its own, as REST clients have.
func rawSync(ctx context.Context, s *service, queues []testQueue, senders int) (load.Step, func(), error) {
	var conns []*nats.Conn
	disconnect := func() {
		for _, conn := range conns {
			conn.Close()
		}
	}
	publishers := make([]jetstream.JetStream, senders)
	for i := range publishers {
		conn, err := s.cluster.ConnTCP(ctx, s.project.ID)
		if err == nil {
			conns = append(conns, conn)
			publishers[i], err = jetstream.New(conn)
		}
		if err != nil {
			disconnect()
			return nil, nil, err
		}
	}
	to := subjects(queues)
	return func(ctx context.Context, i int) (int64, error) {
		return publishOne(ctx, publishers[i], to[i%len(to)], rawPayload)
	}, disconnect, nil
}

// rawShared puts all publishers on one connection inside the process, which costs no system calls.
func rawShared(_ context.Context, s *service, queues []testQueue, _ int) (load.Step, func(), error) {
	to := subjects(queues)
	return func(ctx context.Context, i int) (int64, error) {
		return publishOne(ctx, s.js, to[i%len(to)], rawPayload)
	}, func() {}, nil
}

// rawHandler is the floor for single sends over HTTP: a handler that only publishes the request body to the subject in its path.
func rawHandler(ctx context.Context, s *service, queues []testQueue, senders int) (load.Step, func(), error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, nil, err
	}
	server := &http.Server{ReadHeaderTimeout: time.Minute, Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body := make([]byte, min(max(r.ContentLength, 0), 1<<20))
		_, err := io.ReadFull(r.Body, body)
		if err == nil {
			_, err = publishOne(r.Context(), s.js, strings.TrimPrefix(r.URL.Path, "/"), body)
		}
		if err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
			return
		}
		w.WriteHeader(http.StatusCreated)
	})}
	go server.Serve(l) //nolint:errcheck // it ends with Close
	lines, closeLines, err := dialAll(ctx, senders, "http://"+l.Addr().String())
	if err != nil {
		_ = server.Close()
		return nil, nil, err
	}
	return posting(lines, subjects(queues), 1), func() {
		closeLines()
		_ = server.Close()
	}, nil
}
