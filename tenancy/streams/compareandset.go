package streams

import (
	"context"
	"errors"
	"time"

	"dms/mapping/dms"
)

var errWriteInProgress = MayPass(errors.New("another write to the record is in progress"))

// CompareAndSet calls publish, which expects a last sequence for its subject, and returns its error. If WrongSequence is true
// for that error, the subject has changed.
//
// While the leader processes a write to the subject, it rejects other writes without comparing their sequences. That write may
// never be committed, or may be the caller's previous one, which the leader acknowledges before it has finished processing it.
// CompareAndSet retries in that case, for up to HoldFor.
func CompareAndSet(ctx context.Context, publish func() error) error {
	end := time.Now().Add(HoldFor)
	for backoff := NewBackoff(time.Millisecond, FirstPause); ; {
		if err := publish(); Code(err) != CodeWrongSequence2 {
			return err
		}
		if time.Now().After(end) || !backoff.Wait(ctx) {
			return dms.Wrap(dms.Unavailable, errWriteInProgress)
		}
	}
}
