package streams

import (
	"context"
	"slices"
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

// minRun is the average length of consecutive sequences from which removeAtFront is faster than single deletions.
const minRun = 12

// removeAtFront purges those of the sequences that begin the stream, and returns the others. It never purges across a gap, which
// may be a message that only a corrupt replica lacks. A purge by subject would do that, and also reads all later blocks.
func (a *Account) removeAtFront(ctx context.Context, stream string, seqs []uint64) ([]uint64, error) {
	seqs = slices.Sorted(slices.Values(seqs))
	var runs [][]uint64
	for start, i := 0, 1; i <= len(seqs); i++ {
		if i == len(seqs) || seqs[i] != seqs[i-1]+1 {
			runs, start = append(runs, seqs[start:i]), i
		}
	}
	if len(seqs) < minRun*len(runs) {
		return seqs, nil
	}
	for _, run := range runs {
		if info, err := a.Info(ctx, stream, nil); err != nil || info.State.FirstSeq != run[0] {
			break
		}
		if err := a.Purge(ctx, stream, "", run[len(run)-1]+1); err != nil {
			return nil, err
		}
		seqs = seqs[len(run):]
	}
	return seqs, nil
}
