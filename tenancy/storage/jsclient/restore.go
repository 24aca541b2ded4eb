package jsclient

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"dms/tenancy/base/tick"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

const (
	restorePrefix = "$JS.API.STREAM.RESTORE."
	// restoreAhead is how many chunks of an archive are in flight. JetStream acknowledges each when it has stored it.
	restoreChunk = 256 << 10
	restoreAhead = 16
)

// Restore creates a stream from an archive in JetStream's format, with the sequences and times that the messages had. It returns
// when the stream's leader has all of them. If it fails, a part of the stream may be there.
func (a *Account) Restore(ctx context.Context, c jetstream.StreamConfig, s jetstream.StreamState, archive io.Reader) error {
	m, err := a.Calls.request(ctx, restorePrefix+c.Name, JSON(map[string]any{"config": c, "state": s}))
	var to struct {
		Subject string `json:"deliver_subject"`
	}
	if err == nil {
		err = Reply(m, &to)
	}
	if err != nil {
		return fmt.Errorf("restore stream %s: %w", c.Name, err)
	}
	if err := a.sendArchive(ctx, to.Subject, archive); err != nil {
		return fmt.Errorf("restore stream %s: %w", c.Name, err)
	}
	return nil
}

func (a *Account) sendArchive(ctx context.Context, subject string, archive io.Reader) error {
	var sent []*Call
	defer func() {
		for _, c := range sent {
			c.Cancel()
		}
	}()
	for first := true; ; first = false {
		chunk := make([]byte, restoreChunk) // a message in the connection's buffer may still need the last one
		n, err := io.ReadFull(archive, chunk)
		if err != nil && !errors.Is(err, io.EOF) && !errors.Is(err, io.ErrUnexpectedEOF) {
			return err
		}
		m := &nats.Msg{Subject: subject, Data: chunk[:n]}
		if first {
			if err := a.sendFirst(ctx, m); err != nil {
				return err
			}
			continue
		}
		c, err := a.Calls.Start(m)
		if err != nil {
			return err
		}
		sent = append(sent, c)
		for len(sent) > restoreAhead || n == 0 && len(sent) > 0 { // an empty chunk marks the end
			if err := restored(sent[0].NextReply(ctx)); err != nil {
				return err
			}
			sent[0].Cancel()
			sent = sent[1:]
		}
		if n == 0 {
			return nil
		}
	}
}

// sendFirst resends the first chunk until a server receives it, because the others learn late which one restores the stream.
func (a *Account) sendFirst(ctx context.Context, m *nats.Msg) error {
	for end := time.Now().Add(FailoverTimeout); ; {
		c, err := a.Calls.Start(m)
		if err != nil {
			return err
		}
		err = restored(c.Wait(ctx))
		if !errors.Is(err, nats.ErrNoResponders) || time.Now().After(end) || !tick.Sleep(ctx, FirstPause) {
			return err
		}
	}
}

// restored reads the response to a chunk. It is empty if the chunk was accepted, and describes the stream after the last one.
func restored(m *nats.Msg, err error) error {
	if err != nil || len(m.Data) == 0 {
		return err
	}
	return Reply(m, nil)
}
