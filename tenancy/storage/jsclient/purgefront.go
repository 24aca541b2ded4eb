package jsclient

import (
	"context"
	"time"
)

// JetStream empties a stream by renaming a directory. If even one message remains, it instead reads every purged block while
// holding the stream's lock, on all replicas at once. Health checks and statistics of the whole node wait for that lock.
// Source: nats-server v2.15.3, server/filestore.go, compact.

const (
	purgeStepBytes = 64 << 20
	// After quietFor without a new message, it is unlikely that one overtakes a purge request.
	quietFor = 2 * time.Second
)

// PurgeFront removes all messages before a sequence, in steps that lock the stream only briefly. After an error, some of
// the oldest messages may be gone. It is no error if the stream does not exist.
func (a *Account) PurgeFront(ctx context.Context, stream string, before uint64) error {
	return a.purgeFront(ctx, stream, before, purgeStepBytes)
}

func (a *Account) purgeFront(ctx context.Context, stream string, before, stepBytes uint64) error {
	for next := uint64(0); next < before; {
		info, err := a.Info(ctx, stream, nil)
		if NoStream(err) {
			return nil
		}
		if err != nil {
			return err
		}
		if s := info.State; s.Bytes <= stepBytes || before > s.LastSeq && info.TimeStamp.Sub(s.LastTime) >= quietFor {
			next = before
		} else {
			next = min(before, max(next, s.FirstSeq)+max(stepBytes*s.Msgs/s.Bytes, 1))
		}
		if err := a.Purge(ctx, stream, "", next); err != nil {
			return err
		}
	}
	return nil
}
