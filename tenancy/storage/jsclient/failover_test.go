package jsclient

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"dms/tenancy/base/errcode"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

func reject(c jetstream.ErrorCode) error {
	return &jetstream.APIError{Code: 400, ErrorCode: c, Description: "as the engine puts it"}
}

func TestAReplyIsDecodedOrItsErrorReturned(t *testing.T) {
	var ack Ack
	if err := Reply(&nats.Msg{Data: []byte(`{"stream":"s","seq":7,"duplicate":true}`)}, &ack); err != nil || ack != (Ack{"s", 7, true}) {
		t.Errorf("reply is %+v, %v", ack, err)
	}
	if err := Reply(&nats.Msg{Data: []byte(`{"success":true}`)}, nil); err != nil {
		t.Errorf("a reply nobody reads gives %v", err)
	}
	err := Reply(&nats.Msg{Data: []byte(`{"error":{"code":404,"err_code":10059,"description":"stream not found"},"seq":9}`)}, &ack)
	if Code(err) != CodeNoStream || ack.Sequence != 7 {
		t.Errorf("an error reply gives %v and sequence %d", err, ack.Sequence)
	}
	for _, data := range []string{"", "-ERR", `{"seq":-1}`} {
		if err := Reply(&nats.Msg{Data: []byte(data)}, &ack); err == nil || IsTransient(err) {
			t.Errorf("reply %q gives %v, want an error for good", data, err)
		}
	}
}

func TestHoldRepeatsUntilTheLeaderIsBack(t *testing.T) {
	for _, fault := range []error{reject(CodeNotLeader), nats.ErrNoResponders, fmt.Errorf("publish: %w", context.DeadlineExceeded)} {
		synctest.Test(t, func(t *testing.T) {
			start, calls := time.Now(), 0
			err := RetryDuringElection(t.Context(), func(context.Context) error {
				if calls++; time.Since(start) < 9*time.Second {
					return fault
				}
				return nil
			})
			if err != nil {
				t.Errorf("hold with %v for 9 s: %v", fault, err)
			}
			// It has to notice soon, and must not ask as fast as it can.
			if late := time.Since(start) - 9*time.Second; late > LongestPause || calls > 40 {
				t.Errorf("hold with %v noticed after %v, in %d calls", fault, late, calls)
			}
		})
	}
}

func TestHoldCallsOnceWhenThatIsEnough(t *testing.T) {
	for _, want := range []error{
		nil, reject(CodeAccountFull), reject(CodeWrongSequence), errors.New("disk on fire"),
		errcode.Errorf(errcode.QueueNotFound, "gone"), context.Canceled,
	} {
		synctest.Test(t, func(t *testing.T) {
			start, calls := time.Now(), 0
			err := RetryDuringElection(t.Context(), func(context.Context) error { calls++; return want })
			if err != want || calls != 1 || !time.Now().Equal(start) {
				t.Errorf("hold = %v after %d calls and %v, want %v at once", err, calls, time.Since(start), want)
			}
		})
	}
}

func TestHoldStopsAtTheFirstErrorForGood(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		calls := 0
		err := RetryDuringElection(t.Context(), func(context.Context) error {
			if calls++; calls < 4 {
				return nats.ErrNoResponders
			}
			return reject(CodeAccountFull)
		})
		if Code(err) != CodeAccountFull || calls != 4 {
			t.Errorf("hold = %v after %d calls", err, calls)
		}
	})
}

// stuck waits for an answer that does not come.
func stuck(ctx context.Context) error {
	<-ctx.Done()
	return ctx.Err()
}

func TestHoldGivesUpInTime(t *testing.T) {
	for name, f := range map[string]func(context.Context) error{
		"refused at once": func(context.Context) error { return reject(CodeUnavailable) },
		"no answer":       stuck,
	} {
		synctest.Test(t, func(t *testing.T) {
			start := time.Now()
			err := RetryDuringElection(t.Context(), f)
			if !errors.Is(err, &errcode.Error{Code: errcode.Unavailable}) {
				t.Errorf("%s: hold gives up with %v", name, err)
			}
			if !IsTransient(errors.Unwrap(err)) {
				t.Errorf("%s: the cause of %v is lost", name, err)
			}
			if got, want := time.Since(start), 12*time.Second; got != want {
				t.Errorf("%s: hold gave up after %v, want %v", name, got, want)
			}
		})
	}
}

// Whoever asks before there is a leader is not answered, and waits for it no longer than
// one attempt.
func TestHoldNoticesALeaderSoonAfterAnyElection(t *testing.T) {
	for elected := 4 * time.Second; elected <= 8500*time.Millisecond; elected += 70 * time.Millisecond {
		synctest.Test(t, func(t *testing.T) {
			start := time.Now()
			err := RetryDuringElection(t.Context(), func(ctx context.Context) error {
				if time.Since(start) < elected {
					return stuck(ctx)
				}
				return nil
			})
			if late := time.Since(start) - elected; err != nil || late > electionAttempt+LongestPause {
				t.Errorf("a leader elected after %v is noticed %v later: %v", elected, late, err)
			}
		})
	}
}

// A reply that is lost in a planned change of leaders costs less than a second; storage
// that takes seconds to answer is heard in the end.
func TestEveryAttemptOfHoldHasItsEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start, calls := time.Now(), 0
		err := RetryDuringElection(t.Context(), func(ctx context.Context) error {
			if calls++; calls == 1 {
				return stuck(ctx) // the reply was lost
			}
			return nil
		})
		if got := time.Since(start); err != nil || got >= time.Second {
			t.Errorf("hold = %v after %v, want success within a second", err, got)
		}
	})
	synctest.Test(t, func(t *testing.T) {
		err := RetryDuringElection(t.Context(), func(ctx context.Context) error {
			select {
			case <-ctx.Done():
				return ctx.Err()
			case <-time.After(AttemptFor - time.Millisecond):
				return nil
			}
		})
		if err != nil {
			t.Errorf("slow storage is never heard: %v", err)
		}
	})
}

func TestHoldEndsWithItsCaller(t *testing.T) {
	rejected := func(context.Context) error { return nats.ErrNoResponders }
	for name, f := range map[string]func(context.Context) error{"between attempts": rejected, "in an attempt": stuck} {
		for how, end := range map[string]func(context.Context) (context.Context, context.CancelFunc){
			"cancelled": func(ctx context.Context) (context.Context, context.CancelFunc) {
				ctx, cancel := context.WithCancel(ctx)
				time.AfterFunc(time.Second, cancel)
				return ctx, cancel
			},
			"deadline": func(ctx context.Context) (context.Context, context.CancelFunc) {
				return context.WithTimeout(ctx, time.Second)
			},
		} {
			synctest.Test(t, func(t *testing.T) {
				ctx, cancel := end(t.Context())
				defer cancel()
				start := time.Now()
				err := RetryDuringElection(ctx, f)
				if got := time.Since(start); got != time.Second {
					t.Errorf("%s, %s: hold ended after %v, want the caller's %v", how, name, got, time.Second)
				}
				if !errors.Is(err, &errcode.Error{Code: errcode.Unavailable}) && !errors.Is(err, context.Canceled) {
					t.Errorf("%s, %s: hold ended with %v", how, name, err)
				}
			})
		}
	}
}
